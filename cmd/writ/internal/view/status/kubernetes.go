package status

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/workflow"
)

// KubernetesReport is the result of writ status on Kubernetes.
type KubernetesReport struct {
	// Target is "kube".
	Target  string `json:"target"`
	Server  string `json:"server"`
	Version string `json:"version"`
	// Namespace is set if the workloads and releases of only this one were checked.
	Namespace string `json:"namespace,omitempty"`

	health.Findings

	// Nodes and Releases are absent if they could not be read.
	Nodes     []health.Node `json:"nodes,omitzero"`
	Releases  []Release     `json:"releases,omitzero"`
	Sync      Addon         `json:"sync"`
	Observer  Addon         `json:"observer"`
	CheckedAt time.Time     `json:"checkedAt"`
	// UnusedClaims lists the claims that no workload and no pod mounts.
	UnusedClaims []object.Key `json:"unusedClaims,omitempty"`
}

// CheckKubernetes checks the server and the nodes, and the releases and workloads of a
// namespace. If that is empty it checks all, or home if the user may not list them.
func CheckKubernetes(ctx context.Context, c *client.Client, namespace, home string) (*KubernetesReport, error) {
	version, err := c.Version(ctx)
	if err != nil {
		return nil, err
	}
	r := &KubernetesReport{Target: "kube", Server: c.URL(), Version: health.CleanText(version.GitVersion), Namespace: namespace, CheckedAt: time.Now().UTC()}

	r.checkServer(ctx, c)
	r.noteUnread(health.Nodes, "nodes", r.checkNodes(ctx, c))
	r.checkNamespace(ctx, c)

	err = r.checkWorkloads(ctx, c)
	if apierrors.IsForbidden(err) && namespace == "" {
		r.noteUnread(health.Workloads, "namespaces other than "+home, err)
		r.Namespace = home
		err = r.checkWorkloads(ctx, c)
	}
	r.noteUnread(health.Workloads, "workloads", err)
	r.noteUnread(health.Workloads, "routes of Gateways", r.checkGatewayRoutes(ctx, c))
	r.noteUnread(health.Workloads, "classes of Ingresses", r.checkIngressClasses(ctx, c))
	r.noteUnread(health.Releases, "releases", r.checkReleases(ctx, c))
	r.UnusedClaims = listUnusedClaims(ctx, c, r.Namespace, &r.Findings)
	r.checkSync(ctx, c)
	r.checkObserver(ctx, c, home)

	r.Conclude()
	return r, ctx.Err()
}

func (r *KubernetesReport) noteUnread(area health.Area, subject string, err error) {
	if err != nil {
		r.AddUnchecked(area, subject, health.DescribeError(err))
	}
}

func (r *KubernetesReport) checkServer(ctx context.Context, c *client.Client) {
	err := c.Ready(ctx)
	if apierrors.IsInternalError(err) || apierrors.IsServiceUnavailable(err) {
		r.AddProblem(health.Servers, codeServerNotReady, "server "+r.Server, "it is not ready: "+err.Error(), "run 'kubectl get --raw /readyz?verbose'")
		return
	}
	r.noteUnread(health.Servers, "readiness of the server", err)
}

// checkNamespace notices a mistyped -n, under which every list is empty.
func (r *KubernetesReport) checkNamespace(ctx context.Context, c *client.Client) {
	if r.Namespace == "" {
		return
	}

	subject := "namespace " + r.Namespace
	_, err := c.Get(ctx, api.Namespace.Key("", r.Namespace))
	if apierrors.IsNotFound(err) {
		r.AddProblem(health.Workloads, codeNamespaceMissing, subject, "it does not exist", "correct -n; see 'writ get namespaces'")
		return
	}
	r.noteUnread(health.Workloads, subject, err)
}

func (r *KubernetesReport) checkNodes(ctx context.Context, c *client.Client) error {
	nodes, err := controller.List[corev1.Node](ctx, c, api.Node, "")
	if err != nil {
		return err
	}

	found := health.CheckObjects(health.Facts{Nodes: nodes})
	for _, p := range found.Problems {
		p.Remedy = "run 'kubectl describe node " + p.Node + "'"
		if len(nodes) == 0 {
			p.Remedy = "add one with your provider's tools or kubeadm"
		}
		r.Problems = append(r.Problems, p)
	}
	r.Nodes = found.Nodes
	return nil
}

func (r *KubernetesReport) checkWorkloads(ctx context.Context, c *client.Client) error {
	w, err := health.ListWorkloads(ctx, c, r.Namespace)
	if err != nil {
		return err
	}
	w.Workflows, err = workflow.NewKubernetesDriver(c, workflow.Options{}).List(ctx, r.Namespace)
	r.noteUnread(health.Workloads, "workflows", err)
	r.noteUnread(health.Workloads, "Events of Jobs", w.ReadRefusals(ctx, c, r.Namespace))

	found := health.CheckObjects(health.Facts{Now: r.CheckedAt, Workloads: w, InspectCanary: diagnose.DescribeCanary})
	r.Merge(found.Findings)
	return nil
}

// Print writes the parts of the cluster, the findings and, as the last line, the verdict.
func (r *KubernetesReport) Print(out io.Writer) error {
	w := bufio.NewWriter(out)
	fmt.Fprintf(w, "Kubernetes %s at %s\n", r.Version, r.Server)
	printNodeCount(w, r.Nodes)
	fmt.Fprintf(w, "sync controller: %s\n", r.Sync.describe())
	fmt.Fprintf(w, "observer: %s\n", r.Observer.describe())
	for _, line := range r.Observer.Coverage {
		fmt.Fprintf(w, "  %s\n", line)
	}
	if r.Namespace != "" {
		fmt.Fprintf(w, "releases and workloads were checked only in namespace %s\n", r.Namespace)
	}

	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	if len(r.Releases) > 0 {
		fmt.Fprintln(table, "\nNAMESPACE\tRELEASE\tREVISION\tSTATUS")
	} else if r.Releases != nil {
		fmt.Fprintln(table, "no releases")
	}
	for _, release := range r.Releases {
		fmt.Fprintf(table, "%s\t%s\t%d\t%s\n", release.Namespace, release.Name, release.Revision, joinMessage(release.State, release.Message))
	}
	err := table.Flush()

	printUnusedClaims(w, r.UnusedClaims)
	printFindings(w, r.Findings)
	return cmp.Or(err, w.Flush())
}

// Check returns an error if strict is set and the cluster is not known to be healthy.
func (r *KubernetesReport) Check(strict bool) error { return checkStrictly(r.Findings, strict) }

func joinMessage(state, message string) string {
	if message == "" {
		return state
	}
	return state + ": " + message
}
