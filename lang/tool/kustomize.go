package tool

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	source "github.com/writ-dev/writ/lang/yaml"
)

// kustomization has the fields that refer to files. It is decoded by the library
// that kustomize uses, so both see the same references.
type kustomization struct {
	Kind                                               string
	Resources, Bases, Components, CRDs, Configurations []string
	Generators, Transformers, Validators               []string
	PatchesStrategicMerge                              []string
	Patches, PatchesJSON6902, Replacements             []fileFields
	ConfigMapGenerator, SecretGenerator                []fileFields
	OpenAPI                                            map[string]string
	HelmCharts, HelmChartInflationGenerator            []struct{}
}

// fileFields are the references of a patch, a generator or a built-in plugin.
type fileFields struct {
	Path, Env, TargetFilePath string
	Patch                     string // inline
	Paths, Files, Envs        []string
	Replacements              []fileFields
}

func (f fileFields) listPaths() []string {
	paths := append([]string{f.Path, f.Env, f.TargetFilePath}, f.Envs...)
	for _, file := range f.Files { // [KEY=]PATH
		paths = append(paths, file[strings.Index(file, "=")+1:])
	}
	for _, r := range f.Replacements {
		paths = append(paths, r.Path)
	}
	return append(paths, f.Paths...)
}

// BuildKustomization builds a directory of the module.
func BuildKustomization(ctx context.Context, r *lang.Reader, dir string) ([]lang.Value, error) {
	return Kustomization{Dir: dir}.Build(ctx, r)
}

// Kustomization is a request to build a directory of the module.
type Kustomization struct {
	Dir string
	// Overrides may be nil. With them, remote references are left out with a warning,
	// and helmCharts are rendered, starting from the settings in Charts.
	Overrides *lang.Overrides
	Charts    Chart
}

// Build builds a kustomization. Fields have the positions of their sources.
func (k Kustomization) Build(ctx context.Context, r *lang.Reader) ([]lang.Value, error) {
	b := k.newBuilder(newMemoryWorkspace(r))
	output, err := b.buildDir(ctx, k.Dir)
	if err != nil {
		err = b.explainFailure(err)
	}
	if len(b.missingCharts) > 0 {
		return nil, cmp.Or(ctx.Err(), append(b.missingCharts, diag.From(err)...).Err())
	}
	if err != nil {
		return nil, err
	}
	documents := b.locateOutput(output)
	b.warnOfNulls(documents)
	b.warnOfUnusedPatches(documents)
	if k.Overrides == nil {
		return documents, nil
	}
	b.warnOfUnusedVariables(output)
	if documents, err = substituteVariables(r, output, *k.Overrides); err != nil {
		return nil, err
	}
	return addMetadata(documents, k.Overrides.Metadata), nil
}

// Outline lists the files without running kustomize. After an error it lists some.
func (k Kustomization) Outline(r *lang.Reader) (lang.Outline, error) {
	b := k.newBuilder(&workspace{reader: r, copied: map[string]bool{}})
	_, err := b.copyDir(context.Background(), k.Dir)
	return lang.Outline{Files: slices.Sorted(maps.Keys(b.copied))}, err
}

func (k Kustomization) newBuilder(w *workspace) *builder {
	return &builder{workspace: w, request: k, done: map[string]bool{}, inflated: map[string]bool{}}
}

// explainFailure prefers the errors that have a line to kustomize's own. If remote
// parts were left out, they are the likely cause, and there is only their warning.
// If charts were, it returns nil.
func (b *builder) explainFailure(err error) error {
	problems := diag.From(err)
	if len(problems) != 1 || problems[0].Code != codeFailed {
		return err
	}
	for _, f := range b.kustomizations {
		if invalid := f.validate(); invalid != nil {
			return invalid
		}
	}
	for _, f := range b.patchFiles {
		_, syntaxErr := source.Parse(f.name, f.text)
		b.syntaxErrors = append(b.syntaxErrors, diag.From(syntaxErr)...)
	}

	switch {
	case len(b.syntaxErrors) > 0:
		return b.syntaxErrors
	case !strings.HasPrefix(problems[0].Message, messagePrefix):
		return err // it does not depend on the resources
	case len(b.missingCharts) > 0:
		return nil
	case len(b.omitted) > 0:
		d := b.omitted[0]
		d.Message += "; the build fails without it, so the whole kustomization is skipped"
		d.Notes = []diag.Note{{Pos: problems[0].Pos, Text: problems[0].Message}}
		return diag.List{d}
	}
	return err
}

