package follow

import (
	"bytes"
	"context"
	"path"
	"regexp"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/unread"
)

// A unit that no entry point names may be a root, switched off, or deployed through a
// generator. It is written for the same controller as the rest of the repository.

// needsValues matches helm's errors for a value that is missing.
var needsValues = regexp.MustCompile(`execution error at|nil pointer evaluating|specifications of the schema|YAML parse error on`)

func (f *follower) recordFeatures(t *tree) {
	for _, e := range t.entries {
		f.usesFlux = f.usesFlux || e.kind == kustomization || e.kind == fluxInstance
	}
	f.hasGenerators = f.hasGenerators || t.isPartial
}

// toolGroups are the API groups of files that configure a command, and have no metadata.
var toolGroups = []string{"kind.x-k8s.io/", "k3d.io/", "kubeadm.k8s.io/", "kubelet.config.k8s.io/", "apiserver.config.k8s.io/", "audit.k8s.io/", "skaffold/"}

// renderUnit renders a unit once, like an entry point's build if it needs that. The
// caller of Run reports its mistakes.
func (f *follower) renderUnit(ctx context.Context, u *unit) (err error) {
	if u.isRendered {
		return nil
	}
	u.isRendered = true
	var problems diag.List
	if u.bundle, problems, err = f.renderTarget(ctx, u.target); err != nil {
		return err
	}

	if f.isVaryingChart(u, problems) {
		u.variations = problems
		u.target.Settings.Overrides = &lang.Overrides{Pos: diag.Position{File: f.listFiles(u)[0]}}
		u.bundle, _, err = f.renderTarget(ctx, u.target)
		return err
	}

	if u.warning = f.explainMissingValues(u, problems); u.warning != nil {
		return nil
	}

	isDiscovered := f.Replace && !f.Declared[u.target.Unit]
	needsDownload := len(problems) > 0 && problems[0].Code == codeNeedsDownload
	isForeign := len(problems) > 0 && mentions(f.FS, problems[0].Pos.File, toolGroups...)
	if !f.isDeployed && !(isDiscovered && (needsDownload || isForeign)) {
		return nil
	}

	isOther := func(d diag.Diagnostic) bool { return d.Cause != diag.NoMetadata }
	if len(problems) > 0 && u.bundle != nil && len(u.bundle.Documents) == 0 && !slices.ContainsFunc(problems, isOther) {
		u.warning = &diag.Diagnostic{
			Code: unread.Code, Cause: diag.NotChecked, Pos: problems[0].Pos, Message: "seems to configure another tool, so its directory is not checked: " + problems[0].Message,
			Hint: "if that is so, ignore " + unread.Code + " under lint.ignore",
		}
		return nil
	}
	relaxed, ok := f.relaxTarget(u, problems)
	if !ok {
		return nil
	}
	b, remaining, err := f.renderTarget(ctx, relaxed)
	switch {
	case len(remaining) == 1 && remaining[0].Code == lang.CodeNotFollowed:
		u.warning = &remaining[0]
	case len(remaining) == 0 || len(problems) > 0:
		u.target, u.bundle = relaxed, b
	}
	return err
}

// explainMissingValues returns a warning in place of the error of a chart that needs values, if
// it was rendered with only its defaults and the repository has a source of other values.
func (f *follower) explainMissingValues(u *unit, problems diag.List) *diag.Diagnostic {
	name := u.target.Unit
	hasOnlyDefaults := f.Replace && !f.Declared[name] && !f.Releases[name] && len(u.target.Settings.Helm.Values) == 0
	if !hasOnlyDefaults || len(problems) != 1 || problems[0].Code != codeToolFailed || !needsValues.MatchString(problems[0].Message) {
		return nil
	}

	warning := &diag.Diagnostic{Code: lang.CodeNotFollowed, Pos: problems[0].Pos, Notes: []diag.Note{{Text: problems[0].Message}}}
	switch {
	case f.hasGenerators:
		warning.Message = "the chart is not checked: it needs values, which a generator may supply"
	case unread.HasValuesFiles(f.FS, u.entry) || unread.HasValuesFiles(f.FS, path.Dir(u.entry)):
		warning.Message = "the chart is not checked: it needs values, and nothing says which values files it is installed with"
		warning.Hint = "list them under repository.charts in " + render.ProjectFile + ", as 'writ init' proposes"
	default:
		return nil
	}
	return warning
}

// isVaryingChart reports whether a discovered chart fails only because it is not
// reproducible, which helm accepts.
func (f *follower) isVaryingChart(u *unit, problems diag.List) bool {
	if !f.Replace || f.Declared[u.target.Unit] || len(problems) == 0 || problems[0].Code != codeUnstable {
		return false
	}
	files := f.listFiles(u)
	return len(files) == 1 && (path.Base(files[0]) == "Chart.yaml" || path.Ext(files[0]) == ".tgz")
}

// relaxTarget returns a unit as a controller would build it, if that makes a difference.
func (f *follower) relaxTarget(u *unit, problems diag.List) (t render.Target, ok bool) {
	files := f.listFiles(u)
	isKustomization := len(files) == 1 && unread.IsKustomizationName(path.Base(files[0]))
	isManifests := !isKustomization && len(files) > 0 && yaml.HasExtension(files[0]) && path.Base(files[0]) != "Chart.yaml"
	hasVariables := f.usesFlux && u.bundle != nil &&
		slices.ContainsFunc(u.bundle.Documents, func(d render.Document) bool { return bytes.Contains(d.Object.JSON(), []byte("${")) })
	needsDownload := len(problems) > 0 && problems[0].Code == codeNeedsDownload
	isUnrestricted := (needsDownload || violatesRestrictions(problems)) && f.mayLiftRestrictions()
	isForFlux := f.usesFlux || (f.mentionsFlux && violatesRestrictions(problems)) // Flux lifts the restrictions
	needsController := isKustomization && (needsDownload || isUnrestricted || (isForFlux && len(problems) > 0))
	needsVariables := hasVariables && (isKustomization || isManifests)
	if !needsController && !needsVariables {
		return t, false
	}
	o := &lang.Overrides{Pos: diag.Position{File: files[0]}, IsFlux: isForFlux && !needsDownload, Decrypts: isForFlux, IsUnrestricted: isUnrestricted}
	if hasVariables {
		o.Variables = &lang.Variables{Missing: []string{"Kustomization that is known to build this"}}
	}
	t = u.target
	t.Settings.Overrides, t.Settings.Language = o, string(render.Kustomize)
	if isManifests {
		o.Files, o.Generate = files, true
		if u.entry == files[0] {
			t.Entry = path.Dir(t.Entry)
		}
	}
	return t, true
}
