package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/render/importer"
)

func (a *app) importCmd() *cobra.Command {
	var o importer.Options
	var limits limitFlags
	var output string
	cmd := &cobra.Command{
		Use:   "import [PATH...]",
		Short: "Convert YAML manifests or Compose files to a CUE project",
		Long: `Convert YAML or JSON manifests to a new CUE project. PATH is a file, a directory (read
recursively; default: the current one), or - for standard input. Each workload becomes an app of
the standard library. The project is written only if it renders the same documents. Comments and
null fields are not carried over.

From the output of 'kubectl get -o yaml', status, server-assigned fields and objects that a
controller creates are removed. Each removal is reported.

PATH may also be Compose files, or a directory with one. Services become apps that reach each
other and the internet as their networks allowed; 'writ suggest --narrow' reduces that access.
Builds become images, and bind mounts become ConfigMaps, Secrets or claims.
Every key without an equivalent is reported, as missing if a service needs it.
Variables come from .env, --env-file and --var, never from the environment.

Several Compose files are merged in order; a named file gets no automatic override.`,
		Example: `  writ import manifests --out shop
  kubectl get deployments,services -o yaml | writ import - --out shop
  writ import compose.yaml --var TAG=1.4 --out shop`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.Dir == "" {
				return terminal.UsageError("--out needs a directory")
			}
			if err := limits.apply(&o.Limits); err != nil {
				return err
			}
			if len(args) == 0 {
				args = []string{"."}
			}
			o.Paths, o.Runtime.Workers = args, true
			r, err := importer.Import(cmd.Context(), o)
			if err != nil {
				return err
			}
			if output != "" {
				return a.ui.Encode(output, r)
			}
			a.printImport(o.Dir, r)
			_, err = fmt.Fprintln(a.out, strings.Join(r.Files, "\n"))
			return err
		},
	}
	cmd.Flags().StringVar(&o.Dir, "out", "imported", "directory for the project; must be new or empty")
	cmd.Flags().BoolVar(&o.Plain, "plain", false, "write one file for each kind, without the standard library")
	cmd.Flags().StringArrayVar(&o.Profiles, "profile", nil, "Compose profile to enable (repeatable)")
	cmd.Flags().StringArrayVar(&o.EnvFiles, "env-file", nil, "file of Compose variables, instead of .env (repeatable)")
	cmd.Flags().StringArrayVar(&o.Variables, "var", nil, "Compose variable as NAME=VALUE (repeatable)")
	limits.register(cmd)
	a.outputFlag(cmd, &output)
	return cmd
}

func (a *app) printImport(dir string, r *importer.Result) {
	for _, note := range r.Notes {
		if !slices.Contains(r.Missing, note) {
			a.ui.Step("note", "%s", terminal.Sanitize(note))
		}
	}
	for _, missing := range r.Missing {
		a.ui.Step("missing", "%s", terminal.Sanitize(missing))
	}

	documents := phrase.Count(r.Documents, "document")
	switch {
	case len(r.Missing) > 0:
		a.ui.Step("partial", "%s renders %s, but lacks %s that its services need, listed above as missing", dir, documents, phrase.Count(len(r.Missing), "setting"))
	case r.Compose:
		a.ui.Step("verified", "%s renders %s  %.19s", dir, documents, r.Digest)
	default:
		a.ui.Step("verified", "%s renders the same %s  %.19s", dir, documents, r.Digest)
	}
}
