// Package lsp serves the Language Server Protocol. It keeps the open buffers, schedules
// their analysis, and translates: package workspace has the answers.
package lsp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"sync"

	"github.com/sourcegraph/jsonrpc2"
	protocol "github.com/tliron/glsp/protocol_3_16"

	"github.com/writ-dev/writ/cmd/writ/internal/editor/dataflow"
	"github.com/writ-dev/writ/cmd/writ/internal/editor/workspace"
	"github.com/writ-dev/writ/internal/locate"
)

// Options configure Serve.
type Options struct {
	Workspace workspace.Options
	Version   string
}

// codeCancelled is the protocol's RequestCancelled.
const codeCancelled = -32800

// server is one connection.
type server struct {
	// sources has its own lock.
	sources dataflow.Cache

	Options
	conn *jsonrpc2.Conn
	// tasks has the goroutines of requests and sessions. exit ends the connection.
	tasks sync.WaitGroup
	exit  func()

	mu           sync.Mutex
	capabilities *capabilities // nil before initialize
	isShutDown   bool
	// buffers is replaced, never changed. documents has the same keys.
	buffers   workspace.Buffers
	documents map[string]*document
	sessions  map[workspace.Subject]*session
	requests  map[jsonrpc2.ID]context.CancelFunc
	previews  previews

	publisher publisher
}

// document is an open file.
type document struct {
	uri      protocol.DocumentUri
	subjects []workspace.Subject
}

// Serve answers one client until it exits or ctx ends.
func Serve(ctx context.Context, stream io.ReadWriteCloser, o Options) error {
	ctx, cancel := context.WithCancel(ctx)
	s := &server{
		Options: o, exit: cancel, buffers: workspace.Buffers{}, documents: map[string]*document{},
		sessions: map[workspace.Subject]*session{}, requests: map[jsonrpc2.ID]context.CancelFunc{},
		publisher: publisher{bySession: map[*session]map[protocol.DocumentUri][]protocol.Diagnostic{}, sent: map[*session]workspace.Buffers{}},
	}
	s.mu.Lock() // no message is handled before conn is set
	s.conn = jsonrpc2.NewConn(ctx, jsonrpc2.NewBufferedStream(stream, jsonrpc2.VSCodeObjectCodec{}), s)
	s.mu.Unlock()
	select {
	case <-s.conn.DisconnectNotify():
	case <-ctx.Done():
	}
	cancel()
	s.mu.Lock() // no task starts from here on
	isShutDown := s.isShutDown
	s.mu.Unlock()
	_ = s.conn.Close() // it may be closed already
	s.tasks.Wait()
	s.previews.remove()
	if !isShutDown {
		return errors.New("the editor disconnected without a shutdown request")
	}
	return nil
}

// handler is a method with its parameters still encoded.
type handler func(*server, context.Context, json.RawMessage) (any, error)

func handle[P, R any](method func(*server, context.Context, *P) (R, error)) handler {
	return func(s *server, ctx context.Context, raw json.RawMessage) (any, error) {
		var params P
		if err := json.Unmarshal(raw, &params); err != nil {
			return nil, &jsonrpc2.Error{Code: jsonrpc2.CodeInvalidParams, Message: err.Error()}
		}
		return method(s, ctx, &params)
	}
}

func notify[P any](method func(*server, context.Context, *P)) handler {
	return handle(func(s *server, ctx context.Context, params *P) (*struct{}, error) {
		method(s, ctx, params)
		return nil, nil
	})
}

// ordered are the methods that change the server. They run in the order of arrival, with
// s.mu held, and do not wait.
var ordered = map[string]handler{
	protocol.MethodInitialize:                     handle((*server).initialize),
	protocol.MethodInitialized:                    notify((*server).watchFiles),
	protocol.MethodShutdown:                       notify((*server).shutDown),
	protocol.MethodExit:                           notify(func(s *server, _ context.Context, _ *struct{}) { s.exit() }),
	protocol.MethodCancelRequest:                  notify((*server).cancelRequest),
	protocol.MethodTextDocumentDidOpen:            notify((*server).open),
	protocol.MethodTextDocumentDidChange:          notify((*server).change),
	protocol.MethodTextDocumentDidClose:           notify((*server).close),
	protocol.MethodTextDocumentDidSave:            notify((*server).reload),
	protocol.MethodWorkspaceDidChangeWatchedFiles: notify((*server).reload),
}

