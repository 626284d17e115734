package jsonnet

import (
	"errors"
	"io/fs"
	"maps"
	"path"

	"github.com/google/go-jsonnet"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/tanka"
)

// What import 'tk' finds, unless the module has a file of that name.
const (
	tkImport = "tk"
	tkFile   = libraryDir + "/" + tkImport
	tkSource = "{ env: std.extVar('" + tanka.Key + "') }\n"
)

// bindTanka returns the program's inputs, plus its Tanka environment if it asks for that.
func (e *evaluation) bindTanka(s *surveyor) (bound, error) {
	_, wanted := s.external[tanka.Key]
	if _, given := e.inputs.text[tanka.Key]; given || !wanted {
		return e.inputs, nil
	}
	code, err := e.readTankaSpec()
	if err != nil {
		return bound{}, err
	}
	all := bound{text: maps.Clone(e.inputs.text), code: maps.Clone(e.inputs.code)}
	all.text[tanka.Key] = code
	all.code[tanka.Key], err = jsonnet.SnippetToAST("<input "+tanka.Key+">", code)
	return all, err
}

// readTankaSpec returns tk.env as Jsonnet code.
func (e *evaluation) readTankaSpec() (string, error) {
	file := path.Join(path.Dir(e.entry), "spec.json")
	data, err := e.reader.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return "error 'tk.env needs a spec.json beside the program; an inline environment must pass its settings itself'", nil
	} else if err != nil {
		return "", lang.Failure(diag.Position{}, file, err)
	}
	v, err := lang.ParseJSON(file, data)
	if err != nil {
		return "", err
	}
	env, err := tanka.Decode(e.reader, e.entry, v, true)
	if err != nil {
		return "", err
	}
	return string(env.JSON()), nil
}
