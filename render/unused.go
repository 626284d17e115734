package render

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/typo"
)

// CodeConflict is the code of warnings about an object that two Flux or Argo CD objects
// deploy to one cluster with different content.
const CodeConflict = "ConflictingObject"

// CodeNoNamespace is the code of warnings about an object that Flux has no namespace for.
const CodeNoNamespace = "MissingNamespace"

// CodeNotReviewed is the code of a changed file whose effect a review does not show.
const CodeNotReviewed = "NotReviewed"

// IsIgnorable reports whether a code is that of a warning of Render, which lint.ignore
// in the project file can suppress.
func IsIgnorable(code string) bool {
	switch code {
	case lang.CodeUnused, lang.CodeDropped, lang.CodeNotFollowed, lang.CodeCarriageReturn, codeEncryptedFile, CodeConflict, CodeNoNamespace, CodeNotReviewed,
		lang.CodeMissedInput, lang.CodeUnknownEnvironment:
		return true
	}
	return false
}

// appFields are the fields of the standard library's workloads, and of documents.
var appFields = strings.Fields(`name namespace image command args env envFrom resources container config configDir
	mounts dependencies sidecars initContainers securityContext rbac pod gracePeriod labels replicas autoscale
	disruptionBudget probes ports ingress offer volumes schedule timeZone concurrency startingDeadline suspend keep
	retries timeout completions parallelism restart documents metadata spec data stringData`)

// unusedFinder finds the values of a CUE or Jsonnet program that look like an app or a
// document, but yield none. Programs also export settings that documents are made of,
// so it skips a value whose content appears in a document.
type unusedFinder struct {
	docs []Document
	// sources has the files of the program.
	sources fs.FS
	// holders has the path of each document (true), and of each value around one (false).
	holders map[string]bool
	// texts and positions are those of the documents' scalars, once they are needed.
	texts     string
	positions map[diag.Position]bool
	found     diag.List
}

func findUnused(v lang.Value, docs []Document, paths []string, sources fs.FS) diag.List {
	f := unusedFinder{docs: docs, sources: sources, holders: map[string]bool{}}
	for _, path := range paths {
		at := ""
		for _, step := range SplitPath(path) {
			f.holders[at] = false
			at += step
		}
		f.holders[at] = true
	}
	if len(docs) == 0 && f.report(v, "", v.Pos, "") {
		return f.found
	}
	f.visit(v, "")
	return f.found
}

// dropRepeatedWarnings keeps one warning about a line of CUE that several apps or
// documents share.
func dropRepeatedWarnings(warnings diag.List) (distinct diag.List) {
	seen := map[string]bool{}
	for _, d := range warnings {
		key := d.Pos.String() + d.Message
		if !seen[key] || !strings.HasSuffix(d.Pos.File, ".cue") {
			distinct = append(distinct, d)
		}
		seen[key] = true
	}
	return distinct
}

// member is a field or item of a value.
type member struct {
	lang.Field
	path string
}

func listMembers(v lang.Value, path string) (members []member) {
	for _, field := range v.Fields {
		members = append(members, member{field, api.FieldPath(path, field.Name)})
	}
	for i, item := range v.Items {
		members = append(members, member{lang.Field{Value: item}, api.IndexPath(path, i)})
	}
	return members
}

func (f *unusedFinder) visit(v lang.Value, path string) {
	if f.holders[path] {
		return
	}
	if !hasObject(v) {
		return
	}

	members := listMembers(v, path)
	var rendered []string
	for _, m := range members {
		if _, holds := f.holders[m.path]; holds {
			rendered = append(rendered, m.Name)
		}
	}
	// Beside documents are the settings of an app of the CUE library.
	isApp := slices.Contains(rendered, "documents") && (path != "" || hasField(v, "image"))
	// Of alternatives, such as the settings of each environment, only one is used.
	if len(rendered) == 0 && slices.ContainsFunc(members, func(m member) bool { return f.isUsed(m.Value) }) {
		return
	}
	for _, m := range members {
		// Jsonnet programs mark settings as in _config, and may forget to hide them.
		isSetting := isApp || strings.HasPrefix(m.Name, "_")
		_, holds := f.holders[m.path]

		switch {
		case holds:
			f.visit(m.Value, m.path)
		case isSetting:
		case f.report(m.Value, m.path, own(m.Value.Pos, m.Pos), findResembling(m.Name, rendered)):
		case len(rendered) > 0 && f.reportOverride(m, members):
		default:
			f.visit(m.Value, m.path)
		}
	}
}

