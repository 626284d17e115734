package tool

import (
	"cmp"
	"context"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	source "github.com/writ-dev/writ/lang/yaml"
)

// maxSalvaged bounds the visits of kustomizations, which may share their bases.
const maxSalvaged = 5000

// Salvage is what can be read of a kustomization that does not build.
type Salvage struct {
	// Documents are the local resources and generated objects, with their final names
	// and namespaces, but without patches or hash suffixes.
	Documents []lang.Value
	// Values are those of helmCharts.
	Values []lang.Value
	// Errors name the resources that cannot be read, and Warnings those that do not parse.
	Errors, Warnings diag.List
	// LacksObjects means that the build has objects under names that Documents lack, or
	// rewrites the references to them.
	LacksObjects bool
	// HasUnknownEdits means that MayChange does not know all patches and transformers.
	HasUnknownEdits bool
	// ReplacesImages means that the build may have other images.
	ReplacesImages bool

	edits []edit
}

// salvager reads kustomizations, and continues after errors.
type salvager struct {
	*builder
	Salvage
	stack  []string // the directories that are being read
	visits int
}

// Salvage reads the local files without running kustomize.
func (k Kustomization) Salvage(r *lang.Reader) Salvage {
	s := &salvager{builder: k.newBuilder(&workspace{reader: r, copied: map[string]bool{}})}
	s.Documents = s.readDir(k.Dir, nil)
	return s.Salvage
}

// readDir returns the objects of a kustomization. A component starts with its parent's.
func (s *salvager) readDir(dir string, documents []lang.Value) []lang.Value {
	s.visits++
	file, k := s.readKustomization(dir)
	if k.Kind == lang.Object {
		k = s.applyOverrides(dir, k)
	}
	if k.Kind != lang.Object || slices.Contains(s.stack, dir) || s.visits > maxSalvaged {
		s.LacksObjects = true
		s.HasUnknownEdits = true
		return documents
	}
	s.stack = append(s.stack, dir)
	defer func() { s.stack = s.stack[:len(s.stack)-1] }()

	for _, ref := range slices.Concat(k.Get("resources").Items, k.Get("bases").Items) {
		documents = append(documents, s.readResource(file, ref)...)
	}
	documents = append(documents, s.readGenerators(file, "ConfigMap", k.Get("configMapGenerator"))...)
	documents = append(documents, s.readGenerators(file, "Secret", k.Get("secretGenerator"))...)
	for _, ref := range k.Get("components").Items {
		documents = s.readDir(path.Join(dir, ref.Text), documents)
	}

	for _, item := range k.Get("helmCharts").Items {
		c, _ := s.readInflatedChart(file, k, item) // the build reports the error
		s.Values = append(s.Values, c.Overrides.Values...)
	}
	for _, name := range []string{"helmCharts", "helmChartInflationGenerator", "generators", "namePrefix", "nameSuffix"} {
		s.LacksObjects = s.LacksObjects || k.Get(name).Kind != lang.Null
	}

	s.recordEdits(file, k, documents)
	for i, d := range documents {
		documents[i] = renameObject(d, k)
	}
	return documents
}

func (s *salvager) readResource(file string, ref lang.Value) []lang.Value {
	if ref.Text == "" {
		return nil
	}
	name := path.Join(path.Dir(file), ref.Text)
	if remote.MatchString(ref.Text) || s.isUnavailable(name) {
		s.LacksObjects = true
		return nil
	}
	if info, err := s.reader.Stat(name); err == nil && info.IsDir() {
		return s.readDir(name, nil)
	}

	_, text, err := s.copyReference(context.Background(), file, ref.Text)
	if err != nil {
		s.LacksObjects = true
		s.Errors = append(s.Errors, diag.From(locateReference(err, file, ref, ref.Text))...)
		return nil
	}
	documents, err := source.Parse(name, text)
	if err != nil {
		s.LacksObjects = true
		s.Warnings = append(s.Warnings, diag.From(err)...)
	}

	lines := strings.Split(string(text), "\n")
	for i := range documents {
		maskBooleanWords(&documents[i], lines)
	}

	var flat sources
	flat.addResources(documents)
	return slices.DeleteFunc(flat.resources, func(d lang.Value) bool {
		isLocal := cmp.Or(d.Get("metadata", "annotations", "config.kubernetes.io/local-config").Text, "false") != "false"
		return isLocal || getName(d) == ""
	})
}

// booleanWord matches what only YAML 1.1 takes for a boolean.
var booleanWord = regexp.MustCompile(`(?i)\b(y|yes|on|n|no|off)\b`)

// maskBooleanWords makes the booleans unknown that may be written as such words, since kustomize
// reads those as strings. The same goes for keys.
func maskBooleanWords(v *lang.Value, lines []string) {
	findWord := func(pos diag.Position) string {
		if pos.Line < 1 || pos.Line > len(lines) {
			return ""
		}
		return booleanWord.FindString(lines[pos.Line-1])
	}

	if v.Kind == lang.Bool && findWord(v.Pos) != "" {
		v.Kind = lang.String
		v.Text = lang.Unknown
	}
	for i := range v.Items {
		maskBooleanWords(&v.Items[i], lines)
	}
	for i := range v.Fields {
		maskBooleanWords(&v.Fields[i].Value, lines)
	}
	for _, name := range []string{"true", "false"} {
		if inner, ok := v.Field(name); ok {
			*v = v.Without(name).With(lang.NewUnknown(name), inner)
		}
	}
}

func (s *salvager) readGenerators(file, kind string, generators lang.Value) (documents []lang.Value) {
	field := "data"
	if kind == "Secret" {
		field = "stringData"
	}

	for _, g := range generators.Items {
		var refs fileFields
		for _, ref := range slices.Concat(g.Get("files").Items, g.Get("envs").Items) {
			refs.Files = append(refs.Files, ref.Text)
		}
		for _, ref := range refs.listPaths() {
			_, _ = s.copyFile(file, path.Join(path.Dir(file), ref)) // the build reports the error
		}

		metadata := lang.Value{}.With("name", g.Get("name")).With("namespace", g.Get("namespace"))
		d := lang.Value{Pos: g.Pos}.With("apiVersion", lang.NewString("v1")).With("kind", lang.NewString(kind)).With("metadata", metadata)
		if behavior := g.Get("behavior").Text; behavior == "merge" || behavior == "replace" {
			s.edits = append(s.edits, edit{kind: kind, path: []string{field}})
		} else {
			documents = append(documents, d.With(field, s.outlineGenerated(path.Dir(file), kind, g).Get("data")))
		}
	}
	return documents
}

// renameObject applies the namespace, prefix and suffix of a kustomization.
func renameObject(d, k lang.Value) lang.Value {
	metadata := d.Get("metadata")
	name := metadata.Get("name")
	namespace := k.Get("namespace")

	switch d.Get("kind").Text {
	case "CustomResourceDefinition", "APIService":
		return d
	case "Namespace":
		name.Text = cmp.Or(namespace.Text, name.Text)
	default:
		name.Text = k.Get("namePrefix").Text + name.Text + k.Get("nameSuffix").Text
	}

	name.Kind = lang.String
	if namespace.Text != "" {
		metadata = metadata.With("namespace", namespace)
	}
	return d.With("metadata", metadata.With("name", name))
}
