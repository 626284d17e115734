package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
)

func (a *app) evalCmd() *cobra.Command {
	var (
		src       sourceFlags
		output    string
		positions bool
	)
	cmd := &cobra.Command{
		Use:   "eval [DIR|FILE] [PATH]",
		Short: "Evaluate a program and print its value",
		Long: `Evaluate one program (default: the current directory) and print its value as JSON. Unlike
'writ render', this does not extract or validate documents.

PATH selects part of the value, such as .web.ports, '.spec.containers[0]' or the CUE
definition '#List'; the rest of the program may be incomplete. --positions prints each
field's source position instead. Output of Jsonnet's std.trace goes to standard error.`,
		Example: `  writ eval lib/defaults.cue
  writ eval .web.dependencies --env prod`,
		Args: cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				args = []string{""}
			} else if _, err := os.Stat(args[0]); err != nil && len(args) == 1 && isField(args[0]) {
				args = []string{"", args[0]}
			}
			p, err := a.openProject(&src, args[0])
			if err != nil {
				return err
			}
			v, err := p.Value(cmd.Context(), append(args, ".")[1])
			if err != nil {
				return err
			}
			if positions {
				return a.printPositions(v, p.Root)
			}
			return a.ui.Encode(output, json.RawMessage(v.AppendJSON(nil)))
		},
	}
	src.register(cmd)
	cmd.Flags().BoolVar(&positions, "positions", false, "print the source position of each field")
	a.outputFlag(cmd, &output)
	return cmd
}

func (a *app) printPositions(v lang.Value, root string) error {
	place := locate.From(root)
	for at, part := range v.All() {
		if part.Kind == lang.Object || part.Kind == lang.List {
			continue
		}
		pos := place(part.Pos)
		if _, err := fmt.Fprintf(a.out, "%s\t%s\t%s\n", filepath.ToSlash(pos.String()), at, part.AppendJSON(nil)); err != nil {
			return err
		}
	}
	return nil
}
