package cli

import (
	"fmt"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/gctuning"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/cmd/writ/internal/view/undeclared"
)

type getOptions struct {
	namespace, selector, output string
	allNamespaces, wide, watch  bool
	prometheus                  string
}

func (a *app) getCmd() *cobra.Command {
	var o getOptions
	var copyNamespace string
	cmd := &cobra.Command{
		Use:   "get KIND[/NAME] [NAME...]",
		Short: "Display cluster resources",
		Long: `List the objects of a kind, such as pods, dependencies or instances, or print one of them.

In 'writ get usage', a Dependency has one of these states:
  used      a pod of the consumer sent traffic
  unused    no node counted traffic; DNS lookups and refused connections do not count
  unknown   no traffic was reported, but a node did not answer or was not observed
  denied    the provider has not consented, or on Kubernetes the policies block it

Reading traffic needs the rights to list nodes and to get nodes/access. On Kubernetes,
usage and refused need the observer, and any attempt counts as use.

On Kubernetes, dependencies come from the generated policies, so a release without
enforcement has none. Their status is Allowed, Denied or Unknown; a missing
Service or port is Denied. If Prometheus cannot be reached, 'get alerts' exits with 1.

LAST CHANGE of a copy is applied, failed, not-awaited, unfinished, removing or empty. It
does not say whether the pods are still healthy.`,
		Example: `  writ get all
  writ get pods -A -w
  writ get pods -e prod
  writ get deployments,services -o wide
  writ get deployment/web -o yaml
  writ get dependencies
  writ get copies     # temporary copies of environments
  writ get alerts     # pending and firing, with source lines and failing dependencies
  writ get access     # declared connections, with packet counts
  writ get usage      # traffic and provisioned resources by consumer
  writ get refused    # denied connections, and how to declare them`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.output == "wide" {
				o.output, o.wide = "", true
			}
			if args[0] == "copies" || args[0] == "copy" {
				return a.getCopies(cmd, args[1:], copyNamespace, o.output)
			}
			if err := rejectFlags(cmd, "--%s is only for 'writ get copies'", "copy-namespace"); err != nil {
				return err
			}
			isReport := slices.Contains([]string{"access", "alert", "alerts", "refused", "usage"}, args[0])
			if isReport && (o.watch || !slices.Contains([]string{"", "json", "yaml"}, o.output)) {
				return terminal.Usagef("%s is a report, not a kind: it supports -o text, json and yaml, and no --watch", args[0])
			}
			if o.prometheus != "" && args[0] != "alerts" && args[0] != "alert" {
				return terminal.UsageError("--prometheus is only for 'writ get alerts'")
			}
			cluster, home, err := a.connectForGet(cmd, args, &o)
			if err != nil {
				return err
			}
			c := cluster.Direct
			defer c.Close()
			if o.allNamespaces {
				o.namespace = ""
			}
			if len(args) == 1 && args[0] == "refused" {
				return a.getRefused(cmd, c, o)
			}
			isKubernetes, err := inspect.IsKubernetes(cmd.Context(), c)
			if err != nil {
				return err
			}
			if isKubernetes {
				return a.getOnKubernetes(cmd, &inspect.Kubernetes{Client: c, Home: home}, args, o)
			}
			if o.prometheus != "" {
				return terminal.UsageError("--prometheus is for Kubernetes; Writ's cluster has its own alerts")
			}
			if len(args) == 1 && args[0] == "access" {
				return a.getAccess(cmd, c, o)
			}
			if len(args) == 1 && args[0] == "usage" {
				return a.getUsage(cmd, c, o)
			}
			if args[0] == "alerts" || args[0] == "alert" {
				return a.getAlerts(cmd, c, args[1:], o)
			}
			return a.get(cmd, c, args, o)
		},
		ValidArgsFunction: a.completeObjects("all", "access", "alerts", "copies", "refused", "usage"),
	}
	a.outputFlag(cmd, &o.output, "wide", "name", "jsonpath=TEMPLATE")
	a.namespaceFlag(cmd, &o.namespace)
	registerCopyNamespace(cmd, &copyNamespace, "for copies, look only for the copy that runs in this existing `namespace`")
	a.targetFlag(cmd)
	allNamespacesFlag(cmd, &o.allNamespaces)
	cmd.Flags().BoolVarP(&o.watch, "watch", "w", false, "after listing, print each change until interrupted")
	cmd.Flags().StringVarP(&o.selector, "selector", "l", "", "label selector, such as app=web")
	cmd.Flags().StringVar(&o.prometheus, "prometheus", "", "for alerts on Kubernetes, the URL of Prometheus, or its Service as NAMESPACE/[https:]NAME:PORT[/PREFIX] (default: from writ.yaml)")
	cmd.Flags().BoolVar(&o.wide, "wide", false, "show additional columns, as -o wide does")
	return cmd
}

