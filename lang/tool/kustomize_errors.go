package tool

import (
	"cmp"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"

	"sigs.k8s.io/kustomize/api/types"

	"github.com/writ-dev/writ/internal/spelling"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// kustomizationFile is a kustomization as a build reads it, and as it is written.
type kustomizationFile struct {
	pos     diag.Position
	text    []byte
	written lang.Value
}

// patchFile is a patch that a kustomization names by its path.
type patchFile struct {
	name string
	text []byte
}

// The decoder's errors name a field only in their text.
var (
	unknownField = regexp.MustCompile(`unknown field "([^"]*)"`)
	mistypedPath = regexp.MustCompile(`cannot unmarshal (\w+) into (?:Go struct field )?Kustomization(\S+) of type`)
	listIndex    = regexp.MustCompile(`\.(\d+)`)
)

// decodeKustomization returns the one error with which kustomize rejects a file's text, or nil.
func decodeKustomization(text []byte, pos diag.Position) diag.List {
	if err := new(types.Kustomization).Unmarshal(text); err != nil {
		return diag.List{{Code: codeFailed, Pos: pos, Cause: diag.Refused, Message: messagePrefix + tidyMessage(err.Error(), filepath.FromSlash("/"+moduleDir))}}
	}
	return nil
}

// validate is decodeKustomization with the field's position and a remedy.
func (f kustomizationFile) validate() diag.List {
	problems := decodeKustomization(f.text, f.pos)
	if problems == nil {
		return nil
	}
	d := problems[0]

	if m := mistypedPath.FindStringSubmatch(d.Message); m != nil {
		d.Path = listIndex.ReplaceAllString(m[2], "[$1]")
		v, _ := f.written.At(d.Path)
		d.Pos = cmp.Or(v.Pos, d.Pos)
		d.Message = messagePrefix + "invalid Kustomization: this " + m[1] + " has the wrong type"
		d.Hint = "quote a number that stands for text, and write the file of a patch as 'path: FILE'"
	}

	if m := unknownField.FindStringSubmatch(d.Message); m != nil {
		d.Pos = cmp.Or(locateField(f.written, m[1]), d.Pos)
		d.Message = messagePrefix + "invalid Kustomization: " + m[0]
		if near := spelling.Nearest(m[1], listKustomizationFields()); near != "" && near != m[1] {
			d.Hint = "did you mean " + near + "?"
		}
	}
	return diag.List{d}
}

// locateField returns the position of the field with a name, if there is only one at any depth.
func locateField(root lang.Value, name string) (pos diag.Position) {
	for _, v := range root.All() {
		if field, ok := v.Field(name); ok && pos.IsValid() {
			return diag.Position{}
		} else if ok {
			pos = field.Pos
		}
	}
	return pos
}

func listKustomizationFields() (names []string) {
	for f := range reflect.TypeFor[types.Kustomization]().Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		names = append(names, name)
	}
	return names
}

var (
	// generatorInput matches the errors in which kustomize quotes the values of a Secret.
	generatorInput = regexp.MustCompile(`(?s)loading KV pairs: (literal sources|env source files.*invalid utf8 bytes).*`)
	// generatorID matches the Go values by which kustomize names a generator. They include an
	// address, which differs in each run.
	generatorID = regexp.MustCompile(`generator &\{0x[^}]*\}: id resid\.ResId\{.*Kind:\\?"(\w+)\\?".*?Name:\\?"([^"\\]*)\\?"[^}]*\}`)
)

// cleanBuildError returns the text of kustomize's error without secrets and Go values.
func cleanBuildError(err error) string {
	message := generatorInput.ReplaceAllString(err.Error(), "loading KV pairs: a generator has an entry that is not KEY=VALUE in UTF-8")
	return generatorID.ReplaceAllString(message, "generator: $1 $2")
}
