package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
)

func (a *app) refactorCmd() *cobra.Command {
	var (
		src          sourceFlags
		base, output string
	)
	cmd := &cobra.Command{
		Use:   "refactor --expect-no-change BASE [DIR]",
		Short: "Prove that changed sources render to the same documents",
		Long: `Renders BASE and DIR (default: this directory) in every environment and compares all
documents. BASE is another directory, or a git revision of DIR. When anything differs,
the first difference of each document is shown and the exit code is 1.`,
		Example: `  writ refactor --expect-no-change HEAD
  writ refactor --expect-no-change ../main/config config --env prod`,
		ValidArgsFunction: completeDirs,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if base == "" {
				return usageError{errors.New("--expect-no-change BASE is required: a directory or a git revision")}
			}
			dir := "."
			if len(args) == 1 {
				dir = args[0]
			}
			return a.refactor(cmd.Context(), base, dir, src, output)
		},
	}
	src.register(cmd)
	a.outputFlag(cmd, &output)
	cmd.Flags().StringVar(&base, "expect-no-change", "", "the directory or git revision to compare with")
	return cmd
}

// refactored is one difference between two sources.
type refactored struct {
	Environment string `json:"environment,omitempty"`
	Object      string `json:"object"`
	// Path is where the two differ first; empty when only one has the document.
	Path   string        `json:"path,omitempty"`
	Old    any           `json:"old,omitempty"`
	New    any           `json:"new,omitempty"`
	OldPos diag.Position `json:"oldPos,omitzero"`
	NewPos diag.Position `json:"newPos,omitzero"`
}

func (a *app) refactor(ctx context.Context, base, dir string, flags sourceFlags, output string) error {
	var old map[string]*render.Bundle
	var err error
	if in, _ := cutBelow(base); isDir(in) {
		old, err = a.rendering(ctx, base, flags)
	} else {
		old, err = a.renderRevision(ctx, base, dir, flags)
		if _, ok := errors.AsType[diag.List](err); err != nil && !ok {
			return fmt.Errorf("%s is no directory, and: %w", base, err)
		}
	}
	if err != nil {
		return fmt.Errorf("render %s: %w", base, err)
	}
	next, err := a.rendering(ctx, dir, flags)
	if err != nil {
		return err
	}
	if len(old) == 0 {
		return fmt.Errorf("%s is not in %s", dir, base)
	}
	documents, differences := 0, []refactored{}
	var changed, added, removed int
	sealer := secret.NewSealer()
	for _, e := range environmentNames(old, next) {
		if old[e] == nil {
			return fmt.Errorf("environment %q is in %s, and not in %s", e, dir, base)
		}
		if next[e] == nil {
			return fmt.Errorf("environment %q is in %s, and not in %s", e, base, dir)
		}
		documents += len(next[e].Documents)
		for _, d := range render.Compare(old[e], next[e]) {
			if secret.Is(d.Key) {
				d.Old, d.New = sealer.Value(d.Path, d.Old), sealer.Value(d.Path, d.New)
			}
			differences = append(differences, refactored{e, d.Key.String(), d.Path, d.Old, d.New, d.OldPos, d.NewPos})
			switch {
			case d.Path != "":
				changed++
			case d.New == nil:
				removed++
			default:
				added++
			}
			if output == "" {
				a.printDifference(e, d)
			}
		}
	}
	if output != "" {
		err := a.encode(output, map[string]any{"documents": documents, "differences": differences})
		if err == nil && len(differences) > 0 {
			err = exitError(exitFailed)
		}
		return err
	}
	if len(differences) > 0 {
		return fmt.Errorf("documents differ from %s: %d changed, %d added, %d removed", base, changed, added, removed)
	}
	fmt.Fprintf(a.out, "no change: %s in %s, as in %s\n", lang.Count(documents, "document"), lang.Count(len(next), "environment"), base)
	return nil
}

// cutBelow parts a path such as DIR/... in the directory and what is to be added
// to another one.
func cutBelow(path string) (dir, below string) {
	if dir, ok := strings.CutSuffix(filepath.ToSlash(path), "..."); ok {
		return filepath.Clean(dir), "/..."
	}
	return path, ""
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// openForComparison opens dir, selects all environments by default and builds no images.
func (s *sourceFlags) openForComparison(dir string) error {
	if err := s.open(dir); err != nil {
		return err
	}
	if len(s.environments) == 0 && len(s.project.Environments) > 0 {
		s.environments = []string{"all"}
	}
	s.pretendBuilt()
	return nil
}

// rendering renders every selected environment; all when none is selected.
func (a *app) rendering(ctx context.Context, dir string, flags sourceFlags) (map[string]*render.Bundle, error) {
	if err := flags.openForComparison(dir); err != nil {
		return nil, err
	}
	all, err := a.renderAll(ctx, &flags, check.Options{Anywhere: true})
	if err != nil {
		return nil, err
	}
	out := map[string]*render.Bundle{}
	for _, r := range all {
		out[r.Environment] = r.Bundle
	}
	return out, nil
}

func environmentNames(both ...map[string]*render.Bundle) []string {
	var names []string
	seen := map[string]bool{}
	for _, m := range both {
		for _, n := range slices.Sorted(maps.Keys(m)) {
			if !seen[n] {
				seen[n] = true
				names = append(names, n)
			}
		}
	}
	return names
}

func (a *app) printDifference(environment string, d render.Difference) {
	where := ""
	if environment != "" {
		where = environment + ": "
	}
	switch {
	case d.Path != "":
		places := d.OldPos.String()
		if d.NewPos != d.OldPos {
			places += ", now " + d.NewPos.String()
		}
		was, is := brief(d.Old), brief(d.New)
		if strings.HasSuffix(was, "...") || strings.HasSuffix(is, "...") {
			was, is = review.ContrastValues(d.Old, d.New)
		}
		fmt.Fprintf(a.out, "%s~ %s\n    %s: %s -> %s  (%s)\n", where, d.Key, d.Path, was, is, places)
	case d.New == nil:
		fmt.Fprintf(a.out, "%s- %s  (%s)\n", where, d.Key, d.OldPos)
	default:
		fmt.Fprintf(a.out, "%s+ %s  (%s)\n", where, d.Key, d.NewPos)
	}
}

// brief is a value on one line, cut where it is long.
func brief(v any) string {
	if v == nil {
		return "(none)"
	}
	b, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	if len(b) > 60 {
		return string(b[:57]) + "..."
	}
	return string(b)
}
