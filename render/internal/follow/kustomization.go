package follow

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/unread"
)

// resolveKustomization follows a Kustomization of Flux.
func (r *resolution) resolveKustomization() {
	s, ok := r.findSource(r.spec.Get("sourceRef"), r.namespace())
	if !ok {
		return
	}
	variables := r.readVariables()
	dir, ok := r.findIn(s, r.spec.Get("path"))
	if !ok || r.isWaiting {
		return
	}
	for _, c := range r.spec.Get("components").Items {
		if strings.Contains(c.Text, "://") {
			r.fail(c, "Flux refuses the remote component "+c.Text, "list it in a kustomization file, or vendor it")
		}
	}

	fields := readPatches(r.spec)
	for from, to := range map[string]string{"targetNamespace": "namespace", "namePrefix": "namePrefix", "nameSuffix": "nameSuffix", "buildMetadata": "buildMetadata"} {
		if v := r.spec.Get(from); v.Text != "" || len(v.Items) > 0 {
			fields = fields.With(to, v)
		}
	}
	r.addKustomization(s, dir, lang.Overrides{
		Kustomizations: []lang.Value{r.withComponents(fields, r.spec, dir)}, Variables: variables,
		Metadata: pickFields(r.spec.Get("commonMetadata"), "labels", "annotations"), Decrypts: r.spec.Get("decryption").Kind == lang.Object,
	})
}

// resolveFluxInstance follows the Kustomization that the Flux Operator creates.
func (r *resolution) resolveFluxInstance() {
	sync := r.spec.Get("sync")
	s := &source{follower: r.tree.follower, name: bootstrapName, isPublished: sync.Get("kind").Text != "GitRepository"}
	if sync.Kind != lang.Object {
		return
	}
	if dir, ok := r.findIn(s, sync.Get("path")); ok {
		r.addKustomization(s, dir, lang.Overrides{Decrypts: true}) // its own patches may set that
	}
}

func (r *resolution) addKustomization(s *source, dir string, o lang.Overrides) {
	if info, err := fs.Stat(r.tree.FS, dir); err == nil && !info.IsDir() {
		r.fail(r.spec.Get("path"), "the path "+dir+" is a file", "name its directory")
		return
	}
	var err error
	if o.Files, r.excluded, err = s.listResources(dir); err != nil {
		r.fail(r.spec.Get("path"), err.Error(), "")
		return
	}
	file := findKustomizationFile(r.tree.FS, dir)
	o.IsFlux, o.Generate = true, file == "" || !s.has(file)
	if o.Generate && len(o.Files) == 0 {
		r.warnOfIdle(r.spec.Get("path"), "its source "+s.name+" has no manifest in "+dir, "check the path, and what the source ignores")
	}
	if o.Generate {
		r.warnOfUnavailable(s, dir, r.spec.Get("path"))
	}

	o.Unavailable = s.unavailable
	r.read = append(r.read, s.read...)
	r.addBuild(dir, render.Kustomize, o).source = s
}

// findKustomizationFile returns "" if a directory has none.
func findKustomizationFile(fsys fs.FS, dir string) string {
	entries, _ := lang.ReadDir(fsys, dir) // rendering reports the error
	if at := slices.IndexFunc(entries, func(e fs.DirEntry) bool { return !e.IsDir() && unread.IsKustomizationName(e.Name()) }); at >= 0 {
		return path.Join(dir, entries[at].Name())
	}
	return ""
}

// withComponents adds the components of spec, which are relative to dir.
func (r *resolution) withComponents(fields, spec lang.Value, dir string) lang.Value {
	components := slices.DeleteFunc(slices.Clone(spec.Get("components").Items), func(c lang.Value) bool {
		return isTrue(spec.Get("ignoreMissingComponents")) && !r.exists(path.Join(dir, c.Text))
	})
	if len(components) == 0 {
		return fields
	}
	return fields.With("components", newList(components...))
}

// readPatches converts the patches and images of a Kustomization or a post renderer to
// the fields of a kustomization file.
func readPatches(spec lang.Value) (fields lang.Value) {
	asText := func(v lang.Value) lang.Value {
		return lang.Value{Kind: lang.String, Text: string(v.AppendJSON(nil)), Pos: v.Pos}
	}
	var patches, images []lang.Value
	for _, p := range spec.Get("patches").Items {
		patches = append(patches, pickFields(p, "patch", "target"))
	}
	for _, p := range spec.Get("patchesStrategicMerge").Items {
		patches = append(patches, lang.Value{}.With("patch", asText(p)))
	}
	for _, p := range spec.Get("patchesJson6902").Items {
		patches = append(patches, pickFields(p, "target").With("patch", asText(p.Get("patch"))))
	}
	for _, given := range spec.Get("images").Items {
		image, keep := pickFields(given, "name", "newName", "newTag", "digest"), lang.NewString("*")
		if image.Get("newName").Text == "" {
			image = image.With("newName", keep)
		}
		if image.Get("newTag").Text+image.Get("digest").Text == "" {
			image = image.With("newTag", keep).With("digest", keep)
		}
		images = append(images, image)
	}
	if len(patches) > 0 {
		fields = fields.With("patches", newList(patches...))
	}
	if len(images) > 0 {
		fields = fields.With("images", newList(images...))
	}
	return fields
}

var variableName = regexp.MustCompile(`^[_a-zA-Z][_a-zA-Z0-9]*$`)

// readVariables returns nil if Flux would substitute nothing.
func (r *resolution) readVariables() *lang.Variables {
	postBuild := r.spec.Get("postBuild")
	v := &lang.Variables{Values: map[string]string{}}
	add := func(data lang.Value) {
		for _, f := range data.Fields {
			if !variableName.MatchString(f.Name) {
				r.fail(f.Value, "the variable name "+f.Name+" is invalid", "use letters, digits and underscores")
			}
			v.Values[f.Name] = strings.ReplaceAll(f.Value.Text, "\n", "")
		}
	}
	for _, ref := range postBuild.Get("substituteFrom").Items {
		if data, name, ok := r.findData(ref); ok && isSecret(ref) {
			add(maskSecret("", data))
		} else if ok {
			add(data)
			r.defineVariables(v, data, true)
		} else {
			v.Missing = append(v.Missing, name)
		}
	}
	add(postBuild.Get("substitute"))
	r.defineVariables(v, postBuild.Get("substitute"), false)
	if len(v.Values)+len(v.Missing) == 0 && postBuild.Get("substituteStrategy").Text != "Always" {
		return nil
	}
	return v
}
