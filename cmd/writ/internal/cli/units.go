package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/compare"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/split"
	"github.com/writ-dev/writ/render/project"
	"github.com/writ-dev/writ/render/units"
)

// unitsFlags say which units are wanted.
type unitsFlags struct {
	src             sourceFlags
	reads, affected []string
	since, output   string
}

func (a *app) unitsCmd() *cobra.Command {
	var f unitsFlags
	cmd := &cobra.Command{
		Use:   "units [DIR]",
		Short: "List a project's units, their files, and which units a change affects",
		Long: `List the units of DIR (default: the current directory) in all environments, or those
selected by --env, with their dependencies: files read, files looked up but missing, and
directories listed. Cached units are not evaluated again. Images are not built.
For a CUE package, it also says whether its fields are evaluated apart, or why not.

--reads selects units that read a file. --affected-by selects units whose output may change
if a path, or anything under it, is modified, added or deleted; the path need not exist.
--since selects units whose files or inputs differ from a Git revision; files ignored by
Git count as unchanged. -o name prints only unit names:

  writ units --since origin/main -o name | sed 's/^/--unit=/' | xargs -r writ check .

An image depends on the files in its directory and the Go files in its module. Tests,
policies and schemas do not affect a unit's output.`,
		Example: `  writ units
  writ units --reads lib/app.libsonnet
  writ units --affected-by lib --affected-by writ.yaml -o name
  writ units --since HEAD~1 -o json`,
		ValidArgsFunction: completeDirs,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.check(); err != nil {
				return err
			}
			f.src.DefaultToAll, f.src.Discover, f.src.ClassifyInputs = true, true, f.output != ""
			r, err := a.loadPrograms(cmd.Context(), &f.src, cmd.Flags().Arg(0))
			if err != nil {
				return err
			}
			return a.listUnits(cmd.Context(), r, &f)
		},
	}
	f.src.register(cmd)
	flags := cmd.Flags()
	flags.StringArrayVar(&f.reads, "reads", nil, "only units that read this file (repeatable)")
	flags.StringArrayVar(&f.affected, "affected-by", nil, "only units affected by a change to this file or directory (repeatable)")
	flags.StringVar(&f.since, "since", "", "only units affected by changes since this Git revision")
	a.outputFlag(cmd, &f.output, "name")
	return cmd
}

func (f *unitsFlags) check() error {
	given := 0
	for _, is := range []bool{f.reads != nil, f.affected != nil, f.since != ""} {
		if is {
			given++
		}
	}
	if given > 1 {
		return terminal.UsageError("--reads, --affected-by and --since are mutually exclusive")
	}
	return nil
}

// listedUnit is a unit as it is shown.
type listedUnit struct {
	Unit        string            `json:"unit,omitempty"`
	Environment string            `json:"environment,omitempty"`
	Entry       string            `json:"entry"`
	Namespace   string            `json:"namespace,omitempty"`
	Inputs      map[string]string `json:"inputs,omitempty"`
	Documents   int               `json:"documents"`
	Digest      string            `json:"digest,omitempty"`
	// Split tells whether a CUE package is evaluated in parts.
	Split *split.Summary `json:"split,omitempty"`
	// Uses are the files that it depends on.
	Uses []units.Use `json:"uses"`
	// Because is why it is listed, when not all are; Gone says that it is one no
	// more.
	Because []units.Use `json:"because,omitempty"`
	Gone    bool        `json:"gone,omitempty"`
}

