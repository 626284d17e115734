package lsp

import (
	"context"
	"slices"
	"strings"
	"time"

	protocol "github.com/tliron/glsp/protocol_3_16"

	"github.com/writ-dev/writ/cmd/writ/internal/editor/workspace"
	"github.com/writ-dev/writ/internal/locate"
)

// question is a place in an open file, with the analysis that knows most about it.
type question struct {
	workspace.Cursor
	*converter
	// snapshot is nil if there is no analysis yet.
	snapshot *workspace.Snapshot
}

// ask returns nil for a file that is not open.
func (s *server) ask(ctx context.Context, uri protocol.DocumentUri, at protocol.Position, limit time.Duration) *question {
	file, _ := locate.ParseURI(uri)
	s.mu.Lock()
	buffers := s.buffers
	var sessions []*session
	if d := s.documents[file]; d != nil {
		for _, subject := range d.subjects {
			sessions = append(sessions, s.sessions[subject])
		}
	}
	s.mu.Unlock()
	text := buffers[file]
	if text == nil {
		return nil
	}
	q := &question{File: file, Text: text, Offset: findOffset(text, at), converter: s.newConverter(buffers)}
	for _, x := range sessions {
		if q.snapshot = x.await(ctx, limit); q.snapshot != nil && q.snapshot.HasPrograms(file) {
			break
		}
	}
	return q
}

func (s *server) newQuery(q *question) *workspace.Query {
	return workspace.NewQuery(q.Cursor, q.snapshot, q.buffers, &s.sources)
}

func (s *server) hover(ctx context.Context, p *protocol.HoverParams) (*protocol.Hover, error) {
	q := s.ask(ctx, p.TextDocument.URI, p.Position, patience)
	if q == nil {
		return nil, nil
	}

	description := make(chan string, 1)
	go func() { description <- s.newQuery(q).Describe() }()

	var values string
	var err error
	if q.snapshot != nil {
		values, err = q.snapshot.Hover(ctx, q.Cursor)
	}

	text := strings.TrimSpace(<-description + "\n\n" + values)
	if text == "" {
		return nil, err
	}
	return &protocol.Hover{Contents: protocol.MarkupContent{Kind: protocol.MarkupKindMarkdown, Value: text}}, nil
}

func (s *server) complete(ctx context.Context, p *protocol.CompletionParams) ([]protocol.CompletionItem, error) {
	items := []protocol.CompletionItem{}
	q := s.ask(ctx, p.TextDocument.URI, p.Position, 0)
	if q == nil {
		return items, nil
	}
	for _, c := range s.newQuery(q).Complete() {
		item := protocol.CompletionItem{Label: c.Label, Kind: new(protocol.CompletionItemKindValue), Detail: &c.Detail, TextEdit: q.convertEdit(c.Edit)}
		if c.IsField {
			item.Kind = new(protocol.CompletionItemKindField)
		}
		if c.Documentation != "" {
			item.Documentation = c.Documentation
		}
		items = append(items, item)
	}
	return items, nil
}

func (s *server) findDefinition(ctx context.Context, p *protocol.DefinitionParams) (locations []protocol.Location, _ error) {
	if q := s.ask(ctx, p.TextDocument.URI, p.Position, patience); q != nil && q.snapshot != nil {
		for _, place := range q.snapshot.FindProviders(q.Cursor) {
			locations = append(locations, q.convertLocation(place))
		}
	}
	return locations, nil
}

// actionParams is protocol.CodeActionParams without the diagnostics, which the server knows.
type actionParams struct {
	TextDocument protocol.TextDocumentIdentifier
	Range        protocol.Range
	Context      struct{ Only []protocol.CodeActionKind }
}

func (p *actionParams) wants(kind protocol.CodeActionKind) bool {
	return len(p.Context.Only) == 0 || slices.ContainsFunc(p.Context.Only, func(only string) bool { return strings.HasPrefix(kind+".", only+".") })
}

func (s *server) listActions(ctx context.Context, p *actionParams) (actions []protocol.CodeAction, err error) {
	q := s.ask(ctx, p.TextDocument.URI, p.Range.Start, patience)
	if q == nil || q.snapshot == nil {
		return nil, nil
	}
	var fixes []workspace.Fix
	if p.wants(protocol.CodeActionKindQuickFix) && q.snapshot.Buffers()[q.File] == q.Text {
		fixes, err = s.newQuery(q).ListFixes(ctx, int(p.Range.Start.Line)+1, int(p.Range.End.Line)+1)
	}
	for _, fix := range fixes {
		actions = append(actions, protocol.CodeAction{
			Title: fix.Title, Kind: new(protocol.CodeActionKindQuickFix), Diagnostics: []protocol.Diagnostic{q.convertFinding(fix.Finding)},
			Edit: &protocol.WorkspaceEdit{Changes: map[protocol.DocumentUri][]protocol.TextEdit{q.findURI(fix.Edit.Start.File): {q.convertEdit(fix.Edit)}}},
		})
	}
	for _, command := range []protocol.Command{{Title: "Preview the rendered documents", Command: previewCommand}, {Title: "Preview the difference from HEAD", Command: diffCommand}} {
		kind := protocol.CodeActionKindSource + "." + command.Command
		if command.Arguments = []any{p.TextDocument.URI}; p.wants(kind) && q.snapshot.HasPrograms(q.File) {
			actions = append(actions, protocol.CodeAction{Title: command.Title, Kind: &kind, Command: &command})
		}
	}
	return actions, err
}
