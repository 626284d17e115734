package patch

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang"
)

// maxDocumentSize bounds a patched document in bytes, because each copy can double it.
const maxDocumentSize = 8 << 20

// operands names the field that each operation needs besides its path.
var operands = map[string]string{"add": "value", "replace": "value", "test": "value", "move": "from", "copy": "from", "remove": "path"}

func validateOperations(list lang.Value) error {
	if len(list.Items) == 0 {
		return newError(CodeMalformed, list.Pos, "the patch is empty", "add an operation, or remove the patch")
	}

	for _, operation := range list.Items {
		op := operation.Get("op").Text
		operand, isKnown := operands[op]
		if !isKnown {
			return newError(CodeMalformed, operation.Pos, "op must be add, remove, replace, move, copy or test", "write an operation as {op: replace, path: /spec/replicas, value: 3}")
		}
		if _, ok := operation.Field(operand); !ok {
			return newError(CodeMalformed, operation.Pos, "the operation "+op+" needs the field "+operand, "")
		}

		for _, name := range []string{"path", operand} {
			if name != "value" && !strings.HasPrefix(operation.Get(name).Text, "/") {
				return newError(CodeMalformed, operation.Pos, name+" must be a JSON pointer", "write it as /spec/replicas, with ~1 for a / in a name")
			}
		}
	}
	return nil
}

// applyOperations applies a JSON patch.
func applyOperations(document lang.Value, operations []lang.Value) (_ lang.Value, err error) {
	for _, operation := range operations {
		if operation.Get("op").Text == "test" {
			err = runTest(document, operation)
		} else {
			document, err = applyOperation(document, operation)
		}
		if err != nil {
			return lang.Value{}, err
		}

		if operation.Get("op").Text == "copy" && len(document.AppendJSON(nil)) > maxDocumentSize {
			return lang.Value{}, wrapFailure(operation.Pos, fmt.Errorf("the object grows beyond %d MiB", maxDocumentSize>>20))
		}
	}
	return document, nil
}

// runTest needs the real values, which a shadow lacks.
func runTest(document, operation lang.Value) error {
	if _, err := callLibrary(document.AppendJSON(nil), operation.AppendJSON(nil)); err != nil {
		message := "the test of " + operation.Get("path").Text + " fails"
		return newError(CodeInapplicable, operation.Pos, message, "compare the patch with the object that the unit renders without it")
	}
	return nil
}

func applyOperation(document, operation lang.Value) (lang.Value, error) {
	var s shadow
	before := lang.Field{Value: document}
	value, hasValue := findField(operation, "value")
	if !hasValue {
		value = lang.Field{Pos: operation.Pos, Value: lang.Value{Pos: operation.Pos}}
	}

	documentText, _ := json.Marshal(s.encode(before, false)) // a shadow has only finite numbers
	operationText, _ := json.Marshal(map[string]any{
		"op":    operation.Get("op").Text,
		"path":  operation.Get("path").Text,
		"from":  operation.Get("from").Text,
		"value": s.encode(value, true),
	})

	// The library moves or copies a missing field as null.
	if from := operation.Get("from").Text; !hasValue && from != "" {
		if _, missing := followPointer(document, from); missing != "" {
			return lang.Value{}, describeFailure(document, operation, from)
		}
	}

	patched, err := callLibrary(documentText, operationText)
	if err != nil {
		return lang.Value{}, describeFailure(document, operation, operation.Get("path").Text)
	}

	var tree any
	if err := json.Unmarshal(patched, &tree); err != nil {
		return lang.Value{}, wrapFailure(operation.Pos, err)
	}
	return s.decode(tree, before, lang.Field{Pos: value.Pos, Value: lang.Value{Pos: value.Value.Pos}}).Value, nil
}

func callLibrary(document, operation []byte) (_ []byte, err error) {
	defer func() { // it panics on some comparisons with null
		if r := recover(); r != nil {
			err = fmt.Errorf("%v", r)
		}
	}()

	patch, err := jsonpatch.DecodePatch(slices.Concat([]byte("["), operation, []byte("]")))
	if err != nil {
		return nil, err
	}
	return patch.Apply(document)
}

// describeFailure names the part of a pointer that the document lacks.
func describeFailure(document, operation lang.Value, pointer string) error {
	message := fmt.Sprintf("cannot %s %s", operation.Get("op").Text, pointer)
	parent, missing := followPointer(document, pointer)
	if missing == "" {
		return newError(CodeInapplicable, operation.Pos, message, "correct the path")
	}

	hint := "correct the path, or add its parent first"
	if parent.Kind == lang.List {
		hint = "the list has " + phrase.Count(len(parent.Items), "item") + "; the first is 0, and - appends"
	}

	var names []string
	for _, f := range parent.Fields {
		names = append(names, f.Name)
	}
	if near := api.Nearest(missing[strings.LastIndex(missing, "/")+1:], names); near != "" {
		hint = api.DidYouMean(near)
	}
	return newError(CodeInapplicable, operation.Pos, message+": the object has no "+missing, hint)
}

// followPointer returns the last value on a pointer's path that exists, and the shortest
// prefix of the pointer that does not exist, if there is one.
func followPointer(v lang.Value, pointer string) (last lang.Value, missing string) {
	unescape := strings.NewReplacer("~1", "/", "~0", "~")
	for _, token := range strings.Split(pointer, "/")[1:] {
		missing += "/" + token

		next, ok := v.Field(unescape.Replace(token))
		if i, err := strconv.Atoi(token); err == nil && i >= 0 && i < len(v.Items) {
			next, ok = v.Items[i], true
		}
		if !ok {
			return v, missing
		}
		v = next
	}
	return v, ""
}
