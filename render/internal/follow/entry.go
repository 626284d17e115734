package follow

import (
	"cmp"
	"encoding/base64"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/sops"
)

const (
	kustomizeGroup = "kustomize.toolkit.fluxcd.io"
	helmGroup      = "helm.toolkit.fluxcd.io"
	sourceGroup    = "source.toolkit.fluxcd.io"
	operatorGroup  = "fluxcd.controlplane.io"
	argoGroup      = "argoproj.io"
)

// kind is that of an entry point, or of a source.
type kind struct{ group, name string }

var (
	kustomization  = kind{kustomizeGroup, "Kustomization"}
	helmRelease    = kind{helmGroup, "HelmRelease"}
	fluxInstance   = kind{operatorGroup, "FluxInstance"}
	resourceSet    = kind{operatorGroup, "ResourceSet"}
	application    = kind{argoGroup, "Application"}
	applicationSet = kind{argoGroup, "ApplicationSet"}
)

// entry is an entry point.
type entry struct {
	kind   kind
	doc    render.Document
	spec   lang.Value
	parent *entry // whose build has it; nil in the root
	// home is the cluster that has the entry point, and cluster the one that it deploys
	// to. The root's own is "".
	home, cluster string
}

type entryKey struct {
	home string
	key  object.Key
}

// newEntry returns nil if the document is no entry point.
func newEntry(d render.Document, parent *entry) *entry {
	e := &entry{kind: kind{d.Object.Group(), d.Object.Kind()}, doc: d, parent: parent}
	switch e.kind {
	case kustomization, helmRelease, fluxInstance, resourceSet, application, applicationSet:
	default:
		return nil
	}
	e.spec = d.Origin.Value().Get("spec")
	if parent != nil {
		e.home = parent.cluster
	}
	remote := cmp.Or(e.spec.Get("kubeConfig", "secretRef", "name").Text, e.spec.Get("kubeConfig", "configMapRef", "name").Text)
	if remote != "" {
		remote = e.namespace() + "/" + remote
	}
	e.cluster = cmp.Or(remote, nameDestination(e.spec.Get("destination")), e.home)
	return e
}

func (e *entry) key() entryKey { return entryKey{e.home, e.doc.Object.Key()} }

func (e *entry) namespace() string { return cmp.Or(e.doc.Object.Namespace(), "default") }

func (e *entry) String() string { return e.doc.Object.Key().String() }

func (e *entry) describe(code string, pos diag.Position, message, hint string) diag.Diagnostic {
	return diag.Diagnostic{Code: code, Pos: cmp.Or(pos, e.doc.Origin.Pos), Object: e.String(), Message: message, Hint: hint}
}

// resolution is what an entry point asks for, given the objects that are known so far.
type resolution struct {
	tree *tree
	*entry
	// force goes on without the objects that are missing. Otherwise one sets isWaiting,
	// and the rest of the resolution is void.
	force, isWaiting bool
	missed           []object.Key
	// references are the objects that it needs.
	references []reference
	// unrendered are the objects with values for a chart that is not rendered.
	unrendered []reference

	builds []*build
	// hasSkipped means that something was not followed.
	hasSkipped bool
	// paths are the directories of the module that it names, and skipped those of them
	// that cannot be built.
	paths, skipped []string
	// excluded are the manifests in them that a filter leaves out.
	excluded []string
	findings
}

func (t *tree) resolve(e *entry, force bool) *resolution {
	r := &resolution{tree: t, entry: e, force: force}
	switch e.kind {
	case kustomization:
		r.resolveKustomization()
	case helmRelease:
		r.resolveHelmRelease()
	case fluxInstance:
		r.resolveFluxInstance()
	case application:
		r.resolveApplication()
	case applicationSet:
		r.resolveApplicationSet()
	case resourceSet:
		r.isPartial = true
		r.skip(e.spec, "its templates are not evaluated, so its resources are not built", "")
	}
	r.reportFields(e.kind, e.spec)
	r.warnings = slices.DeleteFunc(r.warnings, func(w diag.Diagnostic) bool {
		return w.Pos != e.doc.Origin.Pos && slices.ContainsFunc(r.errors, func(d diag.Diagnostic) bool { return d.Pos == w.Pos })
	})
	return r
}

// fail reports a mistake at a value of the entry point.
func (r *resolution) fail(at lang.Value, message, hint string) {
	r.errors = append(r.errors, r.describe(Code, at.Pos, message, hint))
}

// skip names something that cannot be followed.
func (r *resolution) skip(at lang.Value, message, hint string) {
	r.hasSkipped = true
	r.warn(at, "is not followed: "+message, hint)
}

// warn names something in which a build may differ from the controller's.
func (r *resolution) warn(at lang.Value, message, hint string) {
	r.warnings = append(r.warnings, r.describe(lang.CodeNotFollowed, at.Pos, message, hint))
}

