package engine

import (
	"math"
	"strconv"
	"strings"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// importer is the file name that go-jsonnet resolves the import n from.
func (c *compiler) importer(n ast.Node) string {
	if c.file.isInput {
		return ""
	}
	return n.Loc().FileName
}

func (c *compiler) compileImport(n *ast.Import) code {
	m, from := c.m, c.importer(n)
	return func(*frame) value {
		v := m.force(m.importFile(from, n))
		if m.explaining {
			name, _ := m.options.VM.ResolveImport(from, n.File.Value) // it was just imported
			return derive(v, syntax.Position(n.Loc()), step{kind: lang.StepImport, name: name})
		}
		return v
	}
}

func (c *compiler) compileDataImport(n ast.Node, path string, convert func(string) value) code {
	m, from, site := c.m, c.importer(n), c.locate(n.Loc())
	return func(*frame) value {
		content, name, err := m.options.VM.ImportData(from, path)
		if err != nil {
			raiseAt(n, err.Error())
		}
		v := convert(content)
		if m.explaining {
			v = derive(v, site.pos, step{kind: lang.StepImport, name: name})
			return m.attribute(v)
		}
		v.from = site
		return v
	}
}

func splitBytes(s string) value {
	return makeArray(len(s), func(i int) value { return newInteger(int(s[i])) })
}

// importFile returns the value of the file that n imports from the file from.
func (m *Machine) importFile(from string, n *ast.Import) *thunk {
	if t, ok := m.imports[n]; ok {
		return t
	}
	name, err := m.options.VM.ResolveImport(from, n.File.Value)
	if err != nil {
		raiseAt(n, err.Error())
	}
	if m.units[name] == nil && strings.HasSuffix(name, ".json") {
		source, _, _ := m.options.VM.ImportData(from, n.File.Value) // it was just resolved
		m.units[name] = m.loadJSON(name, source)
	}
	if m.units[name] == nil {
		node, _, err := m.options.VM.ImportAST(from, n.File.Value)
		if err != nil {
			raiseAt(n, err.Error())
		}
		m.units[name] = m.compileFile(node, &file{name: name})
	}
	if m.files[name] == nil {
		m.files[name] = m.units[name].newThunk()
	}
	m.imports[n] = m.files[name]
	return m.files[name]
}

// loadJSON reads a JSON file without go-jsonnet's parser, which takes five times the time
// and memory. It returns nil for a file that needs that parser.
func (m *Machine) loadJSON(name, source string) *unit {
	if m.explaining || m.options.Covered != nil || strings.HasPrefix(source, "\ufeff") {
		return nil
	}
	data, err := lang.ParseJSON(name, []byte(source))
	if err != nil {
		return nil
	}
	c := jsonConverter{lines: strings.Split(source, "\n")}
	v := c.convert(&data)
	if c.isInexact {
		return nil
	}
	return &unit{code: func(*frame) value { return v }}
}

type jsonConverter struct {
	lines []string
	// isInexact means that a number may not fit a float64.
	isInexact bool
}

func (c *jsonConverter) convert(data *lang.Value) (v value) {
	switch data.Kind {
	case lang.Null:
		v.data = null{}
	case lang.Bool:
		v = newBoolean(data.Text == "true")
	case lang.String:
		v = newString(data.Text)
	case lang.Number:
		x, err := strconv.ParseFloat(data.Text, 64)
		if x == 0 && c.lines[data.Pos.Line-1][data.Pos.Column-1] == '-' {
			x = math.Copysign(0, -1) // the canonical text has no sign
		}
		c.isInexact = c.isInexact || err != nil || math.Abs(x) >= 1<<53
		v = value{data: number{}, num: x}
	case lang.List:
		v = makeArray(len(data.Items), func(i int) value { return c.convert(&data.Items[i]) })
	case lang.Object:
		members, thunks := make([]member, len(data.Fields)), make([]thunk, len(data.Fields))
		for i := range members {
			f := &data.Fields[i]
			thunks[i].value = c.convert(&f.Value)
			members[i] = member{name: f.Name, hide: ast.ObjectFieldInherit, key: &origin{pos: f.Pos}, ready: &thunks[i]}
		}
		v.data = newObject(members)
	}
	v.from = &origin{pos: data.Pos}
	return v
}
