package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/destination"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/view/graph"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/render/chartaccess"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

func (a *app) graphCmd() *cobra.Command {
	var (
		src     sourceFlags
		fetch   fetchFlags
		query   graph.Query
		output  string
		target  string
		cluster string
		live    bool
		all     bool
	)
	cmd := &cobra.Command{
		Use:   "graph [DIR]",
		Short: "Show dependencies, dependents, and why one workload can reach another",
		Long: `Show the dependency graph of the project in DIR (default: the current directory), or with
--live the graph of the cluster, including health and denied attempts.

--from and --to together explain why a connection is allowed or denied. They take
[NAMESPACE/][KIND/]NAME. --to also takes a Service, a host or an address, and :PORT.

If a Service and a workload share a name, web:80 means the Service if it has that port,
and Deployment/web:8080 a port of the pods. JSON has nodes, edges, notes and answer.`,
		Example: `  writ graph . --from web
  writ graph . --from web --to api-db:5432
  writ graph --live -o html > graph.html`,
		ValidArgsFunction: completeDirs,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if all {
				query.Namespace = ""
			}
			var m *graph.Model
			switch changed := cmd.Flags().Changed; {
			case live && (len(args) > 0 || slices.ContainsFunc([]string{"input", "input-code", "entry", "unit", "fetch", "cluster"}, changed)):
				return terminal.UsageError("--live reads the cluster and takes no DIR, --entry, --unit, --fetch, --cluster or inputs")
			case live:
				a.cluster.Target = target
				m, err = a.readLiveGraph(cmd.Context(), query.Namespace)
			case changed("kubeconfig") || changed("context"):
				return terminal.UsageError("add --live to read the cluster")
			default:
				m, err = a.readSourceGraph(cmd.Context(), &src, &fetch, cmd.Flags().Arg(0), target, cluster)
			}
			if err != nil {
				return err
			}
			g, err := m.Select(query)
			if err != nil {
				return err
			}
			return g.Print(a.ui, output)
		},
	}
	src.registerSelection(cmd)
	src.registerFollow(cmd)
	fetch.register(cmd)
	f := cmd.Flags()
	f.BoolVar(&live, "live", false, "read the cluster instead of sources")
	f.StringVar(&target, "target", "", "cluster type whose access rules apply: writ or kube (default: the environment's target, or writ)")
	_ = cmd.RegisterFlagCompletionFunc("target", cobra.FixedCompletions([]string{"writ", "kube"}, cobra.ShellCompDirectiveNoFileComp))
	f.StringVar(&cluster, "cluster", "", "in a Flux or Argo CD repository, show only this cluster: ROOT, or ROOT@NAME for a remote one")
	f.StringVar(&query.From, "from", "", "show what this workload depends on, transitively")
	f.StringVar(&query.To, "to", "", "show what depends on this workload, Service or host, transitively")
	f.StringVarP(&query.Namespace, "namespace", "n", "", "show this namespace and its neighbors, and look up names there first (default: all that you can read)")
	registerFormats(cmd, &output, graph.Formats...)
	allNamespacesFlag(cmd, &all)
	a.completeNamespace(cmd)
	return cmd
}

func (a *app) readLiveGraph(ctx context.Context, namespace string) (*graph.Model, error) {
	c, err := a.cluster.ConnectToNamespace(ctx, &namespace)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return inspect.ReadGraph(ctx, c.Direct, namespace)
}

func (a *app) readSourceGraph(ctx context.Context, src *sourceFlags, fetch *fetchFlags, path, targetFlag, cluster string) (*graph.Model, error) {
	if err := validateTarget(targetFlag); err != nil {
		return nil, err
	}
	src.Mode = project.SkipChecks // the graph explains Dependencies that the checks reject
	c, err := a.buildConfig(src, path)
	if err == nil {
		err = a.fetchMissing(ctx, fetch, c, nil, false)
	}
	if err != nil {
		return nil, err
	}
	tuneGCForRendering()
	p, err := project.Open(c)
	if err != nil {
		return nil, err
	}
	p.RenderFor = check.Target(targetFlag)
	p.DiscoverIfDeployed()
	result, err := p.Load(ctx)
	if err != nil {
		return nil, err
	}
	e := result.Environments[0]
	if slices.ContainsFunc(result.Environments, func(other project.Environment) bool { return other.Spec.Name != e.Spec.Name }) {
		return nil, terminal.UsageError("a graph shows one environment; select it with --env")
	}
	if cluster != "" {
		if e, err = result.SelectCluster(e.Spec.Name, cluster); err != nil {
			return nil, err
		}
	} else if omitted := result.ListOmitted(e); len(omitted) > 0 {
		a.ui.Warnf("a graph shows one cluster, so this leaves out %s; to show another, pass its directory or use --cluster", strings.Join(omitted, ", "))
	}
	e = e.DropUnknown()
	if targetFlag == "" && result.IsForController(e) {
		e.Spec.Target = string(check.Kubernetes)
	}
	target, err := destination.Target(targetFlag, e.Spec)
	if err != nil {
		return nil, err
	}
	if release, _ := p.Release(e.Spec); target == check.Kubernetes {
		return graph.ReadKubernetes(e.Bundle, release)
	}
	return graph.ReadDocuments(chartaccess.Predict(e.Bundle).Documents)
}