// warnOfNulls reports the nulls in the resources' string maps that no patch has
// replaced. kustomize drops some of them, and turns others into the string "null".
func (b *builder) warnOfNulls(output []lang.Value) {
	for _, resource := range b.resources {
		kind, _ := resource.Field("kind")
		name, _ := resource.At(".metadata.name")
		for _, d := range lang.FindNullEntries(resource) {
			for _, built := range output {
				builtKind, _ := built.Field("kind")
				builtName, _ := built.At(".metadata.name")
				if builtKind.Text != kind.Text || !strings.Contains(builtName.Text, name.Text) { // it may have a prefix and suffix
					continue
				}
				v, isKept := built.At(d.Path)
				if v.Text == "null" {
					d.Message = `is null, which kustomize turns into the string "null"`
				}
				if !isKept || v.Text == "null" { // a null in the output is reported there
					d.Object = nameDocument(resource)
					b.reader.Warn(d)
					break
				}
			}
		}
	}
}

// builder copies what a kustomization refers to, and nothing else.
type builder struct {
	*workspace
	request Kustomization
	done    map[string]bool // by directory; false while its references are copied
	sources
	targets []patchTarget
	// hasPlaceholder means that a file under resources is empty, as before flux
	// bootstrap fills it, so patches may be meant for resources that are yet to come.
	hasPlaceholder bool
	// kustomizations and patchFiles are validated only to explain a failure of kustomize.
	kustomizations []kustomizationFile
	patchFiles     []patchFile
	// syntaxErrors are those of resources. They count only if kustomize fails too.
	syntaxErrors diag.List
	// omitted has a warning for each remote reference that is left out.
	omitted diag.List
	// missingCharts has an error for each of helmCharts that is not downloaded. The build
	// continues without them, to find its other errors.
	missingCharts diag.List
	// inflated has the files of the copy that hold the output of a chart.
	inflated map[string]bool
	// hasOwnSchema means that a kustomization has the field openapi.
	hasOwnSchema bool
}

var kustomizationNames = []string{"kustomization.yaml", "kustomization.yml", "Kustomization"}

func findKustomization(r *lang.Reader, dir string) (string, error) {
	entries, err := r.ReadDir(dir)
	if err != nil {
		return "", lang.Failure(diag.Position{}, dir, err)
	}
	var files []string
	for _, e := range entries {
		if slices.Contains(kustomizationNames, e.Name()) {
			files = append(files, path.Join(dir, e.Name()))
		}
	}
	if len(files) != 1 {
		return "", newError(codeFailed, dir, fmt.Sprintf("expected one kustomization file, found %d", len(files)), "keep a single kustomization.yaml; 'kustomize create --autodetect' writes one")
	}
	return files[0], nil
}

func (b *builder) buildDir(ctx context.Context, dir string) ([]printed, error) {
	file, err := b.copyDir(ctx, dir)
	if err != nil || b.isListing() {
		return nil, err
	}
	return b.runBuild(path.Join(moduleDir, dir), b.locateFile(file))
}

const messagePrefix = "kustomize: "

// runBuild builds a directory of the workspace.
func (b *builder) runBuild(dir string, pos diag.Position) ([]printed, error) {
	o := b.request.Overrides
	out, err := kustomizeRun{files: b.memory, dir: dir, isUnrestricted: o != nil && (o.IsFlux || o.IsUnrestricted), hasOwnSchema: b.hasOwnSchema}.build()
	if err != nil {
		return nil, diag.List{{Code: codeFailed, Pos: pos, Cause: diag.Refused, Message: messagePrefix + tidyMessage(cleanBuildError(err), filepath.FromSlash("/"+moduleDir))}}
	}
	return parseOutput(out, func(string) diag.Position { return pos })
}

