package cli

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/source/fetch"
	"github.com/writ-dev/writ/render/project"
)

// fetchFlags say whether and how to download what is missing.
type fetchFlags struct {
	fetch.Options
	enabled bool
}

func (f *fetchFlags) registerOptions(cmd *cobra.Command, prefix string) {
	flags := cmd.Flags()
	flags.BoolVar(&f.Locked, "locked", false, prefix+"never change writ.lock, and fail if it lacks a pin that is needed")
	flags.StringArrayVar(&f.Mirrors, "mirror", nil, prefix+"download charts from another URL, as PREFIX=REPLACEMENT (repeatable)")
	flags.BoolVar(&f.PlainHTTP, "plain-http", false, prefix+"contact OCI registries without TLS")
}

// register adds --fetch and its options to a command that renders.
func (f *fetchFlags) register(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.enabled, "fetch", false, "first download missing charts and packages, as writ fetch does")
	f.registerOptions(cmd, "with --fetch, ")
}

// parse returns the options, or nil without --fetch.
func (f *fetchFlags) parse(ui *terminal.Printer) (*fetch.Options, error) {
	if f.UI = ui; f.enabled {
		return &f.Options, f.Validate()
	} else if f.Locked || f.PlainHTTP || len(f.Mirrors) > 0 {
		return nil, terminal.UsageError("--locked, --mirror and --plain-http need --fetch")
	}
	return nil, nil
}

// fetchMissing implements --fetch for the paths of a command.
func (a *app) fetchMissing(ctx context.Context, f *fetchFlags, c project.Config, paths []string, changed bool) error {
	o, err := f.parse(a.ui)
	if o == nil || err != nil {
		return err
	}
	return fetch.Missing(ctx, c, project.ResolvePaths(c, paths, changed), *o)
}

func (a *app) fetchCmd() *cobra.Command {
	var src sourceFlags
	f := fetchFlags{enabled: true}
	cmd := &cobra.Command{
		Use:   "fetch [PATH]",
		Short: "Download missing charts, CUE modules and Jsonnet packages",
		Long: `Download what PATH (default: ./..., everything below the current directory) needs and lacks,
with your helm, cue and jb and their credentials: the charts of HelmReleases and
Applications, the dependencies of charts, CUE modules and Jsonnet packages.

Charts and CUE modules are stored in .writ and pinned by digest in writ.lock, which you
commit. A pinned download must match its digest. Unused pins are removed when a whole
module loads without errors; with --locked, they are only a warning. Other commands
download only with --fetch, and remove only the pins that their new pins replace.

If a version was published again with other content, delete its entry from writ.lock to
accept that. You can delete .writ at any time.`,
		Example: `  writ fetch
  writ fetch --update    # take the newest versions that the ranges allow
  writ fetch --locked    # in CI
  writ fetch --mirror oci://ghcr.io=oci://registry.example.com/ghcr`,
		ValidArgsFunction: completeDirs,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := f.parse(a.ui)
			if err != nil {
				return err
			}
			path := cmd.Flags().Arg(0)
			if src.Entry == "" && len(src.Units) == 0 {
				path = cmp.Or(path, "./...")
			}
			c, err := a.parseConfig(&src, path)
			if err != nil {
				return err
			}
			return fetch.All(cmd.Context(), c, *o)
		},
	}
	src.registerSelection(cmd)
	src.registerFollow(cmd)
	f.registerOptions(cmd, "")
	cmd.Flags().BoolVar(&f.Update, "update", false, "resolve the charts' version ranges and tags again")
	return cmd
}
