package tagged

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/internal/spelling"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Read fills the struct that into points to from a document, and returns all that is wrong.
func (d Definition) Read(document *yaml.Node, into any) diag.List {
	r := &reader{Definition: d}
	r.read(place{node: document, field: field{options: []string{"null"}}}, reflect.ValueOf(into).Elem())
	return r.problems
}

type reader struct {
	Definition
	problems diag.List
}

// A place is a node with its context.
type place struct {
	node, key *yaml.Node
	path      string
	field     field
}

// resolve returns the node that an alias stands for.
func (p place) resolve() *yaml.Node {
	if p.node.Kind == yaml.AliasNode {
		return p.node.Alias
	}
	return p.node
}

func (r *reader) locate(n *yaml.Node) diag.Position {
	return diag.Position{File: r.File, Line: n.Line, Column: n.Column}
}

// report adds an error, unless it is nil.
func (r *reader) report(p place, err error) {
	if list, ok := errors.AsType[diag.List](err); ok || err == nil {
		r.problems = append(r.problems, list...)
		return
	}

	problem, _ := errors.AsType[Problem](err)
	if problem.Field != "" {
		p.path = lang.JoinField(p.path, problem.Field)
		pairs := p.resolve().Content
		for i := 0; i+1 < len(pairs); i += 2 {
			if pairs[i].Value == problem.Field {
				p.node = pairs[i+1]
			}
		}
	}
	r.problems = append(r.problems, diag.Diagnostic{Code: r.Code, Pos: r.locate(p.node), Path: p.path, Message: err.Error(), Hint: problem.Hint})
}

func (r *reader) read(p place, v reflect.Value) {
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}

	c := r.findConversion(v.Type())
	if c.convert == nil {
		r.readAsWritten(p, v)
		return
	}

	earlier := len(r.problems)
	from := reflect.New(c.from).Elem()
	if r.readAsWritten(p, from); len(r.problems) == earlier {
		to, err := c.convert(from)
		v.Set(reflect.ValueOf(to))
		r.report(p, err)
	}
}

func (r *reader) readAsWritten(p place, v reflect.Value) {
	switch r.findShape(v.Type(), p.field) {
	case anything:
		v.Set(reflect.ValueOf(*p.resolve()))
	case scalar:
		r.report(p, r.readScalar(p, v))
	case list:
		r.readList(p, v)
	case dictionary:
		r.readDictionary(p, v)
	case record:
		r.readRecord(p, v)
	}

	if v.Kind() == reflect.Struct {
		r.setOption(v, "pos", r.locate(p.node))
		r.setOption(v, "path", p.path)
	}
}

func (r *reader) setOption(v reflect.Value, option string, value any) {
	if f, ok := findOption(v.Type(), option); ok {
		v.FieldByIndex(f.Index).Set(reflect.ValueOf(value))
	}
}

func (r *reader) readScalar(p place, v reflect.Value) (err error) {
	n, format, values := p.resolve(), r.Formats[p.field.Tag.Get("is")], p.field.listValues()
	isNull := n.Tag == "!!null" && p.node != p.key

	switch {
	case v.Kind() == reflect.Bool && format == nil:
		if isNull || n.Decode(v.Addr().Interface()) != nil {
			return Errorf("must be true or false")
		}
		return nil
	case n.Kind != yaml.ScalarNode || isNull:
		return Errorf("must be a string")
	case n.Value == "" && p.field.has("empty"):
		return nil
	case n.Value == "": // an unset variable of a template leaves it behind
		return Errorf("must not be empty").WithHint("set it or remove it")
	case len(values) > 0 && !slices.Contains(values, n.Value):
		return Errorf("unknown value %.100q", n.Value).WithHint("use one of: " + strings.Join(values, ", "))
	}

	var value any = n.Value
	if format != nil {
		if value, err = format(n.Value); err != nil {
			return err
		}
	}
	v.Set(reflect.ValueOf(value))
	return nil
}

