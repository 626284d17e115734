package health

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/backuprecord"
	"github.com/writ-dev/writ/cluster/controller"
)

// ReadTimeout bounds all reads after the servers' status together.
const ReadTimeout = 10 * time.Second

// Reader reads the Facts other than those of the servers.
type Reader struct {
	Client          api.Client
	ReadAgents      func(context.Context) ([]api.NodeHealth, error)
	ReadRouteErrors func(context.Context) ([]RouteErrors, error)
	// ReadAlerts is nil for an evaluation that is the source of alerts. It may return
	// some alerts with an error.
	ReadAlerts func(context.Context) ([]api.Alert, error)
}

// source is a part of the Facts that can be read, or fail, by itself.
type source struct {
	area    Area
	subject string
	read    func() error
}

func (r Reader) listSources(ctx context.Context, f *Facts) []source {
	c := r.Client
	sources := []source{
		{Nodes, "nodes", func() error { return readList(ctx, c, api.Node, &f.Nodes) }},
		{Nodes, "disks, runtimes, tunnels, certificates and clocks of nodes", func() error { return readInto(ctx, r.ReadAgents, &f.Agents) }},
		{Certificates, "certificates of Ingresses", func() error { return readTLSSecrets(ctx, c, f) }},
		{Workloads, "protections of Ingresses", func() error { return readServedIngresses(ctx, c, f) }},
		{Workloads, "workloads", func() error { return readWorkloads(ctx, c, f) }},
		{Workloads, "errors of Ingresses", func() error { return readInto(ctx, r.ReadRouteErrors, &f.RouteErrors) }},
		{Volumes, "volumes", func() error { return readList(ctx, c, api.PersistentVolume, &f.Volumes) }},
		{Workloads, "claims", func() error { return readList(ctx, c, api.PersistentVolumeClaim, &f.Claims) }},
		{Backups, "backups", func() error { return readBackup(ctx, c, f) }},
	}
	if r.ReadAlerts != nil {
		sources = append(sources, source{Alerts, "alerts", func() error { return readInto(ctx, r.ReadAlerts, &f.Alerts) }})
	}
	return sources
}

// Complete adds to f, which has the servers' status, all that can be read. The rest is
// listed in f.Unread.
func (r Reader) Complete(ctx context.Context, f *Facts) {
	ctx, cancel := context.WithTimeoutCause(ctx, ReadTimeout, fmt.Errorf("no answer within %s", ReadTimeout))
	defer cancel()

	sources := r.listSources(ctx, f)
	errs := make([]error, len(sources))
	var all sync.WaitGroup
	for i, s := range sources {
		if f.Servers.Quorum {
			all.Go(func() { errs[i] = s.read() })
		} else {
			errs[i] = errors.New("there is no leader with a quorum")
		}
	}
	all.Wait()

	for i, s := range sources {
		if errs[i] != nil {
			f.Unread = append(f.Unread, Unchecked{Area: s.area, Subject: s.subject, Reason: DescribeError(errs[i])})
		}
	}
}

// DescribeError returns the reason why a check could not be made.
func DescribeError(err error) string {
	if apierrors.IsForbidden(err) {
		return "missing rights: " + err.Error()
	}
	return err.Error()
}

func readInto[T any](ctx context.Context, read func(context.Context) (T, error), into *T) (err error) {
	*into, err = read(ctx)
	return err
}

func readList[T any](ctx context.Context, c api.Client, kind api.Kind, into *[]*T) error {
	return readListIn(ctx, c, kind, "", into)
}

func readListIn[T any](ctx context.Context, c api.Client, kind api.Kind, namespace string, into *[]*T) (err error) {
	*into, err = controller.List[T](ctx, c, kind, namespace)
	return err
}

func readWorkloads(ctx context.Context, c api.Client, f *Facts) error {
	w, err := ListWorkloads(ctx, c, "")
	if err != nil {
		return err
	}
	if err := readList(ctx, c, api.DependencyKind, &w.Dependencies); err != nil {
		return err
	}
	if err := readList(ctx, c, api.WorkflowKind, &w.Workflows); err != nil {
		return err
	}
	f.Workloads = w
	return errors.Join(readList(ctx, c, api.SourceKind, &w.Sources), w.ReadRefusals(ctx, c, ""), w.readInstanceFaults(ctx, c))
}

// ListWorkloads reads the kinds that Kubernetes has too. An empty namespace means all.
func ListWorkloads(ctx context.Context, c api.Client, namespace string) (*WorkloadFacts, error) {
	var w WorkloadFacts
	var g errgroup.Group
	g.Go(func() error { return readListIn(ctx, c, api.Deployment, namespace, &w.Deployments) })
	g.Go(func() error { return readListIn(ctx, c, api.StatefulSet, namespace, &w.StatefulSets) })
	g.Go(func() error { return readListIn(ctx, c, api.DaemonSet, namespace, &w.DaemonSets) })
	g.Go(func() error { return readListIn(ctx, c, api.Job, namespace, &w.Jobs) })
	g.Go(func() error { return readListIn(ctx, c, api.CronJob, namespace, &w.CronJobs) })
	g.Go(func() error { return readListIn(ctx, c, api.Pod, namespace, &w.Pods) })
	g.Go(func() error { return readListIn(ctx, c, api.Ingress, namespace, &w.Ingresses) })
	g.Go(func() error { return readListIn(ctx, c, api.Service, namespace, &w.Services) })
	return &w, g.Wait()
}

// readTLSSecrets keeps the Secrets that it could read, also when it returns an error.
func readTLSSecrets(ctx context.Context, c api.Client, f *Facts) error {
	ingresses, err := controller.List[networkingv1.Ingress](ctx, c, api.Ingress, "")
	if err != nil {
		return err
	}
	var secrets []TLSSecret
	positions := map[[2]string]int{}
	for _, ingress := range ingresses {
		for _, t := range ingress.Spec.TLS {
			key := [2]string{ingress.Namespace, t.SecretName}
			if i, seen := positions[key]; seen {
				secrets[i].Hosts = slices.Concat(secrets[i].Hosts, t.Hosts)
			} else if t.SecretName != "" {
				positions[key], secrets = len(secrets), append(secrets, TLSSecret{Namespace: ingress.Namespace, Name: t.SecretName, Hosts: t.Hosts})
			}
		}
	}
	var g errgroup.Group
	g.SetLimit(8)
	for i, s := range secrets {
		g.Go(func() error {
			secret, err := controller.Get[corev1.Secret](ctx, c, api.Secret.Key(s.Namespace, s.Name))
			switch {
			case err == nil:
				secrets[i].Certificate = secret.Data[corev1.TLSCertKey]
			case apierrors.IsNotFound(err) || apierrors.IsBadRequest(err): // the latter for an impossible name
				secrets[i].Missing = true
			default:
				secrets[i] = TLSSecret{}
				return err
			}
			return nil
		})
	}
	err = g.Wait()
	f.TLSSecrets = slices.DeleteFunc(secrets, func(s TLSSecret) bool { return s.Name == "" })
	return err
}

func readBackup(ctx context.Context, c api.Client, f *Facts) error {
	records, err := backuprecord.Read(ctx, c)
	if err != nil {
		return err
	}

	f.Backup = &records.Summary
	f.BackupSchedules = records.Schedules
	return nil
}
