// Package policyprobe tests whether a Kubernetes cluster enforces NetworkPolicies.
// An API server accepts them even if the network plugin ignores them.
//
// The probe runs a server pod and a client pod, each under a policy of its own:
//
//	port  server's ingress  client's egress  a connection shows that
//	8080  allowed           allowed          the server is reachable
//	8081  denied            allowed          ingress rules are ignored
//	8082  allowed           denied           egress rules are ignored
//
// A verdict needs evidence: whatever the probe did not observe is [Unknown]. The
// policies select only the pods of their own run, so they affect nothing else.
package policyprobe

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	defaultImage   = "busybox:1"
	defaultTimeout = 2 * time.Minute
	// deleteTimeout bounds the deletion of each object.
	deleteTimeout = 5 * time.Second
)

// Options configures [Run].
type Options struct {
	// Namespace is where the probe runs. It must exist.
	Namespace string
	// Image has busybox on its PATH. The default is busybox:1.
	Image string
	// IsOpenShift leaves the choice of the pods' user to the cluster.
	IsOpenShift bool
	// Labels are added to every object of the probe.
	Labels map[string]string
	// Timeout bounds the probe, apart from its cleanup. The default is 2 minutes.
	Timeout time.Duration
}

// probe is the state of one run.
type probe struct {
	cluster api.Client
	options Options
	// serverName and clientName each name a pod and its policy.
	serverName string
	clientName string
	// created holds the objects that are known to have been created.
	created map[object.Key]bool
}

// Run probes the cluster behind c. It deletes its objects before it returns, even
// if ctx is done, and names any that it could not delete in the Reason.
func Run(ctx context.Context, c api.Client, o Options) Result {
	o.Image = cmp.Or(o.Image, defaultImage)
	o.Timeout = cmp.Or(o.Timeout, defaultTimeout)

	prefix := "writ-probe-" + strings.ToLower(rand.Text()[:10])
	p := &probe{
		cluster:    c,
		options:    o,
		serverName: prefix + "-server",
		clientName: prefix + "-client",
		created:    map[object.Key]bool{},
	}

	ctx, cancel := context.WithTimeoutCause(ctx, o.Timeout, fmt.Errorf("timed out after %s", o.Timeout))
	defer cancel()

	result, err := p.testConnections(ctx)
	if err != nil {
		result = Result{Verdict: Unknown, Reason: err.Error()}
	}

	for _, err := range p.deleteObjects(context.WithoutCancel(ctx)) {
		result.Reason += "; " + err.Error()
	}
	return result
}

// testConnections creates the objects and evaluates what the client observed.
func (p *probe) testConnections(ctx context.Context) (Result, error) {
	if err := createObject(ctx, p, api.NetworkPolicy, p.buildServerPolicy()); err != nil {
		return Result{}, err
	}
	if err := createObject(ctx, p, api.NetworkPolicy, p.buildClientPolicy()); err != nil {
		return Result{}, err
	}

	server, err := p.runPod(ctx, p.buildServerPod(), isServing)
	if err != nil {
		return Result{}, err
	}

	client, err := p.runPod(ctx, p.buildClientPod(server.Status.PodIP), hasExited)
	if err != nil {
		return Result{}, err
	}

	result := interpretExit(findContainerState(client).Terminated)
	switch result.Verdict {
	case Enforced:
		err = p.checkServer(ctx)
	case NotEnforced:
		err = p.checkOtherPolicies(ctx, server, client)
	}
	return result, err
}

// runPod creates pod and waits until it satisfies isDone.
func (p *probe) runPod(ctx context.Context, pod *corev1.Pod, isDone func(*corev1.Pod) bool) (*corev1.Pod, error) {
	if err := createObject(ctx, p, api.Pod, pod); err != nil {
		return nil, err
	}
	return p.waitForPod(ctx, pod.Name, isDone)
}

// createObject creates typed. It retries while the namespace lacks its default
// ServiceAccount, which a controller adds shortly after the namespace.
func createObject[T any](ctx context.Context, p *probe, kind api.Kind, typed *T) error {
	encoded, err := api.Encode(kind, typed)
	if err != nil {
		return err
	}

	for {
		_, err := p.cluster.Create(ctx, encoded)
		if err == nil {
			p.created[encoded.Key()] = true
			return nil
		}

		if !isServiceAccountMissing(err) {
			return fmt.Errorf("create %s %s: %w", kind.Kind, encoded.Name(), err)
		}
		if cause := waitForNextPoll(ctx); cause != nil {
			return fmt.Errorf("create %s %s: %w: %w", kind.Kind, encoded.Name(), cause, err)
		}
	}
}

// isServiceAccountMissing matches the message, because the API server gives this
// refusal no reason or cause of its own.
func isServiceAccountMissing(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), `serviceaccount "default" not found`)
}

// deleteObjects deletes all four objects, because an interrupted request may have
// created one. It returns the errors for those that are known to exist.
func (p *probe) deleteObjects(ctx context.Context) []error {
	var errs []error
	for _, kind := range []api.Kind{api.Pod, api.NetworkPolicy} {
		for _, name := range []string{p.clientName, p.serverName} {
			key := kind.Key(p.options.Namespace, name)

			deleteCtx, cancel := context.WithTimeout(ctx, deleteTimeout)
			err := p.cluster.Delete(deleteCtx, key, "")
			cancel()

			if err != nil && p.created[key] && !apierrors.IsNotFound(err) {
				errs = append(errs, fmt.Errorf("delete %s %s: %w", kind.Kind, name, err))
			}
		}
	}
	return errs
}

// DeleteLeftovers deletes the objects of killed runs. No other run may be using the namespace.
func DeleteLeftovers(ctx context.Context, c api.Client, namespace string) error {
	for _, kind := range []api.Kind{api.Pod, api.NetworkPolicy} {
		list, err := c.List(ctx, kind, api.ListOptions{Namespace: namespace, LabelSelector: selectorLabel})
		if err != nil {
			return fmt.Errorf("list the %s of earlier probes: %w", kind.Resource, err)
		}

		for _, o := range list.Items {
			if err := c.Delete(ctx, o.Key(), o.Meta().UID); err != nil && !apierrors.IsNotFound(err) {
				return fmt.Errorf("delete %s: %w", o.Key(), err)
			}
		}
	}
	return nil
}