func (r *reader) readList(p place, v reflect.Value) {
	n := p.resolve()
	if n.Kind != yaml.SequenceNode {
		r.report(p, Errorf("must be a list").WithHint(strings.TrimSpace("write the items in brackets, as in [a, b]. "+p.field.Tag.Get("doc"))))
		return
	}

	v.Set(reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content)))
	for i, item := range n.Content {
		r.read(place{node: item, path: lang.JoinIndex(p.path, i), field: p.field}, v.Index(i))
	}
}

// listMembers returns the members of a mapping that have valid keys.
func (r *reader) listMembers(p place) (members []place) {
	n := p.resolve()
	if n.Kind != yaml.MappingNode && (n.Tag != "!!null" || !p.field.has("null")) {
		r.report(p, Errorf("must be a mapping"))
		return nil
	}

	seen := map[string]*yaml.Node{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := n.Content[i]
		member := place{node: n.Content[i+1], key: key, path: lang.JoinField(p.path, key.Value), field: p.field}

		if key.Kind != yaml.ScalarNode || key.Tag == "!!merge" {
			r.report(place{node: key, path: p.path}, Errorf("a key must be a string").WithHint("quote it"))
		} else if first, ok := seen[key.Value]; ok {
			r.report(place{node: key, path: member.path}, Errorf("is given twice"))
			r.problems[len(r.problems)-1].Notes = []diag.Note{{Pos: r.locate(first), Text: "first defined here"}}
		} else {
			seen[key.Value] = key
			members = append(members, member)
		}
	}
	return members
}

func (r *reader) readDictionary(p place, v reflect.Value) {
	if v.Kind() == reflect.Map {
		v.Set(reflect.MakeMap(v.Type()))
	}

	for _, member := range r.listMembers(p) {
		item := reflect.New(v.Type().Elem()).Elem()
		r.read(member, item)

		if v.Kind() == reflect.Slice {
			v.Set(reflect.Append(v, item))
			continue
		}
		if format := r.Formats[p.field.Tag.Get("keys")]; format != nil {
			_, err := format(member.key.Value)
			r.report(place{node: member.key, path: member.path}, err)
		}
		v.SetMapIndex(reflect.ValueOf(member.key.Value), item)
	}
}

func (r *reader) readRecord(p place, v reflect.Value) {
	if f, ok := findOption(v.Type(), "key"); ok {
		r.read(place{node: p.key, key: p.key, path: p.path, field: f}, v.FieldByIndex(f.Index))
	}

	fields := listNamed(v.Type())
	if f, ok := findOption(v.Type(), "short"); ok && (len(fields) == 0 || p.resolve().Kind != yaml.MappingNode) {
		p.field = f
		r.read(p, v.FieldByIndex(f.Index))
		return
	}

	var names []string
	for _, f := range fields {
		names = append(names, f.name)
	}

	earlier := len(r.problems)
	positions := map[string]diag.Position{}
	for _, member := range r.listMembers(p) {
		i := slices.Index(names, member.key.Value)
		if i < 0 {
			hint := "valid fields: " + strings.Join(names, ", ")
			if near := spelling.Nearest(member.key.Value, names); near != "" {
				hint = fmt.Sprintf("did you mean %q?", near)
			}
			r.report(place{node: member.key, path: member.path}, Errorf("unknown field").WithHint(hint))
			continue
		}

		member.field = fields[i]
		positions[names[i]] = r.locate(member.node)
		r.read(member, v.FieldByIndex(fields[i].Index))
	}

	r.setOption(v, "positions", positions)
	for _, f := range fields {
		if _, isPresent := positions[f.name]; f.has("required") && !isPresent && len(r.problems) == earlier {
			r.report(p, Errorf("%s is required", f.name).WithHint(strings.TrimSpace("add it. "+f.Tag.Get("doc"))))
		}
	}
}