// hasObject reports whether a member of v has fields or items. No other can be reported.
func hasObject(v lang.Value) bool {
	isComposite := func(m lang.Value) bool { return len(m.Fields)+len(m.Items) > 0 }
	return slices.ContainsFunc(v.Items, isComposite) || slices.ContainsFunc(v.Fields, func(f lang.Field) bool { return isComposite(f.Value) })
}

func hasField(v lang.Value, name string) bool {
	_, ok := v.Field(name)
	return ok
}

// mentionsAppField reports whether v has a field, at any depth, that resembles one of appFields.
func mentionsAppField(v lang.Value) bool {
	return slices.ContainsFunc(v.Fields, func(f lang.Field) bool { return api.Nearest(f.Name, appFields) != "" || mentionsAppField(f.Value) })
}

func findResembling(name string, rendered []string) string {
	// A plural, such as apps beside app, often holds the settings of the other.
	if i := slices.IndexFunc(rendered, func(other string) bool { return other != name+"s" && name != other+"s" && typo.Resembles(name, other) }); i >= 0 {
		return rendered[i]
	}
	return ""
}

// report warns of v if it is unused and looks like an app or a document. resembling is
// the name of a sibling with documents that v's name may be a misspelling of.
func (f *unusedFinder) report(v lang.Value, path string, pos diag.Position, resembling string) (reported bool) {
	known := 0
	for _, field := range v.Fields {
		if slices.Contains(appFields, field.Name) {
			known++
		}
	}
	isMisspelt := resembling != "" && mentionsAppField(v)
	if !isMisspelt && (known == 0 || 2*known < len(v.Fields)) || hasField(v, "enabled") || lang.IsLibrary(pos.File) {
		return false
	}
	name, hasName := stringField(v, "name")
	image, hasImage := stringField(v, "image")
	metadata, _ := v.Field("metadata")
	documentName, hasDocumentName := stringField(metadata, "name")
	d := diag.Diagnostic{Code: lang.CodeUnused, Pos: pos, Path: path}
	switch {
	case isMisspelt && !f.isUsed(v):
		d.Message, d.Hint = fmt.Sprintf("yields no document, and its name resembles %s", resembling), api.DidYouMean(resembling)
	case hasImage && hasName && !f.hasText(name), hasImage && known > 1 && len(f.docs) > 0 && !f.hasText(image) && !f.isUsed(v):
		d.Message = "looks like an app, but yields no document"
		d.Hint = "make it an app with app.#App & {...} or writ.app(NAME, {...}); if it only holds settings, hide the field"
	case hasDocumentName && !f.hasText(documentName):
		d.Message, d.Hint = "looks like a document, but has no apiVersion and kind", "add them; if it is only a template, hide the field"
	default:
		return false
	}
	f.found = append(f.found, d)
	return true
}

func (f *unusedFinder) indexDocuments() {
	if f.positions != nil {
		return
	}
	f.positions = map[diag.Position]bool{}
	var texts strings.Builder
	for _, d := range f.docs {
		visitScalars(d.Origin.Value(), func(v lang.Value) {
			f.positions[v.Pos] = true
			texts.WriteString(v.Text + "\x00")
		})
	}
	f.texts = texts.String()
}

func visitScalars(v lang.Value, visit func(lang.Value)) {
	if v.Kind != lang.Object && v.Kind != lang.List {
		visit(v)
	}
	for _, item := range v.Items {
		visitScalars(item, visit)
	}
	for _, field := range v.Fields {
		visitScalars(field.Value, visit)
	}
}

func (f *unusedFinder) hasText(text string) bool {
	f.indexDocuments()
	return strings.Contains(f.texts, text)
}

// isUsed reports whether a document has a scalar that was written in v, or v's
// image and name. Apps may share an image.
func (f *unusedFinder) isUsed(v lang.Value) (used bool) {
	f.indexDocuments()
	visitScalars(v, func(scalar lang.Value) { used = used || f.positions[scalar.Pos] })
	image, hasImage := stringField(v, "image")
	name, hasName := stringField(v, "name")
	return used || hasImage && f.hasText(image) && (!hasName || f.hasText(name))
}
