// Package status gets the health of a cluster of either type, for writ status and the
// web page. The checks that Writ's servers run are in package cluster/health. This
// package adds those of the caller's own machine, and those of Kubernetes.
package status

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/cmd/writ/internal/view/members"
)

// Report is the result of writ status on Writ's cluster.
type Report struct {
	health.Report
	// UnusedClaims lists the claims that no workload and no pod mounts.
	UnusedClaims []object.Key `json:"unusedClaims,omitempty"`
}

// Result is a Report or a KubernetesReport.
type Result interface {
	Print(io.Writer) error
	Check(strict bool) error
}

// Check reports on either type of cluster. namespace and home are as in CheckKubernetes.
func Check(ctx context.Context, c *client.Client, namespace, home string) (Result, error) {
	// Writ's status comes first, because it needs no quorum.
	report, err := CheckWrit(ctx, c)
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		if isKubernetes, _ := inspect.IsKubernetes(ctx, c); isKubernetes {
			return CheckKubernetes(ctx, c, namespace, home)
		}
	}
	if err != nil {
		return nil, err
	}

	if namespace != "" {
		return nil, terminal.UsageError("--namespace is for Kubernetes; the status of Writ's cluster covers all namespaces")
	}
	return report, nil
}

// CheckWrit reports on Writ's cluster. It fails only if no server reports the servers' status.
func CheckWrit(ctx context.Context, c *client.Client) (Report, error) {
	servers, err := members.FetchStatus(ctx, c)
	if apierrors.IsForbidden(err) {
		return Report{}, fmt.Errorf("%w; the cluster's status is for its administrators, and 'writ get pods' shows a namespace's", err)
	} else if err != nil {
		return Report{}, err
	}
	facts := health.Facts{Now: cmp.Or(servers.Answered, time.Now()), Servers: servers, Caller: c.Certificate(), InspectCanary: diagnose.DescribeCanary}

	var unused []object.Key
	report, err := askLeader(ctx, c, servers)
	if err == nil {
		// The leader knows neither this machine nor the view of the server that answered.
		report.ServerStatus = servers
		report.Merge(health.Evaluate(facts).Findings)
		checkWritReleases(ctx, c, &report.Findings, facts.Now)
		unused = listUnusedClaims(ctx, c, "", &report.Findings)
	} else {
		newReader(c, err).Complete(ctx, &facts)
		report = health.Evaluate(facts)
	}

	report.Conclude()
	return Report{Report: report, UnusedClaims: unused}, ctx.Err()
}

func askLeader(ctx context.Context, c *client.Client, servers health.ServerStatus) (report health.Report, _ error) {
	if err := servers.CheckQuorum(); err != nil {
		return report, err
	}

	ctx, cancel := context.WithTimeoutCause(ctx, health.ReadTimeout, fmt.Errorf("no answer within %s", health.ReadTimeout))
	defer cancel()

	text, err := c.CheckHealth(ctx)
	if err != nil {
		return report, err
	}

	err = json.Unmarshal(text, &report)
	return report, err
}

// newReader reads with the caller's own rights. refusal is why the leader made no report.
func newReader(c *client.Client, refusal error) health.Reader {
	return health.Reader{
		Client: c,
		ReadAgents: func(ctx context.Context) ([]api.NodeHealth, error) {
			agents, err := c.NodeHealth(ctx)
			return agents, err
		},
		ReadRouteErrors: func(context.Context) ([]health.RouteErrors, error) { return nil, refusal },
		ReadAlerts: func(ctx context.Context) ([]api.Alert, error) {
			alerts, err := c.ListAlerts(ctx, "")
			if err == nil && apierrors.IsForbidden(refusal) { // the list has only the caller's namespaces
				err = refusal
			}
			return alerts, err
		},
	}
}
