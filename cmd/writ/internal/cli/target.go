package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/kube"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/destination"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
)

// targetFlags say to what kind of cluster releases are applied, and to which.
type targetFlags struct {
	target string
	// environments are the values of --env, for commands that render nothing.
	environments []string
}

func (t *targetFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&t.target, "target", "", "what the cluster is: writ, or kube for any Kubernetes: there by server-side applies, in stages instead of one transaction (default: the environment's, or writ)")
	_ = cmd.RegisterFlagCompletionFunc("target", cobra.FixedCompletions([]string{"writ", "kube"}, cobra.ShellCompDirectiveNoFileComp)) // the flag is there
}

// registerEnv adds --env to a command that takes a release's name.
func (t *targetFlags) registerEnv(cmd *cobra.Command) {
	cmd.Flags().StringArrayVarP(&t.environments, "env", "e", nil, "use the cluster and namespace of this environment of ./writ.yaml")
}

// target is a cluster to which releases are applied.
type target struct {
	api.Client
	kind apply.Target
	// direct is the same cluster, for what is not about releases.
	direct *client.Client
	// name is for plans and prompts; server and namespace are the context's.
	name, server, namespace string
}

// Close drops idle connections.
func (t *target) Close() { t.direct.Close() }

func onWrit(c *client.Client) *target {
	return &target{Client: c, direct: c, name: "writ up (" + c.URL() + ")", server: c.URL()}
}

// clusterRequest combines the flags with an environment of the project in dir.
func (a *app) clusterRequest(t targetFlags, e render.Environment, dir string) (r destination.Request, err error) {
	if t.target != "" && t.target != "writ" && t.target != "kube" {
		return r, usageError{fmt.Errorf("--target %q: want writ or kube", t.target)}
	}
	e.Pos = relocator(dir)(e.Pos)
	r = destination.Request{Kubeconfig: a.kubeconfig, Context: a.context, Pins: e.Pins(), Local: findLocalKubeconfig}
	r.Target, err = destination.Target(t.target, e)
	return r, err
}

// reach finds the cluster that the flags alone name.
func (a *app) reach(t targetFlags) (*target, error) {
	r, err := a.clusterRequest(t, render.Environment{}, "")
	if err != nil {
		return nil, err
	}
	return a.openTarget(r)
}

func (a *app) openTarget(r destination.Request) (*target, error) {
	c, skipped, err := destination.Connect(r)
	for _, file := range skipped {
		a.step("warning", "$KUBECONFIG lists %s, which does not exist", file)
	}
	if err != nil {
		return nil, err
	}
	t := &target{Client: c.Client, direct: c.Client, name: c.String(), server: c.Server, namespace: c.Namespace}
	if r.Target == check.Kubernetes {
		t.Client, t.kind = &kube.Cluster{Client: c.Client}, apply.Kube
	}
	return t, nil
}

// reachRelease finds the cluster of a release, and its namespace if that is empty.
func (a *app) reachRelease(ctx context.Context, t targetFlags, namespace *string, name string) (*target, error) {
	src := sourceFlags{environments: t.environments}
	var e render.Environment
	if len(t.environments) > 0 {
		err := src.open(".")
		if err == nil {
			e, err = src.singleEnvironment()
		}
		if err != nil {
			return nil, err
		}
		*namespace = cmp.Or(*namespace, e.Namespace, src.project.Namespace)
	}
	r, err := a.clusterRequest(t, e, src.dir)
	if err != nil {
		return nil, err
	}
	c, err := a.openTarget(r)
	if err != nil || *namespace != "" {
		return c, err
	}
	if *namespace, err = a.findNamespace(ctx, c, api.ReleaseKind, name); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// findNamespace is destination.FindNamespace, with a note when the result is
// not the context's namespace.
func (a *app) findNamespace(ctx context.Context, c *target, kind api.Kind, name string) (string, error) {
	namespace, err := destination.FindNamespace(ctx, c, kind, c.namespace, name)
	if err == nil && namespace != c.namespace {
		found := kind.Resource
		if name != "" {
			found = strings.ToLower(kind.Kind) + " " + name
		}
		a.step("note", "found %s in namespace %s; using that instead of the context's namespace %s", found, namespace, c.namespace)
	}
	return namespace, err
}

// suits refuses a plan that was made for another kind of cluster.
func (t *target) suits(p *apply.Plan) error {
	if p.Target == t.kind {
		return nil
	}
	if p.Target == apply.Kube {
		return usageError{fmt.Errorf("the plan is for a Kubernetes cluster; apply it with --target kube")}
	}
	return usageError{fmt.Errorf("the plan is for a cluster of Writ; apply it without --target kube")}
}
