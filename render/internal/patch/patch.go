// Package patch applies a unit's patches to its documents: strategic merge patches and JSON
// patches (RFC 6902), with the targets of kustomize.
//
// Every value of a result keeps its source position, whether it comes from the document or
// from a patch. Messages name fields, objects and list items but never values, which may be secret.
package patch

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render/internal/sops"
)

// The codes of the package's diagnostics.
const (
	CodeMalformed    = "PATCH001"
	CodeUnmatched    = "PATCH002"
	CodeInapplicable = "PATCH003"
)

// Set holds the patches of one program, and records what they match. It is not safe for
// concurrent use.
type Set struct {
	patches []*patch
	// objects are the identities that the documents had at any stage.
	objects []identity
}

// patch is one document of an entry.
type patch struct {
	entry lang.Patch
	// body is an object for a strategic merge patch, and a list for a JSON patch.
	body lang.Value
	// selector is nil if the body names its object.
	selector *selector

	matches []identity
	// deletions tells for each "$patch: delete" inside an object whether it has removed anything.
	deletions map[diag.Position]bool
}

// Stage is a document after one patch.
type Stage struct {
	// Pos is the position of the patch.
	Pos diag.Position
	// Value is null if the patch deletes the document.
	Value lang.Value
	// Added has the items that a strategic merge patch adds to merged lists.
	Added []AddedItem
}

// AddedItem is a list item whose key no item of the list had.
type AddedItem struct {
	Pos diag.Position
	// Key is the field that identifies the items of the list, and Name is its value as JSON.
	Key, Name string
	// Existing has the names of the items that the list had.
	Existing []string
}

// Load reads and validates patches. Errors are a [diag.List].
func Load(reader *lang.Reader, entries []lang.Patch) (*Set, error) {
	set := &Set{}
	var problems diag.List
	for _, entry := range entries {
		patches, err := loadEntry(reader, entry)
		set.patches = append(set.patches, patches...)
		problems = append(problems, diag.From(err)...)
	}
	return set, problems.Err()
}

func loadEntry(reader *lang.Reader, entry lang.Patch) ([]*patch, error) {
	documents, err := readDocuments(reader, entry)
	if err != nil {
		return nil, err
	}
	if len(documents) == 0 {
		return nil, newError(CodeMalformed, entry.Pos, "the patch is empty", "write the fields to change, or remove the entry")
	}

	var target *selector
	if entry.Target != (lang.PatchTarget{}) {
		target, err = compileTarget(entry.Target)
		if err != nil {
			return nil, newError(CodeMalformed, entry.Pos, err.Error(), "")
		}
	}

	var patches []*patch
	for _, body := range documents {
		p := &patch{entry: entry, body: body, selector: target, deletions: map[diag.Position]bool{}}
		if err := p.validate(); err != nil {
			return nil, err
		}
		patches = append(patches, p)
	}
	return patches, nil
}

func readDocuments(reader *lang.Reader, entry lang.Patch) ([]lang.Value, error) {
	if entry.File == "" {
		return entry.Inline, nil
	}

	data, err := reader.ReadFile(entry.File)
	if err != nil {
		return nil, lang.Failure(entry.Pos, entry.File, err)
	}
	return yaml.Parse(entry.File, data)
}

// validate reports the mistakes that do not depend on a document.
func (p *patch) validate() error {
	pos := p.body.Pos
	switch {
	case p.body.Kind == lang.List && p.selector == nil:
		return newError(CodeMalformed, pos, "a JSON patch needs a target", "add target: {kind: KIND, name: NAME} to its entry at "+p.entry.Pos.String())
	case p.body.Kind == lang.List:
		return validateOperations(p.body)
	case p.body.Kind != lang.Object:
		return newError(CodeMalformed, pos, "a patch must be a partial object or a list of JSON patch operations", "to name a file, use path instead of patch")
	case sops.HasMetadata(p.body):
		return newError(CodeMalformed, pos, "a patch cannot be encrypted by SOPS", "put the secret values in an encrypted Secret of their own")
	}

	named := identify(p.body)
	if p.selector == nil && (named.kind == "" || named.name == "") {
		return newError(CodeMalformed, pos, "the patch does not name its object", "add kind and metadata.name, or give its entry a target")
	}
	return validateDirectives(p.body)
}

// Apply patches a document, and returns a stage for each patch that matches it.
// findNamespace returns the namespace that a document will be in, or "" for none.
func (s *Set) Apply(document lang.Value, findNamespace func(lang.Value) string) ([]Stage, error) {
	var stages []Stage
	var firstErr error
	for _, p := range s.patches {
		id := identify(document)
		id.namespace = findNamespace(document)
		if len(s.objects) == 0 || s.objects[len(s.objects)-1] != id {
			s.objects = append(s.objects, id)
		}

		if !p.selects(id, document) {
			continue
		}
		if !slices.Contains(p.matches, id) {
			p.matches = append(p.matches, id)
		}
		if firstErr != nil { // later patches may depend on the patch that has failed
			continue
		}

		stage, err := p.apply(document)
		if err != nil {
			firstErr = attributeError(err, id)
			continue
		}

		stage.Pos = p.body.Pos
		stages = append(stages, stage)
		if stage.Value.Kind == lang.Null {
			break
		}
		document = stage.Value
	}
	return stages, firstErr
}

func (p *patch) selects(id identity, document lang.Value) bool {
	if p.selector != nil {
		return p.selector.selects(id, document)
	}
	return identify(p.body).names(id)
}

func (p *patch) apply(document lang.Value) (Stage, error) {
	switch {
	case readDirective(p.body) == directiveDelete:
		return Stage{}, nil
	case sops.HasMetadata(document):
		hint := "edit the encrypted file with sops, or narrow the patch's target"
		return Stage{}, newError(CodeInapplicable, p.body.Pos, "an object that is encrypted by SOPS cannot be patched", hint)
	case p.body.Kind == lang.List:
		patched, err := applyOperations(document, p.body.Items)
		return Stage{Value: patched}, err
	}
	return mergePatch(document, p.body, p.deletions)
}

func attributeError(err error, id identity) error {
	problems := diag.From(err)
	for i := range problems {
		problems[i].Object = id.String()
	}
	return problems
}

func newError(code string, pos diag.Position, message, hint string) error {
	return diag.List{{Code: code, Pos: pos, Message: message, Hint: hint}}
}

func wrapFailure(pos diag.Position, err error) error {
	return newError(CodeInapplicable, pos, fmt.Sprintf("the patch cannot be applied: %v", err), "")
}
