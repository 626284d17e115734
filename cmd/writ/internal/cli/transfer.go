package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/transfer"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/copies"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/site"
	"github.com/writ-dev/writ/render/project"
)

// transferFlags are the flags of dump and load.
type transferFlags struct {
	transfer.Options
	source sourceFlags
	output string
	copy   copies.Request
}

func (a *app) dumpCmd() *cobra.Command {
	var flags transferFlags
	cmd := &cobra.Command{
		Use:   "dump INSTANCE [DIR]",
		Short: "Write the data of a database as SQL",
		Long: `Dump an instance, [NAMESPACE/]NAME, of the project in DIR (default: the current directory).
The tools of its class run in a temporary pod with a consumer's rights. The result is the
database's ordinary dump, without owners, grants and definers.

--out replaces its file only with a whole dump. If the project names another provider than
the cluster uses, dump refuses to choose between them.`,
		Example: "  writ dump db --env prod --out db.sql.gz\n  writ dump db | writ load db18 -",
		Args:    cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if flags.output != "" && flags.File == "-" {
				return terminal.UsageError("--output needs --out, because the dump would also go to standard output")
			}

			flags.Instance = args[0]
			return a.runTransfer(cmd, &flags, cmd.Flags().Arg(1), transfer.Dump)
		},
	}
	cmd.Flags().StringVar(&flags.File, "out", "-", "write the dump to this file, with gzip if its name ends in .gz; - is standard output")
	a.registerTransferFlags(cmd, &flags)
	return cmd
}

func (a *app) loadCmd() *cobra.Command {
	var flags transferFlags
	cmd := &cobra.Command{
		Use:   "load INSTANCE FILE [DIR]",
		Short: "Fill an empty database from a dump or a file of SQL",
		Long: `Load FILE, or standard input for -, into an instance of the project in DIR (default: the
current directory). The server is the provider that the project names, even before an apply.

FILE is SQL or an archive of pg_dump, and may be compressed with gzip. Its owners, grants,
definers and choice of database are omitted. The database must have no tables. If the load
fails or the dump is cut off, the database stays empty.`,
		Example: "  writ load db seed.sql\n  writ load db db.sql.gz --env prod",
		Args:    cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) error {
			flags.Instance = args[0]
			flags.File = args[1]
			return a.runTransfer(cmd, &flags, cmd.Flags().Arg(2), transfer.Load)
		},
	}
	a.registerTransferFlags(cmd, &flags)
	return cmd
}

func (a *app) registerTransferFlags(cmd *cobra.Command, flags *transferFlags) {
	flags.source.purpose = project.ToCheck
	flags.source.needsAllUnits = true
	flags.source.registerSelection(cmd)
	flags.source.registerNamespace(cmd)
	registerCopyName(cmd, &flags.copy)
	a.targetFlag(cmd)
	a.outputFlag(cmd, &flags.output)
	cmd.Flags().StringVar(&flags.Image, "image", "", "image with the database's tools (default: the instance's image)")
	cmd.Flags().DurationVar(&flags.Timeout, "timeout", 5*time.Minute, "how long to wait for the tools to start; the transfer has no limit")
}

func (a *app) openTransferSite(cmd *cobra.Command, flags *transferFlags, dir string) (transfer.Site, error) {
	p, err := a.openProject(&flags.source, dir)
	if err != nil {
		return transfer.Site{}, err
	}

	if cmd.Flags().Changed("copy") {
		return site.OpenCopy(cmd.Context(), a.cluster, p, flags.copy)
	}
	if err := rejectFlags(cmd, "--%s needs --copy", "copy-namespace"); err != nil {
		return transfer.Site{}, err
	}
	return site.Open(cmd.Context(), a.cluster, p)
}

type transferFunc func(context.Context, *terminal.Printer, transfer.Site, transfer.Options) (*transfer.Result, error)

func (a *app) runTransfer(cmd *cobra.Command, flags *transferFlags, dir string, run transferFunc) error {
	opened, err := a.openTransferSite(cmd, flags, dir)
	if err != nil {
		return err
	}
	defer opened.Cluster.Close()

	result, err := run(cmd.Context(), a.ui, opened, flags.Options)
	if err != nil || flags.output == "" {
		return err
	}
	return a.ui.Encode(flags.output, result)
}