// warnOfIdle reports an entry point that selects nothing. Unlike the other warnings about what is
// not followed, that is likely a mistake.
func (r *resolution) warnOfIdle(at lang.Value, reason, hint string) {
	warning := r.describe(lang.CodeNotFollowed, at.Pos, "deploys nothing: "+reason, hint)
	warning.Cause = diag.DeploysNothing
	r.warnings = append(r.warnings, warning)
}

// lookUp returns an object of the tree, or records that it is missing.
func (r *resolution) lookUp(key object.Key) (render.Document, bool) {
	d, ok := r.tree.objects[key]
	if !ok {
		d, ok = r.tree.root.fallback[key]
	}
	if !ok {
		r.missed = append(r.missed, key)
	}
	return d, ok
}

// find looks up the object of the tree that ref names, and waits for it.
func (r *resolution) find(key object.Key, ref lang.Value) (render.Document, bool) {
	r.references = append(r.references, reference{key, ref})
	d, ok := r.lookUp(key)
	if !ok {
		r.isWaiting = !r.force
		r.failIfMisnamed(key, ref)
	}
	return d, ok
}

// findData returns the decoded data of the ConfigMap or Secret that ref names. An
// encrypted value is unknown.
func (r *resolution) findData(ref lang.Value) (data lang.Value, name string, ok bool) {
	key := object.Key{Kind: ref.Get("kind").Text, Namespace: r.namespace(), Name: ref.Get("name").Text}
	d, ok := r.find(key, ref)
	return decodeData(d.Origin.Value(), key.Kind), key.String(), ok
}

func decodeData(document lang.Value, kind string) (data lang.Value) {
	for _, field := range []string{"data", "stringData"} {
		for _, f := range document.Get(field).Fields {
			v := f.Value
			if decoded, err := base64.StdEncoding.DecodeString(v.Text); err == nil && kind == "Secret" && field == "data" {
				v.Text = string(decoded)
			}
			if sops.Contains(v.Text) || sops.IsFile(v.Text) || kind == "Secret" && strings.HasPrefix(v.Text, lang.Unknown) {
				v.Text = lang.NewUnknown(f.Name)
			}
			v.Kind = lang.String
			data = data.With(f.Name, v)
		}
	}
	return data
}

// maxPlainNumber is the length of the numbers that are too short to be secrets, such as ports.
const maxPlainNumber = 5

// maskSecret replaces the texts and long numbers of a Secret's value by unknown ones, so
// that no finding or diff can show them in another object.
func maskSecret(name string, v lang.Value) lang.Value {
	masked := lang.Value{Kind: v.Kind, Text: v.Text, Pos: v.Pos}
	for _, item := range v.Items {
		masked.Items = append(masked.Items, maskSecret(name, item))
	}
	for _, f := range v.Fields {
		masked.Fields = append(masked.Fields, lang.Field{Name: f.Name, Pos: f.Pos, Value: maskSecret(f.Name, f.Value)})
	}
	if v.Kind == lang.String && v.Text != "" && v.Text != "true" && v.Text != "false" || v.Kind == lang.Number && len(v.Text) > maxPlainNumber {
		masked.Kind, masked.Text = lang.String, lang.NewUnknown(name)
	}
	return masked
}

func isSecret(ref lang.Value) bool { return ref.Get("kind").Text == "Secret" }

// addBuild adds a program of the module.
func (r *resolution) addBuild(entry string, language render.Language, o lang.Overrides) *build {
	o.Pos = r.doc.Origin.Pos
	b := &build{entry: r.entry, target: render.Target{Entry: r.relativize(entry), Optional: true}}
	b.target.Settings = lang.Settings{Language: string(language), Overrides: &o, ReferenceJsonnet: r.tree.root.target.Settings.ReferenceJsonnet}
	b.target.Settings.Helm.KubeVersion = r.tree.root.target.Settings.Helm.KubeVersion
	r.builds = append(r.builds, b)
	return b
}

// relativize makes a path of the module relative to the project.
func (r *resolution) relativize(name string) string {
	below, _ := filepath.Rel(r.tree.Dir, name) // both are relative
	return filepath.ToSlash(below)
}

func (r *resolution) exists(name string) bool {
	_, err := fs.Stat(r.tree.FS, path.Clean(name))
	return err == nil
}

func isTrue(v lang.Value) bool { return v.Kind == lang.Bool && v.Text == "true" }

func newList(items ...lang.Value) lang.Value { return lang.Value{Kind: lang.List, Items: items} }

func listTexts(list lang.Value) (texts []string) {
	for _, item := range list.Items {
		texts = append(texts, item.Text)
	}
	return texts
}

// pickFields returns an object with some fields of another.
func pickFields(from lang.Value, names ...string) (v lang.Value) {
	for _, name := range names {
		if value := from.Get(name); value.Kind != lang.Null {
			v = v.With(name, value)
		}
	}
	return v
}