// queries run concurrently, and can be cancelled.
var queries = map[string]handler{
	protocol.MethodTextDocumentHover:       handle((*server).hover),
	protocol.MethodTextDocumentCompletion:  handle((*server).complete),
	protocol.MethodTextDocumentDefinition:  handle((*server).findDefinition),
	protocol.MethodTextDocumentCodeAction:  handle((*server).listActions),
	protocol.MethodWorkspaceExecuteCommand: handle((*server).showPreview),
}

// Handle implements jsonrpc2.Handler.
func (s *server) Handle(ctx context.Context, _ *jsonrpc2.Conn, r *jsonrpc2.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	params := json.RawMessage("{}")
	if r.Params != nil {
		params = *r.Params
	}
	var result any
	var err error
	switch query := queries[r.Method]; {
	case s.capabilities == nil && r.Method != protocol.MethodInitialize && r.Method != protocol.MethodExit:
		err = &jsonrpc2.Error{Code: -32002, Message: "the server is not initialized"}
	case ordered[r.Method] != nil:
		result, err = ordered[r.Method](s, ctx, params)
	case query == nil:
		err = &jsonrpc2.Error{Code: jsonrpc2.CodeMethodNotFound, Message: "unknown method " + r.Method}
	case !r.Notif:
		s.startQuery(ctx, r, query, params)
		return
	}
	if !r.Notif {
		s.tasks.Go(func() { s.reply(ctx, r, result, err) })
	} else if ordered[r.Method] != nil && err != nil {
		s.tasks.Go(func() { s.warn(ctx, fmt.Errorf("ignored %s: %w", r.Method, err)) })
	}
}

func (s *server) startQuery(ctx context.Context, r *jsonrpc2.Request, query handler, params json.RawMessage) {
	cancellable, cancel := context.WithCancel(ctx)
	s.requests[r.ID] = cancel
	s.tasks.Go(func() {
		defer cancel()
		result, err := query(s, cancellable, params)
		s.mu.Lock()
		delete(s.requests, r.ID)
		s.mu.Unlock()
		if cancellable.Err() != nil {
			err = &jsonrpc2.Error{Code: codeCancelled, Message: "cancelled"}
		}
		s.reply(ctx, r, result, err)
	})
}

// reply and send ignore errors: a broken connection ends Serve.
func (s *server) reply(ctx context.Context, r *jsonrpc2.Request, result any, err error) {
	if err == nil {
		_ = s.conn.Reply(ctx, r.ID, result)
		return
	}
	failure, ok := errors.AsType[*jsonrpc2.Error](err)
	if !ok {
		failure = &jsonrpc2.Error{Code: jsonrpc2.CodeInternalError, Message: err.Error()}
	}
	_ = s.conn.ReplyWithError(ctx, r.ID, failure)
}

func (s *server) send(ctx context.Context, method string, params any) {
	_ = s.conn.Notify(ctx, method, params)
}

func (s *server) warn(ctx context.Context, err error) {
	s.send(ctx, protocol.ServerWindowShowMessage, protocol.ShowMessageParams{Type: protocol.MessageTypeError, Message: "writ: " + err.Error()})
}

func (s *server) cancelRequest(_ context.Context, p *struct{ ID jsonrpc2.ID }) {
	if cancel := s.requests[p.ID]; cancel != nil {
		cancel()
	}
}

// initializeParams has only what the server uses, so that newer clients' additions cannot
// make it fail.
type initializeParams struct {
	Capabilities capabilities
}

type capabilities struct {
	Window struct {
		ShowDocument struct{ Support bool }
	}
	Workspace struct {
		DidChangeWatchedFiles struct{ DynamicRegistration bool }
	}
}

