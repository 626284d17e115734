package lsp

import (
	"regexp"
	"unicode/utf16"

	protocol "github.com/tliron/glsp/protocol_3_16"

	"github.com/writ-dev/writ/cmd/writ/internal/editor/workspace"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// findOffset converts a position, which counts UTF-16 code units.
func findOffset(text *workspace.Text, p protocol.Position) int {
	line := text.Line(int(p.Line) + 1)
	column, units := len(line), 0
	for i, r := range string(line) {
		if units >= int(p.Character) {
			column = i
			break
		}
		units += utf16.RuneLen(r)
	}
	return text.Offset(diag.Position{Line: int(p.Line) + 1, Column: column + 1})
}

// converter converts positions in open buffers, and in files on disk.
type converter struct {
	buffers workspace.Buffers
	// uris has the client's spelling for open files.
	uris  map[string]protocol.DocumentUri
	saved map[string]*workspace.Text
}

func (s *server) newConverter(buffers workspace.Buffers) *converter {
	c := &converter{buffers, map[string]protocol.DocumentUri{}, map[string]*workspace.Text{}}
	s.mu.Lock()
	defer s.mu.Unlock()
	for file, d := range s.documents {
		c.uris[file] = d.uri
	}
	return c
}

func (c *converter) findURI(file string) protocol.DocumentUri {
	if uri, ok := c.uris[file]; ok {
		return uri
	}
	return locate.FormatURI(file)
}

func (c *converter) readLine(p diag.Position) []byte {
	if text := c.buffers[p.File]; text != nil {
		return text.Line(max(p.Line, 1))
	}
	if c.saved[p.File] == nil {
		data, _ := lang.ReadSourceFile(p.File) // then columns are 0
		c.saved[p.File] = workspace.NewText(lang.DecodeText(data))
	}
	return c.saved[p.File].Line(max(p.Line, 1))
}

func (c *converter) convert(p diag.Position) protocol.Position {
	line := c.readLine(p)
	before := string(line[:min(max(p.Column-1, 0), len(line))])
	return protocol.Position{Line: protocol.UInteger(max(p.Line-1, 0)), Character: protocol.UInteger(lang.CountUTF16(before))}
}

var token = regexp.MustCompile(`^("[^"]*"|'[^']*'|[-\w#$./]+|.)`)

// convertToken returns the range of the word or string at a position, or of its line if it
// has no column.
func (c *converter) convertToken(p diag.Position) protocol.Range {
	line, end := c.readLine(p), p
	if end.Column = len(line) + 1; p.Column > 0 && p.Column <= len(line) {
		end.Column = p.Column + len(token.Find(line[p.Column-1:]))
	}
	return protocol.Range{Start: c.convert(p), End: c.convert(end)}
}

func (c *converter) convertLocation(p diag.Position) protocol.Location {
	return protocol.Location{URI: c.findURI(p.File), Range: c.convertToken(p)}
}

func (c *converter) convertEdit(e workspace.Edit) protocol.TextEdit {
	return protocol.TextEdit{Range: protocol.Range{Start: c.convert(e.Start), End: c.convert(e.End)}, NewText: e.Text}
}
