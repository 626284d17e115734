package lint

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/chartaccess"
	"github.com/writ-dev/writ/render/frontend"
	"github.com/writ-dev/writ/render/internal/mention"
)

// CodeUndeclared is the code of an [Undeclared].
const CodeUndeclared = mention.Rule

var undeclaredDependency = lang.Rule{
	Code: mention.Rule,
	Text: "a URL or host in a workload's environment or arguments that has no Dependency, or has the name of a port",
}

// findUndeclared renders the projects that may have Dependencies. A directory without a
// project file counts as one program.
func (l *linter) findUndeclared(ctx context.Context) {
	if l.o.Evaluators == nil {
		return
	}
	for _, p := range l.projects {
		if p.Project != nil && !p.unknown && l.mentionsWrit(p) {
			l.checkDependencies(ctx, p, p.targets)
		}
	}
	if len(l.projects)+len(l.o.Exclude) == 0 && l.mentionsWrit(nil) {
		l.checkDependencies(ctx, &project{Project: &render.Project{}, dir: l.o.Name}, []render.Target{{Entry: ".", Optional: true}})
	}
}

// mentionsWrit reports whether a file of the project could use the library or Writ's
// kinds. Other projects are not evaluated.
func (l *linter) mentionsWrit(p *project) bool {
	return slices.ContainsFunc(l.names, func(name string) bool {
		data := l.files[name]
		return l.projectOf(name) == p && (bytes.Contains(data, []byte("writ.dev/")) || bytes.Contains(data, []byte("writ.libsonnet")))
	})
}

// prepareTarget returns the options to render a target without building its images.
func (l *linter) prepareTarget(p *project, t render.Target) render.Options {
	o := t.Options(l.o.FS, p.dir, l.o.Evaluators)
	o.Settings.Search = slices.Concat(o.Settings.Search, l.o.Search)
	o.Probe, o.Offers = true, map[string]string{}
	for _, image := range p.Images {
		o.Offers[image.Input()] = image.Name + ":lint"
	}
	maps.Copy(o.Offers, t.Offers)
	return o
}

func (l *linter) checkDependencies(ctx context.Context, p *project, targets []render.Target) {
	documents, failed := map[string][]render.Document{}, map[string]bool{}
	for _, t := range targets {
		if b, err := frontend.Render(ctx, l.prepareTarget(p, t)); err == nil {
			b, _ = chartaccess.Add(b) // a plan reports its error
			documents[t.Environment] = append(documents[t.Environment], b.Documents...)
		} else if failed[t.Environment] = true; l.o.Skipped != nil && ctx.Err() == nil {
			l.o.Skipped(fmt.Sprintf("%s was not checked: %s does not render; 'writ check' says why", mention.Rule, path.Join(p.dir, t.String())))
		}
	}
	for _, name := range l.names {
		if len(failed) == 0 && (l.projectOf(name) == p || l.projectOf(name) == nil && path.Dir(name) == p.dir) {
			l.rendered[name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(documents)) {
		if failed[name] {
			continue // the Dependencies may be in that program
		}
		l.addUndeclared(FindUndeclared(p.Project, name, documents[name]))
	}
}

// Undeclared is a finding of the rule UndeclaredDependency.
type Undeclared struct {
	diag.Diagnostic
	Consumer, Service object.Key
	Port              int
	// UsesLibrary means that the consumer is an app of the standard library.
	UsesLibrary bool
	// IsUnplaced means that the consumer's source names no namespace.
	IsUnplaced bool
	// External is the name or IPv4 address of a host outside the cluster. Service is then empty.
	External string
	// Target is the target of the missing Dependency, as a field of YAML.
	Target string
	// PortName is set if the consumer has it in an address, in place of Port.
	PortName string
}

// FindUndeclared applies that rule to the documents of one environment of a project.
func FindUndeclared(p *render.Project, environment string, documents []render.Document) []Undeclared {
	return describeAll(mention.FindForgotten(documents, enforces(p, environment)))
}

// ListAddresses returns all addresses among documents that lack a Dependency, even if nothing enforces Dependencies.
func ListAddresses(documents []render.Document) []Undeclared {
	return describeAll(slices.DeleteFunc(mention.FindUndeclared(documents), func(u mention.Undeclared) bool { return u.Named != nil }))
}

func describeAll(all []mention.Undeclared) (found []Undeclared) {
	for _, u := range all {
		finding := Undeclared{
			Target:     formatTarget(u),
			Diagnostic: describeUndeclared(u), Consumer: u.Workload.Object.Key(), Service: u.Service, Port: u.Port,
			UsesLibrary: u.UsesLibrary(), IsUnplaced: !namesNamespace(u.Workload), External: u.External,
		}
		if u.Named != nil {
			finding.PortName = u.Named.Name
		}
		found = append(found, finding)
	}
	return found
}

func namesNamespace(d render.Document) bool {
	return d.Origin.Value().Get("metadata", "namespace").Text != ""
}

func (l *linter) addUndeclared(found []Undeclared) {
	for _, u := range found {
		if _, isLinted := l.files[u.Pos.File]; isLinted {
			l.found = append(l.found, u.Diagnostic)
		}
	}
}

// enforces reports whether an environment's cluster refuses undeclared connections.
func enforces(p *render.Project, environment string) bool {
	i := slices.IndexFunc(p.Environments, func(e render.Environment) bool { return e.Name == environment })
	if i < 0 || p.Environments[i].Target != "kube" {
		return true
	}
	return p.Kubernetes.Override(p.Environments[i].Kubernetes).IsEnforced()
}

// FindBlocked returns an error for each address of a Service that an environment's cluster will
// refuse, unless a comment in the source ignores it. files is the module.
func FindBlocked(files fs.FS, p *render.Project, environment string, b *render.Bundle) (blocked diag.List) {
	if !enforces(p, environment) || !b.Kubernetes.IsEnforced() {
		return nil
	}

	b, _ = chartaccess.Add(b) // a plan reports its error
	for _, u := range mention.FindUndeclared(b.Documents) {
		if u.External != "" || u.Named != nil {
			continue
		}

		d := describeUndeclared(u)
		text, _ := fs.ReadFile(files, d.Pos.File) // what cannot be read has no comment
		comments, _ := ignores(d.Pos.File, string(lang.DecodeText(text)))
		if !slices.ContainsFunc(comments, func(c *ignored) bool { return c.code == d.Code && c.line == d.Pos.Line }) {
			d.Hint += "; if it never connects there, list the rule under lint.ignore in " + render.ProjectFile
			blocked = append(blocked, d)
		}
	}
	return blocked
}
