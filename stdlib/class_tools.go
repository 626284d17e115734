package stdlib

import (
	"bytes"
	"errors"
	"io/fs"
	"path"
	"text/template"
)

// tools is a ServiceClass's spec.tools.
type tools struct {
	Format string   `json:"format,omitempty"`
	Check  []string `json:"check"`
	Client []string `json:"client"`
	Dump   []string `json:"dump,omitempty"`
	Load   []string `json:"load,omitempty"`
	Unpack []string `json:"unpack,omitempty"`
}

// readTools returns nil for a class without the directory tools. A command that needs the
// server starts with classes/login.sh and the class's connect.sh.
func readTools(classDir, format string) (*tools, error) {
	dir := classDir + "/tools/"
	if !hasClassFile(dir + "connect.sh") {
		return nil, nil
	}

	var errs []error
	buildCommand := func(files ...string) []string {
		var script []byte
		for _, file := range files {
			text, err := classFiles.ReadFile(file)
			errs = append(errs, err)
			script = append(script, text...)
		}
		return []string{"sh", "-ec", string(script)}
	}
	buildClient := func(name string) []string { return buildCommand("classes/login.sh", dir+"connect.sh", dir+name) }

	// The last word becomes $0, so that the user's command is "$@".
	t := &tools{Check: buildClient("check.sh"), Client: append(buildClient("client.sh"), "sh")}
	if hasClassFile(dir + "dump.sh") {
		t.Format = format
		t.Dump = buildClient("dump.sh")
		t.Load = buildClient("load.sh")
	}
	if hasClassFile(dir + "unpack.sh") {
		t.Unpack = buildCommand(dir + "unpack.sh")
	}
	return t, errors.Join(errs...)
}

func hasClassFile(name string) bool {
	_, err := fs.Stat(classFiles, name)
	return err == nil
}

// readPlainDocuments reads a documents.yaml, in which {{toolsOf "CLASS"}} stands for the tools of another class.
func readPlainDocuments(file string) ([]byte, error) {
	t, err := template.New(path.Base(file)).Funcs(template.FuncMap{"toolsOf": encodeTools}).ParseFS(classFiles, file)
	if err != nil {
		return nil, err
	}

	var text bytes.Buffer
	err = t.Execute(&text, nil)
	return text.Bytes(), err
}

func encodeTools(className string) (string, error) {
	c, err := readClass("classes/" + className)
	if err != nil {
		return "", err
	}
	return encodeJSON(c.Tools)
}
