package deploy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
	"github.com/writ-dev/writ/render/why"
)

// A release is always planned whole, because the policies, bindings and order of one unit
// depend on the others. To apply a part of a project, the units that are already installed are
// rendered with it, and a plan that would change them is refused.

// part is the selection that the user has asked to apply.
type part struct {
	// others names the installed units that were not selected.
	others []string
	// release is nil if nothing is installed.
	release *api.Release
}

// isPart reports whether the rest of the release must stay as it is.
func isPart(p *project.Project) bool {
	return p.Part != "" || len(p.Units) > 0
}

// widenSelection adds the installed units to those that p selects.
func (f Connector) widenSelection(ctx context.Context, p *project.Project) (*part, error) {
	selected, err := p.ListTargets()
	if err != nil {
		return nil, err
	}

	release, err := f.readRelease(ctx, p)
	if release == nil || len(p.Units) == 0 {
		return &part{release: release}, err
	}

	whole := *p
	whole.Units = nil
	whole.Mode = project.SkipMerge
	whole.Warn = nil
	setFallbackNamespace(&whole, release.Namespace)
	rendered, err := whole.Load(ctx)
	if err != nil {
		return nil, err
	}

	var own, installed []why.Rendering
	for _, program := range rendered.Programs {
		if slices.ContainsFunc(selected, func(t render.Target) bool { return t.Unit == program.Target.Unit }) {
			own = append(own, program)
		} else if isInstalled(program, release) {
			installed = append(installed, program)
		}
	}

	selection := &part{release: release}
	p.Units = slices.Clone(p.Units)
	for _, program := range installed {
		selection.others = append(selection.others, program.Target.Unit)
		p.Units = append(p.Units, lang.EscapePattern(program.Target.Unit))
	}
	keepRunningImages(p, release, own, installed)
	return selection, nil
}

// readRelease returns the release of a project's environment, or nil if there is none.
func (f Connector) readRelease(ctx context.Context, p *project.Project) (*api.Release, error) {
	e, err := p.Environment()
	if err != nil {
		return nil, err
	}
	c, err := f.ConnectToEnvironment(e, p.Dir)
	if err != nil {
		return nil, err
	}
	defer c.Close()

	if f.detectsTarget {
		if err := c.DetectTarget(ctx); err != nil {
			return nil, c.explainPlanError(err)
		}
	}

	name, namespace := p.Release(e)
	if cmp.Or(e.Namespace, p.File.Namespace, p.Namespace) == "" {
		namespace, err = c.FindNamespace(ctx, api.ReleaseKind, name)
		if err != nil {
			return nil, c.explainPlanError(err)
		}
	}

	stored, err := c.Get(ctx, api.ReleaseKind.Key(namespace, name))
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, c.explainPlanError(err)
	}
	return api.Decode[api.Release](stored)
}

func isInstalled(program why.Rendering, release *api.Release) bool {
	return slices.ContainsFunc(release.Spec.Inventory, func(item api.InventoryItem) bool {
		return hasDocument([]why.Rendering{program}, item.Kind, item.Namespace, item.Name)
	})
}

// hasDocument takes an empty namespace for any, because only a cluster knows the scope of a custom kind.
func hasDocument(programs []why.Rendering, kind, namespace, name string) bool {
	for _, program := range programs {
		for _, d := range program.Bundle.Documents {
			if k := d.Object.Key(); k.Kind == kind && k.Name == name && (namespace == "" || k.Namespace == namespace) {
				return true
			}
		}
	}
	return false
}

// keepRunningImages avoids building the images that only other units use: each keeps the
// reference that it runs with.
func keepRunningImages(p *project.Project, release *api.Release, own, installed []why.Rendering) {
	e, _ := p.Environment() // it has a release
	inputs := map[string]string{}
	for _, image := range host.ListImagesToBuild(p, e) {
		takesImage := func(program why.Rendering) bool {
			_, takes := program.Bundle.Inputs[image.Input()]
			return takes
		}
		running := release.Spec.Inputs[image.Input()]

		switch {
		case slices.ContainsFunc(own, takesImage):
		case !slices.ContainsFunc(installed, takesImage):
			p.UnusedImages = append(slices.Clone(p.UnusedImages), image.Name)
		case running != "" && running != render.Redacted:
			inputs[image.Input()] = running
		}
	}

	maps.Copy(inputs, p.Inputs)
	p.Inputs = inputs
}

