package lsp

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/txtar"
	"github.com/sourcegraph/jsonrpc2"
	protocol "github.com/tliron/glsp/protocol_3_16"

	"github.com/writ-dev/writ/cmd/writ/internal/base/destination"
	"github.com/writ-dev/writ/cmd/writ/internal/editor/workspace"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang/worker"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == worker.Argument {
		_ = project.ServeWorker(context.Background())
		return
	}
	os.Exit(m.Run())
}

// editor is a client with a server of its own. Files are named relative to dir.
type editor struct {
	testing.TB
	dir   string
	conn  *jsonrpc2.Conn
	texts map[string]string

	mu          sync.Mutex
	diagnostics map[string][]protocol.Diagnostic
	// published counts the notifications of each file. changed is signalled after each.
	published map[string]int
	changed   chan struct{}
}

func startEditor(t testing.TB, archive string) *editor {
	t.Helper()
	e := &editor{TB: t, dir: t.TempDir(), texts: map[string]string{}, diagnostics: map[string][]protocol.Diagnostic{}, published: map[string]int{}, changed: make(chan struct{}, 1)}
	for _, f := range txtar.Parse([]byte(archive)).Files {
		e.write(f.Name, string(f.Data))
	}
	near, far := net.Pipe()
	done := make(chan error)
	go func() {
		done <- Serve(context.Background(), far, Options{Workspace: workspace.Options{
			Config: project.Config{
				Selection: project.Selection{DefaultToAll: true, Follow: &project.Follow{}}, Runtime: project.Runtime{Workers: true},
				Mode: project.SkipPolicies, Check: check.Options{Anywhere: true},
			},
			Report: project.ReportOptions{TargetOf: func(e render.Environment) (check.Target, error) { return destination.Target("", e) }},
		}})
	}()
	e.conn = jsonrpc2.NewConn(context.Background(), jsonrpc2.NewBufferedStream(near, jsonrpc2.VSCodeObjectCodec{}), e)
	t.Cleanup(func() {
		call[*struct{}](e, protocol.MethodShutdown, nil)
		e.notify(protocol.MethodExit, nil)
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	call[json.RawMessage](e, protocol.MethodInitialize, protocol.InitializeParams{})
	return e
}

// Handle implements jsonrpc2.Handler.
func (e *editor) Handle(_ context.Context, _ *jsonrpc2.Conn, r *jsonrpc2.Request) {
	var p protocol.PublishDiagnosticsParams
	if r.Method == protocol.ServerWindowShowMessage && !strings.Contains(string(*r.Params), "The preview is in") {
		e.Errorf("the server says %s", *r.Params)
	}
	if r.Method == protocol.ServerTextDocumentPublishDiagnostics && json.Unmarshal(*r.Params, &p) == nil {
		e.mu.Lock()
		e.diagnostics[e.name(p.URI)] = p.Diagnostics
		e.published[e.name(p.URI)]++
		e.mu.Unlock()
	}
	select {
	case e.changed <- struct{}{}:
	default:
	}
}

func call[R any](e *editor, method string, params any) (result R) {
	e.Helper()
	if err := e.conn.Call(context.Background(), method, params, &result); err != nil {
		e.Fatalf("%s: %v", method, err)
	}
	return result
}

func (e *editor) notify(method string, params any) {
	e.Helper()
	if err := e.conn.Notify(context.Background(), method, params); err != nil {
		e.Fatalf("%s: %v", method, err)
	}
}

func (e *editor) identify(name string) protocol.TextDocumentIdentifier {
	return protocol.TextDocumentIdentifier{URI: locate.FormatURI(filepath.Join(e.dir, name))}
}

func (e *editor) name(uri string) string {
	file, _ := locate.ParseURI(uri)
	name, _ := filepath.Rel(e.dir, file)
	return filepath.ToSlash(name)
}

func (e *editor) write(name, text string) {
	e.Helper()
	file := filepath.Join(e.dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		e.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o700); err != nil {
		e.Fatal(err)
	}
	if _, ok := e.texts[name]; !ok {
		e.texts[name] = text
	}
}

// commit makes the directory a Git repository.
func (e *editor) commit() {
	e.Helper()
	testenv.RequireProgram(e.TB, "git")
	for _, args := range []string{"init -q", "add .", "-c user.name=test -c user.email=test@example.com commit -qm first"} {
		if out, err := exec.CommandContext(e.Context(), "git", append([]string{"-C", e.dir}, strings.Fields(args)...)...).CombinedOutput(); err != nil {
			e.Fatalf("git %s: %v\n%s", args, err, out)
		}
	}
}

func (e *editor) open(name string) {
	e.notify(protocol.MethodTextDocumentDidOpen, protocol.DidOpenTextDocumentParams{TextDocument: protocol.TextDocumentItem{URI: e.identify(name).URI, Text: e.texts[name]}})
	e.wait(func() bool { return e.published[name] > 0 }, "the first diagnostics of "+name)
}

func (e *editor) set(name, text string) {
	e.texts[name] = text
	e.notify(protocol.MethodTextDocumentDidChange, protocol.DidChangeTextDocumentParams{
		TextDocument:   protocol.VersionedTextDocumentIdentifier{TextDocumentIdentifier: e.identify(name)},
		ContentChanges: []any{protocol.TextDocumentContentChangeEventWhole{Text: text}},
	})
}

func (e *editor) replace(name, old, with string) {
	e.Helper()
	if !strings.Contains(e.texts[name], old) {
		e.Fatalf("%s lacks %q:\n%s", name, old, e.texts[name])
	}
	e.set(name, strings.Replace(e.texts[name], old, with, 1))
}

// wait returns once a condition holds. It is evaluated with e.mu held.
func (e *editor) wait(holds func() bool, what string) {
	e.Helper()
	for timeout := time.After(2 * time.Minute); ; {
		e.mu.Lock()
		ok, have := holds(), e.describe()
		e.mu.Unlock()
		if ok {
			return
		}
		select {
		case <-e.changed:
		case <-timeout:
			e.Fatalf("want %s, have:\n%s", what, strings.Join(have, "\n"))
		}
	}
}

// describe returns the diagnostics as "FILE:LINE: MESSAGE", sorted.
func (e *editor) describe() (all []string) {
	for name, diagnostics := range e.diagnostics {
		for _, d := range diagnostics {
			all = append(all, fmt.Sprintf("%s:%d: %s", name, d.Range.Start.Line+1, d.Message))
		}
	}
	slices.Sort(all)
	return all
}

// expect waits until there is one diagnostic for each pattern, and no other. In a pattern,
// "…" stands for any text.
func (e *editor) expect(patterns ...string) {
	e.Helper()
	e.wait(func() bool { return slices.EqualFunc(e.describe(), patterns, matches) }, fmt.Sprintf("%q", patterns))
}

func matches(text, pattern string) bool {
	for part := range strings.SplitSeq(pattern, "…") {
		var ok bool
		if _, text, ok = strings.Cut(text, part); !ok {
			return false
		}
	}
	return true
}

// at returns the place of the "‸" in a part of a file.
func (e *editor) at(name, part string) protocol.TextDocumentPositionParams {
	e.Helper()
	before, after, _ := strings.Cut(part, "‸")
	offset := strings.Index(e.texts[name], before+after)
	if offset < 0 {
		e.Fatalf("%s lacks %q", name, part)
	}
	text := workspace.NewText([]byte(e.texts[name]))
	c := converter{buffers: workspace.Buffers{name: text}}
	return protocol.TextDocumentPositionParams{TextDocument: e.identify(name), Position: c.convert(text.Position(name, offset+len(before)))}
}

// settle waits for the analysis of the current text, however loaded the machine is.
func (e *editor) settle(name string) {
	e.Helper()
	e.mu.Lock()
	published := e.published[name]
	e.mu.Unlock()
	e.set(name, e.texts[name])
	e.wait(func() bool { return e.published[name] > published }, "diagnostics")
}

func (e *editor) expectHover(name, part, pattern string) {
	e.Helper()
	got := call[struct{ Contents struct{ Value string } }](e, protocol.MethodTextDocumentHover, e.at(name, part)).Contents.Value
	if !matches(got, pattern) || pattern == "" && got != "" {
		e.Errorf("hover at %q: want %q, got\n%s", part, pattern, got)
	}
}

type completion struct {
	Label         string
	Documentation string
	TextEdit      protocol.TextEdit
}

func (e *editor) complete(name, part string) (labels []string, all []completion) {
	e.Helper()
	all = call[[]completion](e, protocol.MethodTextDocumentCompletion, e.at(name, part))
	for _, c := range all {
		labels = append(labels, c.Label)
	}
	return labels, all
}

func (e *editor) apply(name string, edit protocol.TextEdit) {
	text, old := workspace.NewText([]byte(e.texts[name])), e.texts[name]
	e.set(name, old[:findOffset(text, edit.Range.Start)]+edit.NewText+old[findOffset(text, edit.Range.End):])
}

func (e *editor) listFixes(name, part string) []protocol.CodeAction {
	e.Helper()
	at := e.at(name, part)
	return call[[]protocol.CodeAction](e, protocol.MethodTextDocumentCodeAction, protocol.CodeActionParams{
		TextDocument: at.TextDocument, Range: protocol.Range{Start: at.Position, End: at.Position}, Context: protocol.CodeActionContext{Only: []string{"quickfix"}},
	})
}

// fix applies the one quick fix at a place, and checks the result.
func (e *editor) fix(name, part, want string) {
	e.Helper()
	actions := e.listFixes(name, part)
	if len(actions) != 1 {
		e.Fatalf("want one fix at %q, got %+v", part, actions)
	}
	for uri, edits := range actions[0].Edit.Changes {
		if e.apply(e.name(uri), edits[0]); !strings.Contains(e.texts[e.name(uri)], want) {
			e.Errorf("want %q in\n%s", want, e.texts[e.name(uri)])
		}
	}
}

func (e *editor) expectDefinition(name, part, want string) {
	e.Helper()
	var got []string
	for _, l := range call[[]protocol.Location](e, protocol.MethodTextDocumentDefinition, e.at(name, part)) {
		got = append(got, fmt.Sprintf("%s:%d", e.name(l.URI), l.Range.Start.Line+1))
	}
	if strings.Join(got, " ") != want {
		e.Errorf("definition at %q: want %q, got %q", part, want, got)
	}
}

func (e *editor) runCommand(command, name string) protocol.DocumentUri {
	e.Helper()
	return call[string](e, protocol.MethodWorkspaceExecuteCommand, protocol.ExecuteCommandParams{Command: command, Arguments: []any{e.identify(name).URI}})
}

// preview returns a function that waits for the preview to match a pattern, and returns it.
func (e *editor) preview(command, name string) func(pattern string) string {
	e.Helper()
	file, _ := locate.ParseURI(e.runCommand(command, name))
	return func(pattern string) string {
		e.Helper()
		var text []byte
		defer func() {
			if e.Failed() {
				e.Logf("the preview is:\n%s", text)
			}
		}()
		e.wait(func() bool { text, _ = os.ReadFile(file); return matches(string(text), pattern) }, "a preview with "+pattern)
		return string(text)
	}
}
