package subset

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/compare"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// Options select workloads. The zero value selects the whole environment.
type Options struct {
	// Only has names of workloads, as NAME or KIND/NAME.
	Only []string
	// Base is a Git revision. It adds the workloads that differ from it.
	Base string

	// earlier, if set, has the workloads that have differed from Base in any call of Select.
	earlier map[object.Key]bool
}

// Accumulate returns options with which a workload stays selected once it has differed from
// the base. Otherwise a commit would remove what is being worked on.
func (o Options) Accumulate() Options {
	o.earlier = map[object.Key]bool{}
	return o
}

// IsZero reports whether the whole environment is selected.
func (o Options) IsZero() bool { return len(o.Only) == 0 && o.Base == "" }

// Selection is a choice of workloads in one environment of a project.
type Selection struct {
	options Options
	// changed are the workloads that differ from the base.
	changed []object.Key
	// last is the result of Narrow.
	last Result
}

// placeholder ends the reference of each image while workloads are compared.
const placeholder = ":unbuilt"

// Select resolves o in the selected environment of p, and sets p.UnusedImages. p.Derive
// must not call Narrow yet. adapt, if set, gives the project of the base revision the changes
// that the caller has made to p.File.
func Select(ctx context.Context, p *project.Project, o Options, adapt func(*project.Project)) (*Selection, error) {
	s := &Selection{options: o}
	e, err := p.Environment()
	if err != nil {
		return nil, err
	}
	if o.IsZero() || (o.Base == "" && len(host.ListImagesToBuild(p, e)) == 0) {
		return s, nil
	}

	head, err := loadUnbuilt(ctx, p)
	if err != nil {
		return nil, err
	}
	if o.Base != "" {
		s.changed, err = compareWithBase(ctx, p, head, o.Base, adapt)
		if err != nil {
			return nil, err
		}
	}

	if o.earlier != nil {
		for _, k := range s.changed {
			o.earlier[k] = true
		}
	}

	kept, err := s.Narrow(head)
	if err != nil {
		return nil, err
	}
	for _, image := range p.File.Images {
		isUsed := slices.ContainsFunc(kept.Documents, func(d render.Document) bool { return usesImage(p, d.Object, image) })
		if !isUsed {
			p.UnusedImages = append(p.UnusedImages, image.Name)
		}
	}
	return s, nil
}

// loadUnbuilt renders a project with placeholders for its images, and prints nothing.
func loadUnbuilt(ctx context.Context, original *project.Project) (*render.Bundle, error) {
	p := *original
	p.Mode = project.SkipChecks
	p.Warn = nil
	p.Trace = nil
	p.Images = map[string]string{}
	for _, image := range p.File.Images {
		p.Images[image.Input()] = p.File.Name + "/" + image.Name + placeholder
	}

	r, err := p.Load(ctx)
	if err != nil {
		return nil, err
	}
	return r.Environments[0].Bundle, nil
}

// usesImage finds a placeholder with or without a registry. It also finds one that a chart
// has split into a repository and a tag.
func usesImage(p *project.Project, o object.Object, image render.Image) bool {
	for _, separator := range []string{"/", "-"} {
		name := p.File.Name + separator + image.Name
		hasRepository := bytes.Contains(o.JSON(), []byte(name+`"`)) && bytes.Contains(o.JSON(), []byte(placeholder[1:]+`"`))
		if hasRepository || bytes.Contains(o.JSON(), []byte(name+placeholder)) {
			return true
		}
	}
	return false
}

func compareWithBase(ctx context.Context, p *project.Project, head *render.Bundle, revision string, adapt func(*project.Project)) ([]object.Key, error) {
	base, err := compare.OpenBase(ctx, p, revision)
	if err != nil {
		return nil, err
	}

	var old []render.Document
	err = base.Use(func(p *project.Project) error {
		if adapt != nil {
			adapt(p)
		}

		b, err := loadUnbuilt(ctx, p)
		if err == nil {
			old = b.Documents
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("render the base %s: %w", revision, err)
	}

	return buildGraph(head.Documents).findChanged(buildGraph(old), func(o object.Object) bool {
		return slices.ContainsFunc(base.ChangedImages, func(image render.Image) bool { return usesImage(p, o, image) })
	}), nil
}

// Narrow returns the selected part of a bundle.
func (s *Selection) Narrow(b *render.Bundle) (*render.Bundle, error) {
	if s.options.IsZero() {
		return b, nil
	}

	g := buildGraph(b.Documents)
	named, err := g.findWorkloads(s.options.Only)
	if err != nil {
		return nil, err
	}

	roots := slices.Concat(named, s.changed, slices.Collect(maps.Keys(s.options.earlier)))
	s.last, err = g.narrow(roots)
	if err != nil {
		return nil, err
	}
	return b.ReplaceDocuments(s.last.Documents), nil
}

// Print says what the last call of Narrow has kept and left out.
func (s *Selection) Print(ui *terminal.Printer) {
	if s.options.IsZero() {
		return
	}

	if base := s.options.Base; base != "" {
		printList(ui, "changed", "since "+terminal.Sanitize(base)+": "+countWorkloads(s.changed), s.changed)
	}
	printList(ui, "selected", countWorkloads(s.last.Kept), s.last.Kept)
	printList(ui, "left out", phrase.Count(s.last.Others, "other document")+" and "+countWorkloads(s.last.LeftOut), s.last.LeftOut)

	switch {
	case len(s.last.Kept) == 0:
		ui.Step("warning", "no workload is selected, so none will run")
	case len(s.last.LeftOut) > 0 && !s.last.HasDependencies:
		ui.Step("warning", "the environment declares no dependencies, so name all that the selected workloads need with --only")
	}
}

func countWorkloads(workloads []object.Key) string { return phrase.Count(len(workloads), "workload") }

func printList(ui *terminal.Printer, step, summary string, workloads []object.Key) {
	const width, indent = 100, "\n          "

	var text strings.Builder
	text.WriteString(summary)
	column := len(summary)
	separator := ":"
	for _, w := range workloads {
		name := w.Kind + "/" + w.Name
		text.WriteString(separator)
		if column+len(name) > width {
			text.WriteString(indent)
			column = 0
		} else {
			text.WriteString(" ")
		}

		text.WriteString(terminal.Sanitize(name))
		column += len(name) + 2
		separator = ","
	}
	ui.Step(step, "%s", text.String())
}