// connectForGet sets o.namespace. Release records stay in home, wherever their objects are.
func (a *app) connectForGet(cmd *cobra.Command, args []string, o *getOptions) (_ *deploy.Cluster, home string, _ error) {
	kinds, _, _ := inspect.ParseResources(args) // a report has none, and parseQuery reports errors
	readsOnlyRecords := len(kinds) > 0 && !slices.ContainsFunc(kinds, func(k api.Kind) bool {
		return k.Namespaced && k.GVK() != api.ReleaseKind.GVK() && k.GVK() != api.RevisionKind.GVK()
	})
	if !o.allNamespaces && !readsOnlyRecords {
		return a.cluster.ConnectToObjects(cmd.Context(), &o.namespace)
	}

	c, err := a.cluster.ConnectToNamespace(cmd.Context(), &o.namespace)
	return c, o.namespace, err
}

func (a *app) namespaceFlag(cmd *cobra.Command, namespace *string) {
	cmd.Flags().StringVarP(namespace, "namespace", "n", "", "namespace (default: the environment's, or the context's)")
	a.completeNamespace(cmd)
}

func (a *app) completeNamespace(cmd *cobra.Command) {
	_ = cmd.RegisterFlagCompletionFunc("namespace", a.completeNames(api.Namespace))
}

func parseQuery(cmd *cobra.Command, c *client.Client, args []string, o getOptions) (inspect.Query, error) {
	kinds, names, err := inspect.ParseResources(args)
	if err == nil && args[0] == "all" {
		kinds, err = inspect.DropUnserved(cmd.Context(), c, kinds)
	}
	if err != nil {
		return inspect.Query{}, err
	}
	if len(names) > 0 && o.selector != "" {
		return inspect.Query{}, terminal.Usagef("names cannot be combined with --selector")
	}
	if len(names) > 0 && o.allNamespaces {
		return inspect.Query{}, errNameInAllNamespaces
	}
	return inspect.Query{Kinds: kinds, Names: names, Namespace: o.namespace, Selector: o.selector}, nil
}

func (a *app) get(cmd *cobra.Command, c *client.Client, args []string, o getOptions) error {
	q, err := parseQuery(cmd, c, args, o)
	if err != nil {
		return err
	}
	p := inspect.Printer{UI: a.ui, Format: o.output, Wide: o.wide}
	if o.watch {
		gctuning.Stay()
		return p.Watch(cmd.Context(), c, q)
	}
	return p.Print(cmd.Context(), c, q)
}

// getAccess is `writ get access`: every declared access, with the packets that
// the nodes counted.
func (a *app) getAccess(cmd *cobra.Command, c *client.Client, o getOptions) error {
	list, err := inspect.CountAccess(cmd.Context(), c, o.namespace)
	if err != nil {
		return err
	}
	if o.output != "" {
		return a.ui.Encode(o.output, list)
	}
	if len(list) == 0 {
		fmt.Fprintln(a.err, "no declared connections")
		return nil
	}
	tw := tabwriter.NewWriter(a.out, 0, 8, 3, ' ', 0)
	fmt.Fprintln(tw, "CONSUMER\tTARGET\tPACKETS\tBYTES")
	for _, e := range list {
		consumer := e.Consumer
		if o.allNamespaces {
			consumer = e.Namespace + "/" + consumer
		}
		packets := fmt.Sprint(e.Packets)
		if e.External {
			packets = "-"
		}
		target := e.Target
		if e.Via != "" {
			target = terminal.Sanitize(e.Target) + " (via " + e.Via + ")"
		}
		fmt.Fprintf(tw, "%s\t%s\t%s\t%d\n", consumer, target, packets, e.Bytes)
	}
	return tw.Flush()
}

// getUsage is `writ get usage`.
func (a *app) getUsage(cmd *cobra.Command, c *client.Client, o getOptions) error {
	if o.selector != "" {
		return terminal.Usagef("usage cannot be combined with --selector")
	}
	usage, err := inspect.ReadUsage(cmd.Context(), c, o.namespace)
	if err != nil {
		return err
	}
	if o.output != "" {
		return a.ui.Encode(o.output, usage)
	}
	if len(usage.Dependencies) == 0 {
		fmt.Fprintln(a.err, "no dependencies")
		return nil
	}
	return usage.Print(a.out, o.namespace, time.Now())
}

// getRefused is `writ get refused`.
func (a *app) getRefused(cmd *cobra.Command, c *client.Client, o getOptions) error {
	isWrit, err := inspect.IsWritServer(cmd.Context(), c)
	if err != nil {
		return err
	}
	return undeclared.PrintRefused(cmd.Context(), a.ui, c, undeclared.RefusedOptions{Namespace: o.namespace, Output: o.output, IsKubernetes: !isWrit})
}