// copyDir copies a kustomization with its references, and returns its file.
func (b *builder) copyDir(ctx context.Context, dir string) (string, error) {
	file, err := b.findFile(dir)
	if done, started := b.done[dir]; err != nil || done {
		return file, err
	} else if started {
		return "", newError(codeFailed, file, "the kustomization includes itself", "remove the cycle from resources or components")
	}
	b.done[dir] = false
	defer func() { b.done[dir] = true }()

	data, written, err := b.copyKustomization(ctx, file)
	if err != nil {
		return "", err
	}
	copied := kustomizationFile{pos: b.locateFile(file), text: data, written: written}
	b.kustomizations = append(b.kustomizations, copied)

	var k kustomization
	if err := yaml.Unmarshal(data, &k); err != nil {
		_, located := source.Parse(file, data)
		return "", cmp.Or(located, copied.validate().Err(), diag.Errorf(b.locateFile(file), codeFailed, "invalid kustomization: %v", err).Err())
	}
	if len(k.HelmCharts)+len(k.HelmChartInflationGenerator) > 0 {
		return "", newError(codeExternal, file, "helmCharts is not supported in a kustomization", "run 'helm pull REPO/CHART --untar', and make the chart a unit in writ.yaml")
	}
	b.hasOwnSchema = b.hasOwnSchema || len(k.OpenAPI) > 0
	fields := slices.Concat(k.Patches, k.PatchesJSON6902, k.Replacements, k.ConfigMapGenerator, k.SecretGenerator)
	for _, ref := range slices.Concat(k.Generators, k.Transformers, k.Validators) {
		plugins, err := b.readPlugins(ctx, file, ref)
		if err != nil {
			return "", err
		}
		fields = append(fields, plugins...)
	}
	refs := slices.Concat(k.Resources, k.Bases, k.Components, k.CRDs, k.Configurations, k.PatchesStrategicMerge, []string{k.OpenAPI["path"]})
	for _, f := range fields {
		refs = append(refs, f.listPaths()...)
	}

	// The files after a missing one are still read, so that they do not seem to be unlisted.
	var problems diag.List
	for _, ref := range refs {
		if ref == "" || b.inflated[path.Join(dir, ref)] {
			continue
		}
		_, text, err := b.copyReference(ctx, file, ref)
		if err != nil {
			problems = append(problems, diag.From(locateReference(err, file, written, ref))...)
			continue
		}
		b.inspectReference(k, file, ref, text)
	}
	for _, p := range k.Patches {
		b.warnOfInlineDuplicates(file, p.Patch)
	}
	b.recordKustomization(file, written)
	return file, cmp.Or(ctx.Err(), problems.Err())
}

// locateReference moves the errors that are about a reference to the line that has it.
func locateReference(err error, file string, kustomization lang.Value, ref string) error {
	problems, ok := errors.AsType[diag.List](err)
	if !ok || problems[0].Pos != (diag.Position{File: file}) {
		return err
	}
	for _, v := range kustomization.All() {
		if v.Kind == lang.String && (v.Text == ref || strings.HasSuffix(v.Text, "="+ref)) && v.Pos.IsValid() {
			problems[0].Pos = v.Pos
			break
		}
	}
	return problems
}

// inspectReference keeps a resource for warnOfNulls, and warns of duplicate keys in a patch.
func (b *builder) inspectReference(k kustomization, from, ref string, text []byte) {
	name := path.Join(path.Dir(from), filepath.ToSlash(ref))
	switch {
	case b.isListing():
	case slices.Contains(k.Resources, ref), slices.Contains(k.Bases, ref):
		documents, err := source.Parse(name, text)
		b.addResources(documents)
		if b.copied[name] {
			b.syntaxErrors = append(b.syntaxErrors, diag.From(err)...)
		}
		b.hasPlaceholder = b.hasPlaceholder || b.copied[name] && len(documents) == 0
	case !b.copied[name] && slices.Contains(k.PatchesStrategicMerge, ref):
		b.warnOfInlineDuplicates(from, ref)
	case slices.Contains(k.PatchesStrategicMerge, ref), slices.ContainsFunc(k.Patches, func(p fileFields) bool { return p.Path == ref }):
		duplicates := source.FindDuplicates(name, text)
		b.reader.Warn(duplicates...)
		if len(duplicates) == 0 { // kustomize accepts those, so they explain no failure
			b.patchFiles = append(b.patchFiles, patchFile{name, text})
		}
	}
}

