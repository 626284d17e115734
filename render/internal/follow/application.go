package follow

import (
	"cmp"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/appset"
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
	if source := spec.Get("sourceHydrator", "drySource"); source.Kind == lang.Object {
		return []lang.Value{source}
	}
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
	return parseRevision(source.Get("repoURL").Text, source.Get("targetRevision").Text)
}

func parseRevision(url, name string) revision {
	if pinnedRevision.MatchString(name) {
		return revision{url: url, pin: name}
	}
	return revision{url: url, branch: nameBranch(name)}
}

// resolveApplication follows an Application of Argo CD.
func (r *resolution) resolveApplication() {
	sources := listSources(r.spec)
	if len(sources) == 0 {
		r.skip(r.spec, "it has neither source nor sources", "")
	}

	for i, source := range sources {
		first := len(r.builds)
		r.addApplicationSource(source)
		if len(r.builds) == first {
			r.checkSourceValues(source)
		}
		for _, b := range r.builds[first:] {
			b.sourceIndex = i
			b.target.Namespace = cmp.Or(r.spec.Get("destination", "namespace").Text, b.target.Namespace)
		}
	}
}

func (r *resolution) addApplicationSource(source lang.Value) {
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
		r.addRemoteChart(source, request)
	case isOCI && (name.Text != "" || source.Get("helm").Kind == lang.Object):
		if name.Text == "" || path.Base(url.Text) == name.Text {
			request.Repository, request.Name = path.Split(strings.TrimRight(url.Text, "/"))
		}
		r.addRemoteChart(source, request)
	case isOCI:
		r.skip(url, "its source is the artifact "+url.Text, "")
	case source.Get("ref").Text == "" || source.Get("path").Text != "": // otherwise it only offers values
		r.addApplicationPath(source)
	}
}

func (r *resolution) addRemoteChart(source lang.Value, request lockfile.Request) {
	switch tool, ok := r.findExplicitTool(dropDefaultOptions(source)); {
	case !ok:
	case tool == "" || tool == toolHelm:
		r.addApplicationChart(source, "", request)
	default:
		r.skip(source.Get(tool), "its chart has "+tool+" options, so Argo CD does not render it with helm", "")
	}
}

// addApplicationPath builds a directory with the tool that Argo CD would choose.
func (r *resolution) addApplicationPath(source lang.Value) {
	dir, ok := r.findApplicationDir(source)
	if !ok {
		return
	}
	source = r.applySourceFiles(dropDefaultOptions(source), dir)
	tool, ok := r.selectTool(source, dir)
	if !ok {
		return
	}

	r.addToolBuild(source, dir, tool)
}

func (r *resolution) addToolBuild(source lang.Value, dir, tool string) {
	switch tool {
	case toolPlugin:
		r.addPluginPath(source, dir)
	case toolHelm:
		r.addApplicationChart(source, dir, lockfile.Request{})
	case toolKustomize:
		r.addApplicationKustomization(source, dir)
	default:
		r.addDirectory(source, dir)
	}
}

// findApplicationDir is findPath with Argo CD's rules, which are stricter than Flux's.
func (r *resolution) findApplicationDir(source lang.Value) (string, bool) {
	name := source.Get("path")
	if path.IsAbs(name.Text) || leavesRepository(name.Text) {
		r.fail(name, "the path "+name.Text+" is absolute or leaves the repository, which Argo CD refuses", "write "+cleanPath(name.Text))
		return "", false
	}
	dir, ok := r.findPath(readRevision(source), name.Text, name)
	if !ok {
		return "", false
	}

	if info, err := fs.Stat(r.tree.FS, dir); err == nil && !info.IsDir() {
		r.fail(name, "the path "+name.Text+" is a file", "name its directory, and the file in directory.include")
		return "", false
	}
	return dir, true
}

func leavesRepository(name string) bool { return lang.IsWithin("..", path.Clean(name)) }

// applySourceFiles merges the .argocd-source files of a directory into a source.
func (r *resolution) applySourceFiles(source lang.Value, dir string) lang.Value {
	for _, name := range []string{".argocd-source.yaml", ".argocd-source-" + r.doc.Object.Name() + ".yaml"} {
		name = path.Join(dir, name)
		if !r.exists(name) {
			continue
		}
		data, err := lang.ReadSource(r.tree.FS, name)
		if err != nil {
			r.errors = append(r.errors, lang.Failure(source.Pos, name, err)...)
			continue
		}

		documents, warnings, err := yaml.ParseValues(name, data)
		r.errors = append(r.errors, diag.From(err)...)
		r.warnings = append(r.warnings, warnings...)
		r.read = append(r.read, name)
		if len(documents) == 0 {
			continue
		}

		if patch := pickFields(documents[0], sourceTools...); patch.Kind == lang.Object {
			sourceFields.report(r, "", patch)
			source = appset.ApplyMergePatch(source, patch)
		}
	}
	return source
}

// dropOverridden removes the objects that a later source of the Application has too.
func (r *resolution) dropOverridden() {
	if len(r.builds) < 2 {
		return
	}

	built := slices.DeleteFunc(slices.Clone(r.builds), func(b *build) bool { return b.bundle == nil })
	lastSource := map[object.Key]int{}
	for _, b := range built {
		for _, d := range b.bundle.Documents {
			if d.Origin.Value().Get("metadata", "generateName").Text == "" {
				lastSource[d.Object.Key()] = b.sourceIndex
			}
		}
	}

	for _, b := range built {
		isOverridden := func(d render.Document) bool { return lastSource[d.Object.Key()] > b.sourceIndex }
		b.bundle = b.bundle.WithDocuments(slices.DeleteFunc(slices.Clone(b.bundle.Documents), isOverridden))
	}
}

// expandEnvironment replaces the variables of Argo CD's build environment.
func (r *resolution) expandEnvironment(source lang.Value, text string) string {
	known := map[string]string{
		"$": "$", "ARGOCD_APP_NAME": r.doc.Object.Name(), "ARGOCD_APP_NAMESPACE": r.spec.Get("destination", "namespace").Text,
		"ARGOCD_APP_PROJECT_NAME": r.spec.Get("project").Text, "ARGOCD_APP_SOURCE_PATH": source.Get("path").Text,
		"ARGOCD_APP_SOURCE_REPO_URL": source.Get("repoURL").Text, "ARGOCD_APP_SOURCE_TARGET_REVISION": source.Get("targetRevision").Text,
	}
	return os.Expand(text, func(name string) string {
		if strings.HasPrefix(name, "ARGOCD_APP_REVISION") {
			return lang.NewUnknown(strings.TrimPrefix(name, "ARGOCD_APP_"))
		}
		return known[name]
	})
}
