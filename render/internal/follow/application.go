package follow

import (
	"cmp"
	"os"
	"path"
	"regexp"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
)

// nameDestination returns "" for the cluster in which Argo CD runs.
func nameDestination(destination lang.Value) string {
	name := strings.TrimPrefix(cmp.Or(destination.Get("name").Text, destination.Get("server").Text), "https://")
	if name == "in-cluster" || strings.HasPrefix(name, "kubernetes.default.svc") {
		return ""
	}
	return name
}

// listSources returns the sources of an Application's spec.
func listSources(spec lang.Value) []lang.Value {
	if sources := spec.Get("sources").Items; len(sources) > 0 {
		return sources
	}
	if source := spec.Get("source"); source.Kind == lang.Object {
		return []lang.Value{source}
	}
	return nil
}

var pinnedRevision = regexp.MustCompile(`^([0-9a-f]{7,64}|refs/tags/.*|[~^<>= ]*v?\d+\..*|\*)$`)

func readRevision(source lang.Value) revision {
	name := source.Get("targetRevision").Text
	if pinnedRevision.MatchString(name) {
		return revision{url: source.Get("repoURL").Text, pin: name}
	}
	return revision{url: source.Get("repoURL").Text, branch: nameBranch(name)}
}

// resolveApplication follows an Application of Argo CD.
func (r *resolution) resolveApplication() {
	sources := listSources(r.spec)
	if len(sources) == 0 {
		r.skip(r.spec, "it has neither source nor sources", "")
	}
	for _, source := range sources {
		url := source.Get("repoURL")
		name := source.Get("chart")
		request := lockfile.Request{Repository: url.Text, Name: name.Text, Constraint: source.Get("targetRevision").Text}
		isOCI := strings.HasPrefix(url.Text, "oci://")
		switch {
		case url.Text == "":
			r.skip(source, "its source has no repoURL", "")
		case name.Text != "" && !isOCI:
			if !strings.Contains(url.Text, "://") {
				request.Repository = "oci://" + url.Text
			}
			r.addApplicationChart(source, "", request)
		case isOCI && (name.Text != "" || source.Get("helm").Kind == lang.Object):
			if name.Text == "" || path.Base(url.Text) == name.Text {
				request.Repository, request.Name = path.Split(strings.TrimRight(url.Text, "/"))
			}
			r.addApplicationChart(source, "", request)
		case isOCI:
			r.skip(url, "its source is the artifact "+url.Text, "")
		case source.Get("ref").Text == "" || source.Get("path").Text != "": // otherwise it only offers values
			r.addApplicationPath(source)
		}
	}
	for _, b := range r.builds {
		b.target.Namespace = cmp.Or(r.spec.Get("destination", "namespace").Text, b.target.Namespace)
	}
}

// addApplicationPath builds a directory with the tool that Argo CD would choose.
func (r *resolution) addApplicationPath(source lang.Value) {
	dir, ok := r.findPath(readRevision(source), source.Get("path").Text, source.Get("path"))
	if !ok {
		return
	}
	source = r.applySourceFiles(source, dir)
	has := func(tool string) bool { return len(source.Get(tool).Fields) > 0 }
	switch {
	case source.Get("plugin").Kind == lang.Object:
		message := "a plugin renders it"
		if dir != "." {
			message, r.skipped = message+", so the files in "+dir+" are not checked", append(r.skipped, dir)
		}
		r.skip(source.Get("plugin"), message, "")
	case has("helm") || !has("kustomize") && !has("directory") && r.exists(path.Join(dir, "Chart.yaml")):
		r.addApplicationChart(source, dir, lockfile.Request{})
	case findKustomizationFile(r.tree.FS, dir) != "" && !has("directory"):
		r.addBuild(dir, render.Kustomize, lang.Overrides{Kustomizations: []lang.Value{r.readKustomizeOptions(source, dir)}})
	case has("kustomize"):
		r.fail(source.Get("kustomize"), dir+" has no kustomization.yaml", "add one, or remove the kustomize options")
	default:
		r.addDirectory(source, dir)
	}
}

// applySourceFiles merges the .argocd-source files of a directory into a source.
func (r *resolution) applySourceFiles(source lang.Value, dir string) lang.Value {
	for _, name := range []string{".argocd-source.yaml", ".argocd-source-" + r.doc.Object.Name() + ".yaml"} {
		name = path.Join(dir, name)
		if data, err := lang.ReadSource(r.tree.FS, name); err == nil {
			documents, err := yaml.Parse(name, data)
			r.errors = append(r.errors, diag.From(err)...)
			for _, d := range documents {
				source = applyMergePatch(source, pickFields(d, "helm", "kustomize", "directory", "plugin"))
			}
		}
	}
	return source
}

// applyMergePatch is a JSON merge patch that keeps positions.
func applyMergePatch(v, patch lang.Value) lang.Value {
	for _, f := range patch.Fields {
		if f.Value.Kind == lang.Object {
			f.Value = applyMergePatch(v.Get(f.Name), f.Value)
		}
		v = v.With(f.Name, f.Value)
	}
	return v
}

// expandEnvironment replaces the variables of Argo CD's build environment.
func (r *resolution) expandEnvironment(source lang.Value, text string) string {
	known := map[string]string{
		"$": "$", "ARGOCD_APP_NAME": r.doc.Object.Name(), "ARGOCD_APP_NAMESPACE": r.spec.Get("destination", "namespace").Text,
		"ARGOCD_APP_PROJECT_NAME": r.spec.Get("project").Text, "ARGOCD_APP_SOURCE_PATH": source.Get("path").Text,
		"ARGOCD_APP_SOURCE_REPO_URL": source.Get("repoURL").Text, "ARGOCD_APP_SOURCE_TARGET_REVISION": source.Get("targetRevision").Text,
	}
	return os.Expand(text, func(name string) string {
		if strings.HasPrefix(name, "ARGOCD_APP_REVISION") || strings.HasPrefix(name, "KUBE_") {
			return lang.NewUnknown(strings.TrimPrefix(name, "ARGOCD_APP_"))
		}
		return known[name]
	})
}
