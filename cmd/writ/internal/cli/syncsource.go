package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/destination"
	"github.com/writ-dev/writ/lang/diag"
)

// syncing says whether a server keeps Sources applied, and whether they may be of
// repositories of its machine.
type syncing struct{ on, files bool }

// beside adds the loop to a server that has yet to start. The server itself knows
// nothing of languages.
func (s syncing) beside(o *server.Options) error {
	if !s.on {
		return nil
	}
	loop, err := gitsync.New(gitsync.Options{Dir: filepath.Join(o.Data, "sync"), AllowFile: s.files, Render: sourceRenderer{destination.Syncer{Data: o.Data}}.renderSource})
	if err != nil {
		return err
	}
	o.Loops = append(o.Loops, loop.Controller)
	o.Hooks, o.Metrics = loop, loop.Metrics()
	return nil
}

// sourceRenderer renders Sources for one cluster.
type sourceRenderer struct{ cluster destination.Syncer }

// renderSource renders the project of a Source. What it says is about the files
// of the repository, wherever they are.
func (s sourceRenderer) renderSource(ctx context.Context, r gitsync.Request) ([]*gitsync.Rendering, error) {
	src := sourceFlags{top: r.Tree}
	for name, value := range r.Inputs {
		src.inputs = append(src.inputs, name+"="+value)
	}
	all, err := renderProject(ctx, r, &src)
	if err != nil {
		return nil, inRepository(err, r.Tree)
	}
	locate := func(err error) error { return inRepository(src.locate(err), r.Tree) }
	var out []*gitsync.Rendering
	for _, name := range r.Environments {
		i := slices.IndexFunc(all, func(x rendered) bool { return x.Environment == name })
		if i < 0 {
			return nil, diag.List{{Code: "SYNC", Message: fmt.Sprintf("%q is no environment", name), Hint: "correct .spec.environment"}}
		}
		if err := s.cluster.Verify(src.environmentNamed(name)); err != nil {
			return nil, inRepository(relocate(err, src.dir), r.Tree)
		}
		one := &gitsync.Rendering{Bundle: all[i].Bundle, Locate: locate}
		one.Release, one.Namespace = src.release(src.environmentNamed(name))
		out = append(out, one)
	}
	return out, nil
}

func renderProject(ctx context.Context, r gitsync.Request, src *sourceFlags) ([]rendered, error) {
	dir := filepath.Join(r.Tree, filepath.FromSlash(r.Path))
	if _, err := os.Stat(dir); err != nil {
		return nil, diag.List{{Code: "SYNC", Message: "the repository has no directory " + path.Clean(r.Path), Hint: "correct .spec.path"}}
	}
	if err := src.open(dir); err != nil {
		return nil, err
	}
	if !slices.Equal(r.Environments, []string{""}) {
		src.environments = r.Environments
	} else if all := src.project.Environments; len(all) > 0 {
		return nil, diag.List{{
			Code: "SYNC", Message: fmt.Sprintf("the project has %d environments, and none is chosen", len(all)),
			Hint: "set .spec.environment, such as " + all[0].Name,
		}}
	}
	for _, i := range src.project.Images {
		if _, ok := r.Inputs[i.Input()]; !ok {
			return nil, relocate(diag.List{{
				Code: "SYNC", Pos: i.Pos, Message: fmt.Sprintf("image %s has no reference: a sync builds nothing", i.Name),
				Hint: "build it where you test, and give its reference as .spec.inputs." + i.Input(),
			}}, src.dir)
		}
	}
	quiet := &app{out: io.Discard, err: io.Discard, ending: new(sync.WaitGroup), traced: new(traces)}
	defer quiet.ending.Wait()
	return quiet.renderByRules(ctx, src)
}

// inRepository makes the positions in an error relative to the repository's tree,
// which no message names.
func inRepository(err error, tree string) error {
	move := func(p diag.Position) diag.Position {
		if abs, err := filepath.Abs(p.File); err == nil && p.File != "" && inside(tree, abs) {
			rel, _ := filepath.Rel(tree, abs)
			p.File = filepath.ToSlash(rel)
		}
		return p
	}
	return eachDiagnostic(err, func(d *diag.Diagnostic) {
		d.Pos = move(d.Pos)
		for i := range d.Notes {
			d.Notes[i].Pos = move(d.Notes[i].Pos)
		}
		d.Message = strings.ReplaceAll(d.Message, tree+string(filepath.Separator), "")
	})
}
