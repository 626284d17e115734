package tool

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/template/parse"
)

// The template function keys returns a random order, and two runs often agree by chance.
// So helm gets a copy of the chart in which every call is followed by sortAlpha. That is
// one of the orders that the chart itself can produce.

var keysCall = regexp.MustCompile(`[{(|\s=-]keys[\s)|}]`)

func mayCallKeys(name string, data []byte) bool {
	return strings.Contains(name, "templates/") && bytes.Contains(data, []byte("keys")) && keysCall.Match(data)
}

// rewriteTemplates rewrites the copied templates, including those in archives.
func (f *chartFiles) rewriteTemplates() error {
	if !f.usesKeys && !f.answersLookups() {
		return nil
	}

	root, err := os.OpenRoot(filepath.Join(f.Dir, moduleDir))
	if err != nil {
		return err
	}
	defer root.Close()

	return fs.WalkDir(root.FS(), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		data, err := root.ReadFile(name)
		if err != nil {
			return err
		}

		inChart := strings.TrimPrefix(name, f.chart.Path+"/")
		sorted, err := f.rewriteFile(inChart, data, name == f.chart.Path)
		if err != nil || bytes.Equal(sorted, data) {
			return err
		}
		return root.WriteFile(name, sorted, 0o600)
	})
}

// Paths inside a chart. Other files are data, even if they look like templates.
var (
	templatePath = regexp.MustCompile(`^(charts/[^/]+/)*templates/`)
	subchartPath = regexp.MustCompile(`^(charts/[^/]+/)*charts/[^/]+\.tgz$`)
)

func (f *chartFiles) rewriteFile(name string, data []byte, isArchive bool) ([]byte, error) {
	switch {
	case isArchive || subchartPath.MatchString(name):
		return rewriteArchive(data, func(name string, content []byte) ([]byte, error) {
			return f.rewriteFile(name, content, false)
		})
	case !templatePath.MatchString(name):
		return data, nil
	}

	if mayCallKeys(name, data) {
		data = sortKeys(data)
	}
	if f.answersLookups() && lookupCall.Match(data) {
		data = f.redirectLookups(data)
	}
	return data, nil
}

func sortKeys(text []byte) []byte { return rewriteCalls(text, "keys", "keys", " | sortAlpha ") }

// rewriteCalls gives each call of a function another name, and a suffix. It keeps the template's lines,
// so that helm's errors name the right ones. It leaves a syntax error to helm.
func rewriteCalls(text []byte, function, name, suffix string) []byte {
	trees, err := parseTemplate(text)
	if err != nil {
		return text
	}

	type edit struct {
		start, end int
		text       string
	}
	var edits []edit
	for _, tree := range trees {
		for _, start := range findCalls(tree.Root, function) {
			end := findCommandEnd(text, start)
			edits = append(edits, edit{start, start + len(function), name}, edit{end, end, suffix})
		}
	}
	slices.SortFunc(edits, func(a, b edit) int { return b.start - a.start })

	text = slices.Clone(text)
	for _, e := range edits {
		text = slices.Replace(text, e.start, e.end, []byte(e.text)...)
	}
	return text
}

func parseTemplate(text []byte) (map[string]*parse.Tree, error) {
	trees := map[string]*parse.Tree{}
	top := parse.New("")
	top.Mode = parse.SkipFuncCheck
	_, err := top.Parse(string(text), "", "", trees)
	return trees, err
}

// findCalls returns the offsets of the commands that call a function.
func findCalls(node parse.Node, name string) (starts []int) {
	var children []parse.Node
	switch n := node.(type) {
	case *parse.ListNode:
		if n != nil {
			children = n.Nodes
		}
	case *parse.ActionNode:
		children = []parse.Node{n.Pipe}
	case *parse.TemplateNode:
		children = []parse.Node{n.Pipe}
	case *parse.ChainNode:
		children = []parse.Node{n.Node}
	case *parse.IfNode:
		children = []parse.Node{n.Pipe, n.List, n.ElseList}
	case *parse.RangeNode:
		children = []parse.Node{n.Pipe, n.List, n.ElseList}
	case *parse.WithNode:
		children = []parse.Node{n.Pipe, n.List, n.ElseList}
	case *parse.PipeNode:
		if n == nil {
			break
		}
		for _, command := range n.Cmds {
			if function, ok := command.Args[0].(*parse.IdentifierNode); ok && function.Ident == name {
				starts = append(starts, int(function.Pos))
			}
			children = append(children, command.Args...)
		}
	}

	for _, child := range children {
		starts = append(starts, findCalls(child, name)...)
	}
	return starts
}

// commandToken matches the literals and delimiters of a template's action.
var commandToken = regexp.MustCompile("`[^`]*`" + `|"(\\.|[^"\\])*"|'(\\.|[^'\\])*'|[()|]|-?\}\}`)

// findCommandEnd returns the offset after a command's arguments, which the parser does not record.
func findCommandEnd(text []byte, offset int) int {
	for depth := 0; ; {
		token := commandToken.FindIndex(text[offset:]) // a parsed action has its end
		switch first := text[offset+token[0]]; {
		case first == '(':
			depth++
		case depth == 0 && strings.ContainsRune(")|-}", rune(first)):
			return offset + token[0]
		case first == ')':
			depth--
		}
		offset += token[1]
	}
}
