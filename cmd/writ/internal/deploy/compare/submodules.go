package compare

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/project"
)

const fetchSubmodules = "check out each revision once and run 'git submodule update --init --recursive'"

// checkSubmodules fails if a submodule in the project differs between two revisions, and
// one of its commits is not available. A comparison would hide that change. It warns of
// the other missing submodules that may explain a result: those in the project, and
// all of them if the base failed to render.
func checkSubmodules(ctx context.Context, c project.Config, base, head string, baseFailed bool) error {
	dir, _, err := project.SplitPath(c.Path)
	if err != nil {
		return err
	}
	if dir, err = filepath.Abs(dir); err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return err
	}
	var pins [2][]git.Submodule
	for i, revision := range []string{base, cmp.Or(head, "HEAD")} {
		if pins[i], err = git.ListSubmodules(ctx, dir, revision); err != nil {
			return err
		}
	}
	for i, list := range pins {
		for _, s := range list {
			isInProject := locate.Within(dir, s.Dir)
			name, _ := filepath.Rel(dir, s.Dir) // both are absolute
			switch {
			case s.GitDir != "":
			case isInProject && !slices.Contains(pins[1-i], s):
				return fmt.Errorf("the submodule %s has changed, but its commit %.12s is not in this clone; %s", name, s.Commit, fetchSubmodules)
			case i == 0 && (isInProject || baseFailed) && c.Warn != nil:
				c.Warn(diag.List{{Message: fmt.Sprintf("the submodule %s is not compared: its commit %.12s is not in this clone", name, s.Commit), Hint: fetchSubmodules}})
			}
		}
	}
	return nil
}
