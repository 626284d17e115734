package follow

import (
	"bytes"
	"cmp"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/gobwas/glob"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/unread"
)

// skipMarker makes Argo CD ignore the file that has it.
const skipMarker = "+argocd:skip-file-rendering"

// addDirectory builds the manifests of a directory together, and each Jsonnet file.
func (r *resolution) addDirectory(source lang.Value, dir string) {
	options := source.Get("directory")
	filters := map[string]*glob.Pattern{}
	for _, name := range []string{"include", "exclude"} {
		if pattern := options.Get(name); pattern.Text != "" {
			g, err := glob.Compile(pattern.Text)
			if filters[name] = g; err != nil {
				r.fail(pattern, "the pattern is invalid: "+err.Error(), "")
				return
			}
		}
	}
	var manifests []string
	err := fs.WalkDir(r.tree.FS, dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() && name != dir && (!isTrue(options.Get("recurse")) || d.Name() == ".git") {
			return cmp.Or(err, fs.SkipDir)
		}
		below := strings.TrimPrefix(name, dir+"/")
		isJsonnet := path.Ext(name) == ".jsonnet"
		isManifest := isJsonnet || yaml.HasExtension(name) || isTrue(options.Get("disableExtensionFilter"))
		if d.IsDir() || !isManifest {
			return nil
		}
		if filters["include"] != nil && !filters["include"].Match(below) || filters["exclude"] != nil && filters["exclude"].Match(below) {
			r.excluded = append(r.excluded, name)
			return nil
		}
		switch data, err := lang.ReadSource(r.tree.FS, name); {
		case strings.Contains(string(data), skipMarker):
			r.tree.optedOut[name] = true
			r.accounted = append(r.accounted, name)
		case isJsonnet && r.isDisabled("jsonnet"):
			r.excluded = append(r.excluded, name)
		case isJsonnet:
			r.addJsonnet(source, dir, name)
		case hasKustomizeKind(name, data):
			r.fail(options, "reads "+name+" as a manifest, which no cluster accepts", "exclude the file, or name its directory in a source without directory options")
		case err != nil || unread.IsManifest(name, data) || unread.IsMalformed(name, data):
			manifests = append(manifests, name)
		}
		return nil
	})
	if err != nil {
		r.fail(source.Get("path"), err.Error(), "")
	} else if len(manifests) > 0 {
		r.addBuild(dir, render.YAML, lang.Overrides{Files: manifests})
	} else if len(r.builds) == 0 {
		r.warnOfIdle(source.Get("path"), "no manifest in "+dir+" is selected", "for subdirectories, set directory.recurse")
	}
}

// hasKustomizeKind reports whether a file is a kustomization that states its type. Argo CD
// skips one that does not.
func hasKustomizeKind(name string, data []byte) bool {
	const group = "kustomize.config.k8s.io/"
	if !bytes.Contains(data, []byte(group)) {
		return false
	}

	documents, _ := yaml.Parse(name, data) // the build reports the error
	return slices.ContainsFunc(documents, func(d lang.Value) bool {
		return strings.HasPrefix(d.Get("apiVersion").Text, group) && d.Get("kind").Text != ""
	})
}

func (r *resolution) addJsonnet(source lang.Value, dir, file string) {
	options := source.Get("directory", "jsonnet")
	t := &r.addBuild(file, render.Jsonnet, lang.Overrides{}).target
	t.Offers = map[string]string{}
	for _, v := range slices.Concat(options.Get("extVars").Items, options.Get("tlas").Items) {
		name := v.Get("name").Text
		value := r.expandEnvironment(source, v.Get("value").Text)
		if old, ok := t.Offers[name]; ok && old != value {
			r.warn(v, "has two values for "+name+" in extVars and tlas, and is built with the last for both", "rename one")
		}
		t.Offers[name] = value
		if isTrue(v.Get("code")) {
			t.Settings.Code = append(t.Settings.Code, name)
		}
	}
	slices.Sort(t.Settings.Code)
	t.Settings.Search = []string{r.relativize(dir)}
	for _, lib := range listTexts(options.Get("libs")) {
		if inside, ok := r.mapPath(lib); ok {
			t.Settings.Search = append(t.Settings.Search, r.relativize(inside))
		} else {
			r.warn(options.Get("libs"), "is built without the library "+lib+", which is outside of the module root", "run Writ at the top of the repository")
		}
	}
}
