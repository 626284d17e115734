package lsp

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	protocol "github.com/tliron/glsp/protocol_3_16"

	"github.com/writ-dev/writ/cmd/writ/internal/editor/workspace"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/locate"
)

const (
	previewCommand = "writ.preview"
	diffCommand    = "writ.diff"
	// previewChanged tells a client that does not watch files to read a preview again.
	previewChanged = "$/writ/previewChanged"
	previewDir     = "writ-preview-"
)

// previews are files in a private directory, since the protocol has no virtual documents.
type previews struct {
	mu     sync.Mutex
	dir    string
	byPath map[string]*preview
	// paths stay assigned, so that a preview reopens in the same buffer.
	paths map[[2]string]string
}

// preview is the output of a command for a source file.
type preview struct {
	command, source, path string

	mu sync.Mutex
	// good is the last output without an error, and written the file's content.
	good, written []byte
}

func (all *previews) open(command, source string) (_ *preview, err error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.dir == "" {
		if all.dir, err = os.MkdirTemp("", previewDir); err != nil {
			return nil, err
		}
		all.byPath, all.paths = map[string]*preview{}, map[[2]string]string{}
	}
	key := [2]string{command, source}
	if all.paths[key] == "" {
		extension := map[string]string{previewCommand: ".rendered.yaml", diffCommand: ".diff"}[command]
		all.paths[key] = filepath.Join(all.dir, strconv.Itoa(len(all.paths)+1)+"-"+filepath.Base(source)+extension)
	}
	path := all.paths[key]
	if all.byPath[path] == nil {
		all.byPath[path] = &preview{command: command, source: source, path: path}
	}
	return all.byPath[path], nil
}

// isPreview also knows those of another server: an editor may start one for their directory.
func isPreview(file string) bool {
	return strings.HasPrefix(filepath.Base(filepath.Dir(file)), previewDir)
}

// close stops updating a preview that the editor has closed.
func (all *previews) close(path string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.byPath, path)
}

func (all *previews) list() []*preview {
	all.mu.Lock()
	defer all.mu.Unlock()
	return slices.Collect(maps.Values(all.byPath))
}

func (all *previews) remove() {
	all.mu.Lock()
	defer all.mu.Unlock()
	clear(all.byPath)
	if all.dir != "" {
		_ = os.RemoveAll(all.dir) // it is in the temporary directory
	}
}

// write updates the file, and reports whether it has changed.
func (p *preview) write(ctx context.Context, snapshot *workspace.Snapshot) (bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var text []byte
	var err error
	if p.command == diffCommand {
		text, err = snapshot.Diff(ctx, p.source)
	} else {
		text = snapshot.Preview(p.source)
	}
	switch {
	case ctx.Err() != nil:
		return false, nil
	case err == nil:
		p.good = text
	case p.good == nil:
		text = fmt.Appendf(nil, "%v\n", err)
	default:
		text = fmt.Appendf(nil, "%v\n\nThe last good difference:\n\n%s", err, p.good)
	}
	if p.written != nil && bytes.Equal(text, p.written) {
		return false, nil
	}
	p.written = text
	return true, atomicfile.WriteOutput(p.path, text, 0o600)
}

// refreshPreviews updates those of the open files that a session has programs for.
func (s *server) refreshPreviews(ctx context.Context, snapshot *workspace.Snapshot) {
	for _, p := range s.previews.list() {
		if snapshot.Buffers()[p.source] == nil || !snapshot.HasPrograms(p.source) {
			continue
		}
		if isChanged, err := p.write(ctx, snapshot); err != nil {
			s.warn(ctx, err)
		} else if isChanged {
			s.send(context.WithoutCancel(ctx), previewChanged, protocol.TextDocumentIdentifier{URI: locate.FormatURI(p.path)})
		}
	}
}

type commandParams struct {
	Command   string
	Arguments []protocol.DocumentUri
}

// showPreview writes a preview, asks the client to show it, and returns its URI.
func (s *server) showPreview(ctx context.Context, p *commandParams) (protocol.DocumentUri, error) {
	if p.Command != previewCommand && p.Command != diffCommand || len(p.Arguments) != 1 {
		return "", fmt.Errorf("want the command %s or %s, with the URI of an open file", previewCommand, diffCommand)
	}
	q := s.ask(ctx, p.Arguments[0], protocol.Position{}, patience)
	if q == nil || q.snapshot == nil || !q.snapshot.HasPrograms(q.File) {
		return "", fmt.Errorf("no program that reads %s has rendered yet", p.Arguments[0])
	}
	preview, err := s.previews.open(p.Command, q.File)
	if err == nil {
		_, err = preview.write(ctx, q.snapshot)
	}
	if err != nil {
		return "", err
	}
	uri := locate.FormatURI(preview.path)
	if !s.capabilities.Window.ShowDocument.Support {
		s.send(ctx, protocol.ServerWindowShowMessage, protocol.ShowMessageParams{Type: protocol.MessageTypeInfo, Message: "The preview is in " + preview.path})
		return uri, nil
	}
	return uri, s.conn.Call(ctx, protocol.ServerWindowShowDocument, protocol.ShowDocumentParams{URI: uri, TakeFocus: new(true)}, nil)
}