func (a *app) listUnits(ctx context.Context, r *project.Result, f *unitsFlags) (err error) {
	impact, files := compare.NewImpact(r), append(f.reads, f.affected...)
	filtered := f.since != "" || files != nil
	if f.since != "" {
		err = impact.AddRevision(ctx, f.since)
	} else if filtered {
		err = impact.AddFiles(files, f.reads != nil)
	}
	if err != nil {
		return err
	}
	list := []listedUnit{}
	for i, p := range impact.Programs {
		if filtered && impact.Reasons[i] == nil {
			continue
		}
		u := listedUnit{
			Unit: p.Unit, Environment: p.Environment, Entry: p.Entry, Namespace: p.Namespace, Inputs: p.Bundle.PublicInputs(),
			Documents: len(p.Bundle.Documents), Digest: p.Bundle.Digest, Uses: relocateUses(r.Project.Root, units.Uses(p)), Because: relocateUses(r.Project.Root, impact.Reasons[i]),
		}
		if p.Bundle.Split != nil {
			u.Split = new(*p.Bundle.Split)
			u.Split.Obstacle.Pos = locate.From(r.Project.Root)(u.Split.Obstacle.Pos)
		}
		list = append(list, u)
	}
	for _, t := range impact.Removed {
		list = append(list, listedUnit{Unit: t.Unit, Environment: t.Environment, Entry: t.Entry, Uses: []units.Use{}, Gone: true})
	}
	if len(list) == 0 && f.output == "" {
		none := "no unit is affected"
		if f.reads != nil {
			none = "no unit reads it"
		}
		fmt.Fprintln(a.err, none)
		return nil
	}
	return a.showUnits(list, filtered, f.output)
}

func (a *app) showUnits(list []listedUnit, some bool, output string) error {
	switch output {
	case "json", "yaml":
		return a.ui.Encode(output, list)
	case "name":
		seen := map[string]bool{}
		for _, u := range list {
			if name := cmp.Or(u.Unit, u.Entry); !u.Gone && !seen[name] {
				seen[name] = true
				fmt.Fprintln(a.out, name)
			}
		}
		return nil
	}
	w := tabwriter.NewWriter(a.out, 0, 0, 2, ' ', 0)
	head := "UNIT\tENVIRONMENT\tDOCUMENTS\tFILES\n"
	if some {
		head = "UNIT\tENVIRONMENT\tBECAUSE IT\n"
	}
	fmt.Fprint(w, head)
	for _, u := range list {
		fmt.Fprintf(w, "%s\t%s\t", cmp.Or(u.Unit, u.Entry), cmp.Or(u.Environment, "-"))
		if !some {
			fmt.Fprintf(w, "%d\t%d\n", u.Documents, len(slices.DeleteFunc(slices.Clone(u.Uses), func(x units.Use) bool { return x.How != units.Reads })))
			continue
		}
		fmt.Fprintln(w, u.reason())
	}
	if err := w.Flush(); err != nil || some {
		return err
	}

	a.showSplitting(list)
	return nil
}

// showSplitting says once for each CUE unit how it is evaluated.
func (a *app) showSplitting(list []listedUnit) {
	isShown := map[string]bool{}
	for _, u := range list {
		if u.Split == nil || *u.Split == (split.Summary{}) {
			continue
		}

		line := fmt.Sprintf("unit %s is %s", cmp.Or(u.Unit, u.Entry), u.Split)
		if !isShown[line] {
			isShown[line] = true
			fmt.Fprintln(a.err, line)
		}
	}
}

// reason is why a unit is listed, in a few words.
func (u listedUnit) reason() string {
	switch {
	case u.Gone:
		return "was removed"
	case u.Because[0].How == units.Added:
		return "is new"
	case u.Because[0].How == units.Unlike:
		return "changed in writ.yaml"
	}
	text := u.Because[0].String()
	if n := len(u.Because) - 1; n > 0 {
		text += fmt.Sprintf(" (and %d more)", n)
	}
	return text
}

// relocateUses makes file names relative to the working directory.
func relocateUses(root string, uses []units.Use) []units.Use {
	out := slices.Clone(uses)
	wd, err := os.Getwd()
	if err != nil {
		return out
	}
	for i, u := range out {
		if u.How != units.Reads && u.How != units.LooksFor && u.How != units.Lists {
			continue
		}
		if rel, err := filepath.Rel(wd, filepath.Join(root, filepath.FromSlash(u.What))); err == nil {
			out[i].What = filepath.ToSlash(rel)
		}
	}
	return out
}