func (s *server) initialize(_ context.Context, p *initializeParams) (protocol.InitializeResult, error) {
	s.capabilities = &p.Capabilities
	return protocol.InitializeResult{
		ServerInfo: &protocol.InitializeResultServerInfo{Name: "writ", Version: &s.Version},
		Capabilities: protocol.ServerCapabilities{
			TextDocumentSync:       protocol.TextDocumentSyncOptions{OpenClose: new(true), Change: new(protocol.TextDocumentSyncKindFull), Save: true},
			CompletionProvider:     &protocol.CompletionOptions{TriggerCharacters: []string{`"`, "'"}},
			ExecuteCommandProvider: &protocol.ExecuteCommandOptions{Commands: []string{previewCommand, diffCommand}},
			HoverProvider:          true,
			DefinitionProvider:     true,
			CodeActionProvider:     true,
		},
	}, nil
}

// shutDown cleans up at once: some editors kill the server after its answer.
func (s *server) shutDown(context.Context, *struct{}) {
	s.isShutDown = true
	s.previews.remove()
}

// watchFiles asks the client to report changes on disk, such as a checkout.
func (s *server) watchFiles(ctx context.Context, _ *struct{}) {
	if !s.capabilities.Workspace.DidChangeWatchedFiles.DynamicRegistration {
		return
	}
	watchers := []protocol.FileSystemWatcher{{GlobPattern: "**/*.{cue,jsonnet,libsonnet,yaml,yml,json}"}}
	s.tasks.Go(func() {
		// If it refuses, changes are noticed after the next edit or save.
		_ = s.conn.Call(ctx, protocol.ServerClientRegisterCapability, protocol.RegistrationParams{Registrations: []protocol.Registration{{
			ID: "sources", Method: protocol.MethodWorkspaceDidChangeWatchedFiles, RegisterOptions: protocol.DidChangeWatchedFilesRegistrationOptions{Watchers: watchers},
		}}}, nil)
	})
}

func (s *server) open(ctx context.Context, p *protocol.DidOpenTextDocumentParams) {
	file, ok := locate.ParseURI(p.TextDocument.URI)
	if !ok || isPreview(file) {
		return
	}
	s.documents[file] = &document{uri: p.TextDocument.URI, subjects: workspace.FindSubjects(s.Workspace, file)}
	s.setBuffer(file, workspace.NewText([]byte(p.TextDocument.Text)))
	s.updateSessions(ctx, workspace.Reload)
}

func (s *server) change(ctx context.Context, p *protocol.DidChangeTextDocumentParams) {
	file, _ := locate.ParseURI(p.TextDocument.URI)
	text := s.buffers[file]
	if text == nil {
		return
	}
	for _, change := range p.ContentChanges {
		switch c := change.(type) {
		case protocol.TextDocumentContentChangeEventWhole:
			text = workspace.NewText([]byte(c.Text))
		case protocol.TextDocumentContentChangeEvent:
			old := text.String()
			start := findOffset(text, c.Range.Start)
			text = workspace.NewText([]byte(old[:start] + c.Text + old[max(start, findOffset(text, c.Range.End)):]))
		}
	}
	s.setBuffer(file, text)
	s.updateSessions(ctx, workspace.Quick)
}

func (s *server) close(ctx context.Context, p *protocol.DidCloseTextDocumentParams) {
	if file, _ := locate.ParseURI(p.TextDocument.URI); s.documents[file] != nil {
		delete(s.documents, file)
		s.setBuffer(file, nil)
		s.updateSessions(ctx, workspace.Reload)
	} else {
		s.previews.close(file)
	}
}

// reload also finds the subjects again: a new file or project file may have been saved.
func (s *server) reload(ctx context.Context, _ *struct{}) {
	for file, d := range s.documents {
		d.subjects = workspace.FindSubjects(s.Workspace, file)
	}
	s.updateSessions(ctx, workspace.Reload)
}

func (s *server) setBuffer(file string, text *workspace.Text) {
	if s.buffers = maps.Clone(s.buffers); text != nil {
		s.buffers[file] = text
	} else {
		delete(s.buffers, file)
	}
}