func (b *builder) warnOfInlineDuplicates(file, patch string) {
	for _, d := range source.FindDuplicates(file, []byte(patch)) {
		d.Pos = diag.Position{File: file}
		b.reader.Warn(d)
	}
}

// remote matches what kustomize would download or clone.
var remote = regexp.MustCompile(`(?i)^([a-z][a-z0-9+.-]*://|https?:|git::|gh:|github\.com[/:]|[a-z][a-z0-9-]*@[^\s/:]+[/:])`)

// copyReference copies what the kustomization from calls ref. It returns either a
// directory, or the text of a file or inline document.
func (b *builder) copyReference(ctx context.Context, from, ref string) (dir string, text []byte, err error) {
	slashed := filepath.ToSlash(ref) // as for kustomize, a backslash is a separator only on Windows
	name := path.Join(path.Dir(from), slashed)
	switch {
	case remote.MatchString(ref) && b.request.Overrides != nil: // the controller downloads it
		return "", nil, newError(lang.CodeNotFollowed, from, fmt.Sprintf("the kustomization is not checked: it needs the remote file %q", ref), "to check it, vendor it with 'kustomize localize'")
	case remote.MatchString(ref):
		return "", nil, newError(codeExternal, from, fmt.Sprintf("%q is remote, and kustomizations are built offline", ref), "run 'kustomize localize "+path.Dir(from)+" DIR' in the module root, and commit the result")
	case b.isUnavailable(name):
		return "", nil, diag.List{describeUnavailable(diag.Position{File: from}, ref)}
	case path.IsAbs(slashed) || filepath.VolumeName(ref) != "" || !fs.ValidPath(name):
		problems := lang.Failure(diag.Position{File: from}, ref, lang.ErrOutside)
		problems[0].Hint = "use a relative path, and make a directory above both the module root: name it with -J, or put a jsonnetfile.json with {} into it"
		return "", nil, problems
	}
	switch info, err := b.reader.Stat(name); {
	case err == nil && info.IsDir():
		_, err = b.copyDir(ctx, name)
		return name, nil, err
	case err != nil && strings.ContainsAny(ref, "\n{"):
		return "", []byte(ref), nil
	}
	text, err = b.copyFile(from, name)
	return "", text, err
}

// readPlugins reads generator or transformer configurations, which must be built in.
func (b *builder) readPlugins(ctx context.Context, from, ref string) ([]fileFields, error) {
	dir, text, err := b.copyReference(ctx, from, ref)
	var documents []lang.Value
	if err == nil && dir != "" {
		var output []printed
		output, err = b.buildDir(ctx, dir)
		documents = listValues(output)
	} else if err == nil {
		documents, err = source.Parse(path.Join(path.Dir(from), ref), text)
	}
	if err != nil {
		return nil, err
	}
	plugins := make([]fileFields, len(documents))
	for i, d := range documents {
		version, _ := d.Field("apiVersion")
		kind, _ := d.Field("kind")
		if _, list := d.Field("items"); list || version.Text != "builtin" || strings.HasPrefix(kind.Text, "Helm") {
			return nil, newError(codeExternal, from, fmt.Sprintf("the kustomize plugin %s %s is not supported", version.Text, kind.Text), "run the plugin yourself, and list its output under resources")
		}
		if err := json.Unmarshal(d.AppendJSON(nil), &plugins[i]); err != nil {
			return nil, newError(codeFailed, from, "invalid "+kind.Text+": "+err.Error(), "")
		}
	}
	return plugins, nil
}