// checkPlan refuses a plan that changes anything outside the part.
func (s *part) checkPlan(p *project.Project, e project.Environment, plan *apply.Plan) error {
	if s.release == nil {
		return nil
	}

	var own, others []why.Rendering
	for _, program := range e.Programs {
		if slices.Contains(s.others, program.Target.Unit) {
			others = append(others, program)
		} else {
			own = append(own, program)
		}
	}

	var notes []diag.Note
	for _, o := range plan.Objects {
		k := o.Key
		switch {
		case o.Action == apply.Unchanged || o.Action == apply.Keep || hasDocument(own, k.Kind, k.Namespace, k.Name):
		case hasDocument(others, k.Kind, k.Namespace, k.Name):
			notes = append(notes, diag.Note{Text: fmt.Sprintf("%s %s", o.Action, k)})
		case o.Action != apply.Delete && o.Action != apply.Orphan:
		case plan.Target == apply.Kube && strings.HasPrefix(k.Name, "writ-"): // it follows from the access below
		case !isOnlyOfPart(p, own, others, s.findOrigin(k)):
			notes = append(notes, diag.Note{Text: fmt.Sprintf("%s %s", o.Action, k)})
		}
	}

	for _, access := range slices.Concat(plan.Opened, plan.Closed) {
		kind, name, _ := strings.Cut(access.Consumer, "/")
		if !access.Indirect && hasDocument(others, kind, access.Namespace, name) {
			notes = append(notes, diag.Note{Text: fmt.Sprintf("change the access of %s to %s", access.FormatConsumer(), access.Target)})
		}
	}
	if len(notes) == 0 {
		return nil
	}

	dir := locate.From(p.Dir)(diag.Position{File: "."}).File
	return diag.List{{
		Code: "PART", Notes: notes,
		Message: fmt.Sprintf("only a part of project %s is selected, but the rest of release %s/%s would change too; nothing was applied", p.File.Name, plan.Namespace, plan.Release),
		Hint:    "to apply the whole project, name its directory, " + shellword.Quote(dir) + ", and no unit",
	}}
}

var lineAndColumn = regexp.MustCompile(`(:[0-9]+){1,2}$`)

// findOrigin returns the file that declared an installed object, relative to the module root.
func (s *part) findOrigin(k object.Key) string {
	for _, item := range s.release.Spec.Inventory {
		if item.Kind == k.Kind && item.Namespace == k.Namespace && item.Name == k.Name {
			return lineAndColumn.ReplaceAllString(item.Origin, "")
		}
	}
	return ""
}

// isOnlyOfPart reports whether a file belongs to the selection, and to no other unit. The path
// that the user has named also covers the units that were removed below it.
func isOnlyOfPart(p *project.Project, own, others []why.Rendering, file string) bool {
	isBelowPath := p.Part != "" && locate.Within(filepath.Join(p.Dir, p.Part), filepath.Join(p.Root, file))
	return (isBelowPath || isSourceOf(p, own, file)) && !isSourceOf(p, others, file)
}

// isSourceOf reports whether a program reads a file, or has it in its directory, where it
// may have been deleted.
func isSourceOf(p *project.Project, programs []why.Rendering, file string) bool {
	projectDir, _ := filepath.Rel(p.Root, p.Dir) // both are absolute
	for _, program := range programs {
		entry, _ := lang.SplitEntry(program.Target.Entry)
		dir := path.Join(filepath.ToSlash(projectDir), entry)

		// The project's own directory also has those of the other units.
		isInDir := path.Dir(file) == dir || (path.Clean(entry) != "." && lang.IsWithin(dir, file))
		isRead := slices.ContainsFunc(program.Bundle.Reads, func(read lang.Read) bool { return read.File == file })
		if file != "" && (isInDir || isRead) {
			return true
		}
	}
	return false
}
