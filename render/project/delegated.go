package project

import (
	"context"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/internal/unread"
	"github.com/writ-dev/writ/render/why"
)

// A discovered unit of a nested project is delegated if an entry point of a project above
// builds it. Only that build has its variables, patches and values.

// ListDelegated returns the discovered units of a [Member] that were not rendered, because
// the entry points of a member above it build them.
func (r *Result) ListDelegated() []string {
	if r == nil {
		return nil
	}
	return r.delegated
}

// shareResult makes what the entry points build known to the members below.
func (l *loader) shareResult(r *Result) {
	if l.member != nil && len(r.followed.builds) > 0 {
		l.member.results[l.Dir] = r
	}
}

func (p *Project) listResultsAbove() (results []*Result) {
	if p.member == nil {
		return nil
	}

	for _, dir := range slices.Sorted(maps.Keys(p.member.results)) {
		if dir != p.Dir && locate.Within(dir, p.Dir) {
			results = append(results, p.member.results[dir])
		}
	}
	return results
}

func (b *Build) isDeployedByController() bool { return !b.EntryPoint.IsZero() && b.Role == Deployable }

// indexDelegatedFiles returns the project's files that the entry points above it read,
// relative to the module root.
func (p *Project) indexDelegatedFiles() map[string]bool {
	files := map[string]bool{}
	for _, above := range p.listResultsAbove() {
		prefix := relativePath(above.Project.Root, p.Dir) + "/"
		for _, b := range above.builds {
			if !b.isDeployedByController() {
				continue
			}
			for _, name := range b.listReads() {
				if below, ok := strings.CutPrefix(name, prefix); ok {
					files[path.Join(p.subdir, below)] = true
				}
			}
		}
	}
	return files
}

// dropDelegated returns the targets that are not delegated, and records the others in r.
func (l *loader) dropDelegated(r *Result, targets []render.Target) (kept []render.Target) {
	files := l.indexDelegatedFiles()
	if len(files) == 0 || l.discovery == nil {
		return targets
	}
	r.followed.accounted = slices.AppendSeq(r.followed.accounted, maps.Keys(files))

	for _, t := range targets {
		own := l.listMainFiles(t)
		isCovered := len(own) > 0 && !slices.ContainsFunc(own, func(name string) bool { return !files[name] })
		if isCovered && !l.discovery.declared[t.Unit] {
			r.delegated = append(r.delegated, t.Unit)
		} else {
			kept = append(kept, t)
		}
	}
	return kept
}

// listMainFiles returns the files that any build of a chart, a kustomization or plain
// manifests reads.
func (l *loader) listMainFiles(t render.Target) []string {
	entry := path.Join(l.subdir, t.Entry)
	language := l.detectTarget(t)
	if language == render.YAML {
		outline, _ := yaml.Outline(lang.Program{FS: l.root.FS(), Entry: entry}) // rendering reports the error
		return outline.Files
	}

	for _, p := range unread.ListTools(l.root.FS(), entry) {
		if p.Language == language {
			return []string{p.File}
		}
	}
	return nil
}

// checkDelegated enforces a member's policies on what the members above build from its files.
func (p *Project) checkDelegated(ctx context.Context, report *check.Report) error {
	if len(p.File.Policies) == 0 {
		return nil
	}

	modules := policyModules{}
	defer modules.close()
	for _, above := range p.listResultsAbove() {
		sets := p.selectOwnDocuments(above)
		if len(sets) == 0 {
			continue
		}

		// The positions of policies and documents must be relative to the same root.
		host := *p
		host.Root = above.Project.Root
		host.Policies = nil
		policies, err := host.loadPolicies(modules)
		if err != nil {
			return host.Locate(err)
		}

		subject := check.Subject{Target: check.Kubernetes, Policies: policies, Definitions: above.listDefinitions()}
		for _, e := range sets {
			subject.Environment = e.Spec.Name
			found, err := check.Run(ctx, e.DropUnknown().Bundle, subject)
			if err != nil {
				return host.Locate(err)
			}

			isUnknown := newUnknownFilter(e)
			found.Documents = nil // the member above has validated and counted them
			found.Findings = slices.DeleteFunc(found.Findings, func(f check.Finding) bool {
				return !strings.HasPrefix(f.Code, check.PolicyPrefix) || isUnknown(f.Diagnostic)
			})
			found.Relocate(locate.From(host.Root))
			report.Add(found)
		}
	}
	return nil
}

// selectOwnDocuments returns, for each cluster of a member above, the documents whose
// source, program or HelmRelease is in this member.
func (p *Project) selectOwnDocuments(above *Result) (sets []Environment) {
	isOwn := func(name string) bool {
		below := relativePath(p.Dir, filepath.Join(above.Project.Root, name))
		return filepath.IsLocal(below) && !slices.ContainsFunc(p.member.nested, func(dir string) bool { return lang.IsWithin(dir, below) })
	}

	var clusters []Part
	programs := map[Part][]why.Rendering{}
	for _, b := range above.builds {
		if !b.isDeployedByController() || b.Bundle == nil {
			continue
		}

		isOwnRelease := b.Language == render.Helm && isOwn(b.attempt.EntryPoint.Origin.Pos.File)
		documents := slices.Clone(b.Bundle.Documents)
		if !isOwnRelease && !isOwn(path.Join(above.Project.subdir, b.Target.Entry)) {
			documents = slices.DeleteFunc(documents, func(d render.Document) bool { return !isOwn(d.Origin.Pos.File) })
		}
		if len(documents) == 0 {
			continue
		}

		cluster := Part{b.Target.Environment, b.Target.Unit}
		if programs[cluster] == nil {
			clusters = append(clusters, cluster)
		}
		programs[cluster] = append(programs[cluster], why.Rendering{Target: b.Target, Bundle: b.Bundle.WithDocuments(documents)})
	}

	for _, cluster := range clusters {
		e, _ := above.mergePrograms(cluster.Environment, programs[cluster]) // loading has reported the conflicts
		sets = append(sets, e)
	}
	return sets
}
