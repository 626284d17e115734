package follow

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
)

// The ConfigMaps that configure Argo CD.
const (
	settingsName   = "argocd-cm"
	parametersName = "argocd-cmd-params-cm"
)

const (
	buildOptionsKey = "kustomize.buildOptions"
	noRestrictions  = "LoadRestrictionsNone"
)

// knownBuildFlags are followed, or change no object. A plugin is reported where it is used.
var knownBuildFlags = []string{
	"--enable-helm", "--load-restrictor", "--load_restrictor", "--reorder", "--helm-debug", "--stack-trace",
	"--enable-alpha-plugins", "--enable_alpha_plugins", "--enable-exec", "--network",
}

// listControlNamespaces returns where Argo CD may be installed. An object that names no
// namespace is indexed under default.
func (e *entry) listControlNamespaces() []string {
	return []string{e.namespace(), "argocd", "default"}
}

// findSettings returns the data of one of Argo CD's ConfigMaps. It does not wait for it:
// if it turns up later, the tree is built again.
func (r *resolution) findSettings(name string) (lang.Value, bool) {
	for _, namespace := range r.listControlNamespaces() {
		if d, ok := r.lookUp(object.Key{Kind: "ConfigMap", Namespace: namespace, Name: name}); ok {
			return d.Origin.Value().Get("data"), true
		}
	}
	return lang.Value{}, false
}

// isDisabled reports whether argocd-cm turns off helm, kustomize or jsonnet.
func (r *resolution) isDisabled(tool string) bool {
	data, _ := r.findSettings(settingsName)
	value := data.Get(tool + ".enable").Text
	return value != "" && value != "true"
}

// applyBuildOptions applies the flags that argocd-cm has for kustomize. file is the
// content of the kustomization.
func (r *resolution) applyBuildOptions(b *build, file lang.Value) {
	data, ok := r.findSettings(settingsName)
	if !ok {
		b.isUnrestricted = r.tree.mayLiftRestrictions
		return
	}

	options := data.Get(buildOptionsKey)
	b.isUnrestricted = func() bool { return strings.Contains(options.Text, noRestrictions) }
	for word := range strings.FieldsSeq(options.Text) {
		flag, _, _ := strings.Cut(word, "=")
		if strings.HasPrefix(flag, "-") && !slices.Contains(knownBuildFlags, flag) {
			r.warnings = append(r.warnings, diag.Diagnostic{Code: lang.CodeNotFollowed, Pos: options.Pos, Message: "kustomizations are built without the option " + flag})
		}
	}

	if charts := file.Get("helmCharts"); len(charts.Items) > 0 && !strings.Contains(options.Text, "--enable-helm") {
		r.warn(charts, "has helmCharts, which "+settingsName+" does not enable", "unless a plugin renders them, add --enable-helm to "+buildOptionsKey)
	}
}

var liftsRestrictions = regexp.MustCompile(`(?m)^[^#\n]*kustomize\.?[bB]uildOptions.*\n?[^#\n]*` + noRestrictions)

// searchBuildOptions reports whether any YAML file lifts kustomize's load restrictions.
// argocd-cm often cannot be built, since it is a patch of a remote base or in chart values.
func (f *follower) searchBuildOptions() (found bool) {
	_ = walkFiles(f.FS, ".", func(name string) { // after an error, the restrictions stay
		if !found && yaml.HasExtension(name) && mentions(f.FS, name, noRestrictions) {
			data, _ := lang.ReadSource(f.FS, name)
			found = liftsRestrictions.Match(data)
		}
	})
	return found
}

// violatesRestrictions reports whether kustomize refused a file above its directory. If a
// remote resource was left out, kustomize's message is in a note.
func violatesRestrictions(problems diag.List) bool {
	const refusal = "is not in or below"
	if len(problems) != 1 {
		return false
	}

	isRefusal := func(note diag.Note) bool { return strings.Contains(note.Text, refusal) }
	return strings.Contains(problems[0].Message, refusal) || slices.ContainsFunc(problems[0].Notes, isRefusal)
}

// renderBuild lifts the load restrictions only for a build that fails on them. The other
// builds are then the same before and after argocd-cm is found, and are rendered once.
func (t *tree) renderBuild(ctx context.Context, b *build) (err error) {
	b.bundle, b.problems, err = t.renderTarget(ctx, b.target)
	if err != nil || b.isUnrestricted == nil || !violatesRestrictions(b.problems) {
		return err
	}
	if !b.isUnrestricted() {
		b.problems[0].Hint = "move the file, or add '--load-restrictor " + noRestrictions + "' to " + buildOptionsKey + " in " + settingsName
		return nil
	}

	b.target.Settings.Overrides.IsUnrestricted = true
	b.bundle, b.problems, err = t.renderTarget(ctx, b.target)
	return err
}
