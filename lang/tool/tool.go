// Package tool renders Helm charts with the user's helm, and kustomizations with
// kustomize's library.
//
// A tool never sees the module. It runs on a private copy of the files that were
// read through a lang.Reader, so the read set is complete and no symlink leads
// out. The copy for kustomize is in memory, and package confine keeps helm inside its
// copy. References to anything else are also refused before the tool starts, which gives
// better messages and is the only protection on systems without confinement. helm itself
// is recorded in the read set, and inherits the limits of this process.
package tool

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/internal/confine"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/internal/command"
)

const (
	codeMissing    = "TOOL001"
	codeFailed     = "TOOL002"
	codeExternal   = "TOOL003"
	codeUnstable   = "TOOL004"
	codeUnconfined = "TOOL005"
	codeRevision   = "TOOL007"

	moduleDir  = "module" // the copy, in the private directory
	maxMessage = 4000
)

// workspace is a tool with its copy of the module's files. If it has neither a Command
// nor memory, the files are only listed.
type workspace struct {
	*command.Command // helm
	memory           memoryFiles
	reader           *lang.Reader
	copied           map[string]bool
}

func newMemoryWorkspace(r *lang.Reader) *workspace {
	return &workspace{memory: memoryFiles{}, reader: r, copied: map[string]bool{}}
}

func (w *workspace) isListing() bool { return w.Command == nil && w.memory == nil }

func openHelm(ctx context.Context, r *lang.Reader, file string) (*workspace, error) {
	c, err := command.Reopen(ctx, "helm")
	refusal, refused := errors.AsType[*confine.Error](err)
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return nil, newError(codeMissing, file, "helm is not installed, or not in PATH", "run 'brew install helm' or 'go install helm.sh/helm/v4/cmd/helm@latest'")
	case err != nil && ctx.Err() != nil:
		return nil, ctx.Err()
	case refused:
		return nil, newError(codeUnconfined, file, "cannot run helm: "+refusal.Error(), refusal.Hint)
	case err != nil:
		return nil, newError(codeMissing, file, "cannot run helm: "+err.Error(), "put the executable itself in PATH, not a version manager's shim, and make TMPDIR writable")
	}

	r.RecordTool("helm", c.Identity)
	return &workspace{Command: c, reader: r, copied: map[string]bool{}}, nil
}

func newError(code, file, message, hint string) diag.List {
	return diag.List{{Code: code, Pos: diag.Position{File: file}, Message: message, Hint: hint}}
}

// copyFile copies a file that the file from refers to, and returns its content.
func (w *workspace) copyFile(from, name string) ([]byte, error) {
	data, err := w.reader.ReadFile(name)
	if err == nil && !w.copied[name] {
		w.copied[name] = true
		err = w.writeFile(path.Join(moduleDir, name), data)
	}
	if err != nil {
		return nil, lang.Failure(diag.Position{File: from}, name, err)
	}
	return data, nil
}

func (w *workspace) writeFile(name string, data []byte) error {
	if w.memory != nil {
		w.memory.add(name, data)
	}
	if w.Command == nil {
		return nil
	}

	local, err := filepath.Localize(name)
	if err != nil {
		return err
	}
	file := filepath.Join(w.Dir, local)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return os.WriteFile(file, data, 0o600)
}

var outOfMemory = regexp.MustCompile(`fatal error: .*(out of memory|cannot allocate memory)|pthread_create failed`)

// systemFailure matches the errors that the machine causes, and that may not happen again.
var systemFailure = regexp.MustCompile(`no space left|quota exceeded|too many open files|permission denied|not permitted|cannot allocate|temporarily unavailable|input/output error|read-only file system`)

// diagnoseFailure reports a failed run of helm at file.
func (w *workspace) diagnoseFailure(file string, err error) diag.List {
	message := err.Error()
	switch {
	case errors.Is(err, command.ErrTooLarge):
		return newError("LANG105", file, "helm: "+message, "look for a loop that generates too much")
	case errors.Is(err, command.ErrMemory) || outOfMemory.MatchString(message):
		return newError(lang.CodeMemory, file, "helm exceeded the memory limit", "raise the limit: --memory, or limits.memory in writ.yaml")
	}
	_, after, isVerdict := strings.Cut(message, "Error: ")
	if isVerdict {
		message = after // warnings come first
	}
	message, _, _ = strings.Cut(message, "Use --debug flag")

	failure := newError(codeFailed, file, "helm: "+tidyMessage(message, filepath.Join(w.Dir, moduleDir)), "")
	if isVerdict && !systemFailure.MatchString(message) {
		failure[0].Cause = diag.Refused
	}
	return failure
}

// tidyMessage returns a tool's message on one line, with paths relative to root.
func tidyMessage(message, root string) string {
	message = strings.NewReplacer(root+string(filepath.Separator), "", root, ".").Replace(message[:min(len(message), maxMessage)])
	return strings.Join(strings.Fields(message), " ")
}

var separator = regexp.MustCompile(`(?m)^---[ \t\r]*(#.*)?$`)

// printed is a document of a tool's output, with its text.
type printed struct {
	lang.Value
	text string
}

// parseOutput reads a tool's output as Helm and kubectl would: unlike in a source
// file, a key may be repeated. locate names the file behind a document.
func parseOutput(out []byte, locate func(document string) diag.Position) (documents []printed, _ error) {
	for _, text := range separator.Split(string(out), -1) {
		pos := locate(text)
		v, err := parseDocument(text)
		if err != nil {
			return nil, diag.Errorf(pos, codeFailed, "the output is not valid YAML: %v", err)
		}
		if v.Kind != lang.Null && (v.Kind != lang.Object || len(v.Fields) > 0) {
			setPositions(&v, pos)
			documents = append(documents, printed{v, text})
		}
	}
	return documents, nil
}

func parseDocument(text string) (lang.Value, error) {
	data, err := yaml.YAMLToJSON([]byte(text))
	if err != nil {
		return lang.Value{}, err
	}
	return lang.ParseJSON("", data)
}

func listValues(documents []printed) []lang.Value {
	values := make([]lang.Value, len(documents))
	for i, d := range documents {
		values[i] = d.Value
	}
	return values
}

func nameDocument(v lang.Value) string {
	kind, _ := v.Field("kind")
	name, _ := v.At(".metadata.name")
	return strings.TrimSpace(kind.Text + " " + name.Text)
}

func setPositions(v *lang.Value, pos diag.Position) {
	v.Pos = pos
	for i := range v.Items {
		setPositions(&v.Items[i], pos)
	}
	for i := range v.Fields {
		v.Fields[i].Pos = pos
		setPositions(&v.Fields[i].Value, pos)
	}
}
