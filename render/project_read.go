package render

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	source "github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render/internal/patch"
	"github.com/writ-dev/writ/render/internal/tagged"
)

const codeProject = "PROJECT"

var projectDefinition = tagged.Definition{
	File: ProjectFile, Code: codeProject, Formats: projectFormats,
	Conversions: []tagged.Conversion{
		tagged.Convert(checkUnit), tagged.Convert(checkPatch), tagged.Convert(checkCaller), tagged.Convert(checkForeignService),
		tagged.Convert(checkReleases), tagged.Convert(convertEnvironment), tagged.Convert(convertProvider),
		tagged.Convert(convertImage), tagged.Convert(convertPrometheus), tagged.Convert(convertRepository),
	},
}

// BuildProjectSchema returns the JSON Schema of a project file.
func BuildProjectSchema() map[string]any {
	return projectDefinition.BuildSchema(reflect.TypeFor[projectEntry]())
}

// ListProjectFields returns the reference of a project file.
func ListProjectFields() []tagged.Row {
	return projectDefinition.ListRows(reflect.TypeFor[projectEntry]())
}

// readDocument fills a tagged struct from the only YAML document of a file, if it has one.
func readDocument(d tagged.Definition, data []byte, into any) diag.List {
	if len(data) > maxProject {
		return diag.Errorf(diag.Position{File: d.File}, d.Code, "is larger than %d bytes", maxProject)
	}

	var documents [2]yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	for i := range documents {
		if err := decoder.Decode(&documents[i]); err != nil && !errors.Is(err, io.EOF) {
			problem := source.SyntaxError(d.File, data, err)
			problem.Code = d.Code
			return diag.List{problem}
		}
	}

	if second := documents[1]; !second.IsZero() {
		return diag.Errorf(diag.Position{File: d.File, Line: second.Line, Column: second.Column}, d.Code, "must contain exactly one document")
	}
	if documents[0].IsZero() {
		return nil
	}
	return d.Read(documents[0].Content[0], into)
}

// ParseProject reads the text of a project file. Name is empty when the text
// gives none.
func ParseProject(data []byte) (*Project, error) {
	var f projectEntry
	if err := readDocument(projectDefinition, data, &f).Err(); err != nil {
		return nil, err
	}

	p := &Project{
		Name: f.Name, Entry: cmp.Or(f.Entry, "."), Namespace: f.Namespace, Environments: f.Environments, Images: f.Images,
		Registry: f.Shared.Registry, Platform: f.Shared.Platform, Protection: f.Shared.Protection, Kubernetes: f.Shared.Kubernetes, Copies: f.Shared.Copies,
		Schemas: f.Schemas, Repository: f.Repository, Ignores: f.Lint.Ignore,
		Modules: f.Modules, Search: f.Search, ReferenceJsonnet: f.Jsonnet, WholeCUE: f.CUE, Limits: f.Limits,
	}
	p.Inputs, p.InputPos, p.Code = f.Inputs.split()
	if err := completeProject(p, f, data).Err(); err != nil {
		return nil, err
	}

	_, namesEntry := f.Positions["entry"]
	hasPrograms := len(p.Units)+len(p.Environments)+len(p.Images) > 0 || p.Entry != "."
	p.DescribesRelease = hasPrograms || (p.Repository == nil && (p.Name != "" || p.Namespace != "" || namesEntry))
	if len(p.Units) == 0 {
		p.SetEntry(p.Entry)
	}
	return p, nil
}

// projectBuilder adds what depends on several parts of a project file.
type projectBuilder struct {
	*Project
	problems diag.List
	// data is the text of the file, and parseManifest parses it as a patch file would be.
	data          []byte
	parseManifest func() ([]lang.Value, error)
}

func completeProject(p *Project, f projectEntry, data []byte) diag.List {
	b := &projectBuilder{Project: p, data: data}
	b.parseManifest = sync.OnceValues(func() ([]lang.Value, error) { return source.Parse(ProjectFile, data) })

	if len(f.Policies) > 0 {
		p.PolicyPos = map[string]diag.Position{}
	}
	for _, policy := range f.Policies {
		p.Policies = append(p.Policies, policy.Path)
		p.PolicyPos[policy.Path] = policy.Pos
	}

	for _, u := range f.Units {
		p.Units = append(p.Units, b.buildUnit(u))
	}
	if len(p.Units) > 0 && p.Entry != "." {
		b.fail(p.Units[0].Pos, ".units", "cannot be combined with a top-level entry", "move the entry to a unit of its own")
	}
	b.checkListedUnits()

	for _, image := range p.Images {
		if _, isGiven := p.Inputs[image.Input()]; isGiven {
			b.fail(image.Pos, ".images."+image.Name, "input "+image.Input()+" is given under inputs as well", "remove one of the two")
		}
	}
	return b.problems
}

// checkListedUnits reports a typo of a unit's name in an environment, which would prune that unit.
// Other unknown names may be those of units that the project's files give rise to.
func (b *projectBuilder) checkListedUnits() {
	if slices.ContainsFunc(b.Units, Unit.isPattern) {
		return
	}

	names := unitNames(b.Units)
	for _, e := range b.Environments {
		for _, listed := range e.Units {
			isKnown := strings.ContainsAny(listed, "*?[/") || slices.Contains(names, listed)
			if !isKnown && api.Nearest(listed, names) != "" {
				b.failUnknown(e.Pos, ".environments."+e.Name+".units", "unit", listed, names)
			}
		}
	}
}

// failUnknown reports a name that is not among the known ones.
func (b *projectBuilder) failUnknown(pos diag.Position, at, what, name string, known []string) {
	d := diag.From(unknown(what, name, known))[0]
	b.fail(pos, at, d.Message, d.Hint)
}

