package cli

import (
	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/advise/suggest"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/render/project"
)

func (a *app) suggestCmd() *cobra.Command {
	src := sourceFlags{purpose: project.ToCheck, needsAllUnits: true}
	var o suggest.Options
	var all bool
	cmd := &cobra.Command{
		Use:   "suggest [PATH]",
		Short: "Print or write the dependencies that workloads use but do not declare",
		Long: `Print a declaration for each undeclared connection that the running cluster has
recorded, in the language of the workload's source: Dependency documents for YAML, and
fields of the standard library for CUE and Jsonnet. On Kubernetes, also print the Offers
and the entries of kubernetes.callers and kubernetes.services that enforcement needs.

First run 'writ up --observe', or 'writ observer install' on Kubernetes, and exercise the
application: only connections that were attempted are known. Review the result, since it
allows whatever was tried.

With the project in PATH, only what its source lacks is suggested. PATH defaults to the
current directory for --write, and on Kubernetes if that has a writ.yaml.

--write makes an edit only if rendering all environments again shows that no other document
changes and no check begins to fail. If anything is skipped, the exit code is 1.

--narrow instead reduces the dependencies on "NAME:*" and on any public host, such as those
of an imported Compose project, to the traffic that Writ's cluster has counted. It removes
the unused, and says which it keeps and why. Exercise every feature first.

Environments that share a workload's source get its new Dependency too. In JSON, a
suggestion that is not a Dependency has the kind Offer, Caller or Service.`,
		Example: `  writ suggest app --write
  writ suggest app --narrow --write
  writ suggest --env prod --target kube
  writ suggest -n shop -o cue`,
		ValidArgsFunction: completeDirs,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if all {
				o.Namespace = ""
			}
			if o.Write && cmd.Flags().Arg(0) == "-" {
				return terminal.UsageError("--write cannot change standard input; pass a directory")
			}
			if o.Write && o.Output != "" && o.Output != "json" {
				return terminal.UsageError("--write uses the language of each file, and supports -o text and json")
			}
			if o.Narrow && o.Output != "" && o.Output != "json" {
				return terminal.UsageError("--narrow supports -o text and json")
			}

			if o.Config, err = a.buildConfig(&src, cmd.Flags().Arg(0)); err != nil {
				return err
			}
			o.Connector = a.cluster
			o.HasProject = len(args)+len(src.Environments)+len(src.Units) > 0 || src.Entry != ""
			return suggest.Run(cmd.Context(), o)
		},
	}

	src.registerSelection(cmd)
	a.targetFlag(cmd)
	cmd.Flags().BoolVar(&o.Write, "write", false, "make the changes in the project's source")
	cmd.Flags().BoolVar(&o.Narrow, "narrow", false, "reduce dependencies on any port or any public host to what was used")
	cmd.Flags().StringVarP(&o.Namespace, "namespace", "n", "", "namespace (default: all)")
	a.outputFlag(cmd, &o.Output, "cue", "jsonnet")
	cmd.Flag("output").Usage = "yaml, cue or jsonnet for declarations, json for a report (default: text, in the language of each workload)"
	allNamespacesFlag(cmd, &all)
	a.completeNamespace(cmd)
	return cmd
}
