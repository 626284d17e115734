package cue

import (
	"bytes"
	"slices"

	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/internal/recent"
)

// syntaxCache keeps the syntax trees of one program for the next, which in an editor
// differs in one file. The zero value is empty.
type syntaxCache struct {
	files recent.Map[string, cachedSyntax]
}

type cachedSyntax struct {
	data []byte
	file *ast.File
	// unresolved are the names that the parser has left to the package.
	unresolved []*ast.Ident
}

// trim drops the files that were not used since the last call. A program that fails to
// load has not used all of its files.
func (c *syntaxCache) trim() {
	c.files.Trim()
}

// parse is l.parseNew. A tree that it returns again is taken from its last program.
func (c *syntaxCache) parse(l *loader, name string) (*ast.File, error) {
	data, err := l.reader.ReadFile(name)
	if c == nil || err != nil || l.meter != nil {
		return l.parseNew(name)
	}

	cached, ok := c.files.Find(name)
	if !ok || !bytes.Equal(cached.data, data) {
		f, err := l.parseNew(name)
		isChangedByLoader := l.embeds[name] || bytes.Contains(normalizeSource(data), []byte("@tag"))
		if err != nil || isChangedByLoader {
			return f, err
		}
		cached = cachedSyntax{data, f, slices.Clone(f.Unresolved)}
	}

	for _, ident := range cached.unresolved {
		ident.Node = nil
		ident.Scope = nil
	}
	cached.file.Unresolved = slices.Clone(cached.unresolved)

	c.files.Keep(name, cached)
	return cached.file, nil
}