func (b *projectBuilder) fail(pos diag.Position, at, message, hint string) {
	b.problems = append(b.problems, diag.Diagnostic{Code: codeProject, Pos: pos, Path: at, Message: message, Hint: hint})
}

// resolveKey returns the environment that a key inside a unit names.
func (b *projectBuilder) resolveKey(key environmentKey) string {
	if known := b.EnvironmentNames(); !slices.Contains(known, key.Name) {
		b.failUnknown(key.Pos, key.Path, "environment", key.Name, known)
	}
	return key.Name
}

func (b *projectBuilder) buildUnit(f unitEntry) Unit {
	u := Unit{Name: f.Name, Entry: f.Entry, Namespace: f.Namespace, Patches: b.buildPatches(f.Patches), Pos: f.Pos}
	u.Inputs, u.InputPos, u.Code = f.Inputs.split()

	u.EnvironmentPatches = map[string][]lang.Patch{}
	for _, e := range f.Environments {
		u.EnvironmentPatches[b.resolveKey(e.Key)] = b.buildPatches(e.Patches)
	}
	if f.Helm == nil && f.Chart == nil {
		return u
	}

	h := cmp.Or(f.Helm, &helmEntry{})
	u.Helm = &lang.HelmSettings{
		Values: h.Values, Release: h.Release, KubeVersion: h.KubeVersion, APIVersions: h.APIVersions,
		SkipCRDs: h.SkipCRDs, SkipSchemaValidation: h.SkipSchemaValidation,
	}
	b.ValuesFiles = append(b.ValuesFiles, h.Values...)

	u.HelmValues = map[string][]string{}
	for _, e := range h.Environments {
		u.HelmValues[b.resolveKey(e.Key)] = e.Values
		b.ValuesFiles = append(b.ValuesFiles, e.Values...)
	}

	if f.Chart != nil {
		u.Helm.Remote = lang.RemoteChart(*f.Chart)
		u.Helm.Remote.Repository = strings.TrimRight(f.Chart.Repository, "/")
		u.Entry, u.Language = ProjectFile, Helm
	}
	return u
}

func (b *projectBuilder) buildPatches(entries []patchEntry) (patches []lang.Patch) {
	for _, f := range entries {
		p := lang.Patch{Pos: f.Pos, File: f.File, Target: lang.PatchTarget(*cmp.Or(f.Target, &targetEntry{})), IsOptional: f.Optional}
		if f.Patch != nil {
			var err error
			p.Inline, err = b.readInlinePatch(f.Path + ".patch")
			b.problems = append(b.problems, diag.From(err)...)
		} else if !slices.Contains(b.PatchFiles, p.File) {
			b.PatchFiles = append(b.PatchFiles, p.File)
		}
		patches = append(patches, p)
	}
	return patches
}

// readInlinePatch returns the documents at a path of the project file.
func (b *projectBuilder) readInlinePatch(at string) ([]lang.Value, error) {
	documents, err := b.parseManifest()
	if err != nil {
		return nil, err
	}

	inline, _ := documents[0].At(at)
	if inline.Kind == lang.String {
		return source.NewEmbedded(inline, b.data).Parse()
	}
	return []lang.Value{inline}, nil
}

// split returns the fields Inputs, InputPos and Code of a project, a unit or an environment.
func (entries inputEntries) split() (inputs map[string]string, pos map[string]diag.Position, code []string) {
	if entries == nil {
		return nil, nil, nil
	}

	inputs, pos = map[string]string{}, map[string]diag.Position{}
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		e := entries[name]
		inputs[name], pos[name] = *cmp.Or(e.Code, &e.Text), e.Pos
		if e.Code != nil {
			code = append(code, name)
		}
	}
	return inputs, pos, code
}

func checkUnit(f unitEntry) (unitEntry, error) {
	switch {
	case f.Chart != nil && f.Entry != "":
		return f, tagged.Errorf("cannot be combined with entry").In("chart").WithHint("keep chart for a chart in a repository, or entry for a chart in the project")
	case f.Chart == nil && f.Entry == "":
		return f, tagged.Errorf("entry is required").WithHint("add entry: with a file or directory, or chart: with a chart in a repository")
	}
	return f, nil
}

func checkPatch(f patchEntry) (patchEntry, error) {
	switch {
	case (f.File == "") == (f.Patch == nil):
		return f, tagged.Errorf("needs either path or patch").WithHint("name a file with path, or write the patch under patch")
	case f.Target == nil:
		return f, nil
	case *f.Target == targetEntry{}:
		return f, tagged.Errorf("is empty").In("target").WithHint(`to select every object, write target: {name: ".*"}`)
	}

	if err := patch.ValidateTarget(lang.PatchTarget(*f.Target)); err != nil {
		return f, tagged.Errorf("%v", err).In("target")
	}
	return f, nil
}

func convertEnvironment(f environmentEntry) (Environment, error) {
	e := Environment{
		Name: f.Name, Namespace: f.Namespace, Units: f.Units, Providers: f.Providers, Pos: f.Pos,
		Target: f.Target, Context: f.Context, Server: f.Server, KubeVersion: f.KubeVersion,
		Registry: f.Shared.Registry, Platform: f.Shared.Platform, Protection: f.Shared.Protection, Kubernetes: f.Shared.Kubernetes, Copies: f.Shared.Copies,
	}
	e.Inputs, e.InputPos, e.Code = f.Inputs.split()

	if e.Name == allEnvironments {
		return e, tagged.Errorf("an environment's name must not be %q", allEnvironments)
	}
	return e, nil
}
