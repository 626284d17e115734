package test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// testCase is one test and, after it ran, its outcome.
type testCase struct {
	suite *suite
	name  string
	pos   diag.Position
	path  string // below the file's tests
	spec  spec
	Outcome
}

// spec is what a test says.
type spec struct {
	fields map[string]lang.Field

	message  string
	holds    *lang.Value
	fail     *regexp.Regexp
	units    []string // names or patterns
	env      string
	entry    string
	inputs   map[string]string
	expect   []expectation
	alerts   *alertSpec
	snapshot string // the golden file's name without extension, or ""
}

// expectation is one item of "expect".
type expectation struct {
	pos                               diag.Position
	apiVersion, kind, name, namespace string
	count                             int // -1 is at least one
	match                             *lang.Value
	fields                            []lang.Field
	rejectedBy                        *lang.Value // the name of a policy
}

// The fields of a test. A fact has some of facts, a rendering of renderings.
var (
	facts      = []string{"holds", "got", "want", "value"}
	renderings = append([]string{"unit", "entry", "values", "expect", "snapshot"}, alertFields...)
	anyTest    = []string{"env", "inputs", "fail", "message"}
	allFields  = slices.Concat(facts, renderings, anyTest)

	alertFields  = []string{"workload", "series", "interval", "alerts"}
	expectFields = []string{"apiVersion", "kind", "name", "namespace", "count", "absent", "match", "fields", "rejectedBy"}
)

func (s *spec) has(name string) bool {
	_, ok := s.fields[name]
	return ok
}

// rendering reports whether the test is about a program's documents.
func (s *spec) rendering() bool {
	return !s.has("holds") && !s.has("got") && !s.has("value")
}

// reader reads a test and collects what is wrong with it.
type reader struct {
	errs diag.List
}

func (r *reader) fail(pos diag.Position, hint, format string, args ...any) {
	r.errs = append(r.errs, diag.Diagnostic{Code: "TEST002", Pos: pos, Message: fmt.Sprintf(format, args...), Hint: hint})
}

// readSpec reads the test v.
func readSpec(name string, v lang.Value) (spec, diag.List) {
	var r reader
	s := spec{fields: map[string]lang.Field{}}
	switch v.Kind {
	case lang.Bool:
		s.holds = &v
		s.fields["holds"] = lang.Field{Name: "holds", Value: v}
		return s, nil
	case lang.Object:
	default:
		r.fail(v.Pos, `write {got: X, want: Y}, {holds: BOOL} or {expect: [...]}`, "a test must be an object or a bool, not %s", describe(v))
		return s, r.errs
	}
	for _, f := range v.Fields {
		s.fields[f.Name] = f
	}
	if r.known(v, allFields, "a test"); len(r.errs) == 0 {
		r.combination(&s, v)
	}
	for _, f := range v.Fields {
		r.field(&s, f, name)
	}
	s.alerts = r.readAlerts(&s, v)
	return s, r.errs
}

// known refuses fields that are not among names.
func (r *reader) known(v lang.Value, names []string, what string) {
	for _, f := range v.Fields {
		if slices.Contains(names, f.Name) {
			continue
		}
		hint := "use one of " + strings.Join(names, ", ")
		if near := api.Nearest(f.Name, names); near != "" {
			hint = fmt.Sprintf("did you mean %q?", near)
		}
		r.fail(f.Pos, hint, "%s has no field %q", what, f.Name)
	}
}

// combination refuses fields that do not go together.
func (r *reader) combination(s *spec, v lang.Value) {
	of := func(names []string) (present []string) {
		for _, n := range names {
			if s.has(n) {
				present = append(present, n)
			}
		}
		return present
	}
	fact, rendering := of(facts), of(renderings)
	shape := strings.Join(fact, "+")
	if s.has("fail") && shape != "" {
		shape += "+fail"
	}
	switch {
	case len(v.Fields) == 0:
		r.fail(v.Pos, `write {got: X, want: Y}, {holds: BOOL} or {expect: [...]}`, "the test is empty")
	case len(fact) > 0 && len(rendering) > 0:
		r.fail(s.fields[rendering[0]].Pos, "split it into two tests", "a test cannot have both %s and %s", fact[0], rendering[0])
	case !slices.Contains([]string{"", "holds", "got+want", "value+fail"}, shape):
		r.fail(s.fields[fact[0]].Pos, "write {holds: BOOL}, {got: X, want: Y} or {value: X, fail: REGEXP}", "invalid combination of test fields: %s", strings.ReplaceAll(shape, "+", ", "))
	case s.has("fail") && (s.has("expect") || s.has("snapshot") || s.has("alerts")):
		r.fail(s.fields["fail"].Pos, "split it into two tests", "a test that expects failure cannot check documents")
	case s.has("unit") && s.has("entry"):
		r.fail(s.fields["entry"].Pos, "remove one", "unit and entry are mutually exclusive")
	case shape == "" && len(rendering) == 0 && !s.has("inputs") && !s.has("env") && !s.has("fail"):
		r.fail(v.Pos, `write {got: X, want: Y}, {holds: BOOL} or {expect: [...]}`, "the test has only a message")
	}
}

// field reads one field of a test.
func (r *reader) field(s *spec, f lang.Field, name string) {
	v := f.Value
	switch f.Name {
	case "message":
		s.message = r.text(f)
	case "holds":
		s.holds = &v
	case "env":
		s.env = r.text(f)
	case "entry":
		s.entry = r.text(f)
	case "unit":
		s.units = []string{r.text(f)}
	case "fail":
		re, err := regexp.Compile(r.text(f))
		if err != nil {
			r.fail(v.Pos, "use Go regular expression syntax; escape dots and brackets with \\", "fail: %s", err)
		}
		s.fail = re
	case "inputs":
		s.inputs = r.inputs(f)
	case "values":
		if v.Kind != lang.Object {
			r.fail(v.Pos, "write values: {replicaCount: 2}", "values must be an object, not %s", describe(v))
		}
	case "snapshot":
		s.snapshot = r.snapshot(f, name)
	case "expect":
		items := v.Items
		if v.Kind == lang.Object {
			items = []lang.Value{v}
		} else if v.Kind != lang.List {
			r.fail(v.Pos, "write [{kind: ..., name: ..., match: {...}}]", "expect must be a list, not %s", describe(v))
		}
		for _, item := range items {
			s.expect = append(s.expect, r.expectation(item))
		}
	}
}

func (r *reader) text(f lang.Field) string {
	if f.Value.Kind != lang.String {
		r.fail(f.Value.Pos, "", "%s must be a string, not %s", f.Name, describe(f.Value))
		return ""
	}
	return f.Value.Text
}

func (r *reader) inputs(f lang.Field) map[string]string {
	if f.Value.Kind != lang.Object {
		r.fail(f.Value.Pos, "write inputs: {NAME: VALUE}", "inputs must be an object, not %s", describe(f.Value))
		return nil
	}
	inputs := map[string]string{}
	for _, in := range f.Value.Fields {
		switch in.Value.Kind {
		case lang.String, lang.Number, lang.Bool:
			inputs[in.Name] = in.Value.Text
		default:
			r.fail(in.Value.Pos, "", "input %s must be a string, number or bool, not %s", in.Name, describe(in.Value))
		}
	}
	return inputs
}

// snapshotName is what the file of a snapshot may be called.
var snapshotName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,99}$`) })

func (r *reader) snapshot(f lang.Field, name string) string {
	switch v := f.Value; {
	case v.Kind == lang.Bool && v.Text == "true":
		name = slug(name)
		if name == "" {
			r.fail(v.Pos, `name it: snapshot: "NAME"`, "the test's name has no letter or digit to name the snapshot after")
		}
		return name
	case v.Kind == lang.String && snapshotName().MatchString(v.Text):
		return v.Text
	default:
		r.fail(v.Pos, `write true, or a name of letters, digits, ".", "_" and "-"`, "snapshot must be true or a file name, not %s", describe(v))
		return ""
	}
}

// slug makes a file name of a test's name.
func slug(name string) string {
	var b strings.Builder
	for _, c := range strings.ToLower(name) {
		switch {
		case 'a' <= c && c <= 'z', '0' <= c && c <= '9':
			b.WriteRune(c)
		case b.Len() > 0 && !strings.HasSuffix(b.String(), "-"):
			b.WriteByte('-')
		}
		if b.Len() >= 80 {
			break
		}
	}
	return strings.Trim(b.String(), "-")
}

// expectation reads an item of "expect".
func (r *reader) expectation(v lang.Value) expectation {
	e := expectation{pos: v.Pos, count: -1}
	if v.Kind != lang.Object {
		r.fail(v.Pos, "write {kind: ..., name: ..., match: {...}}", "an expectation must be an object, not %s", describe(v))
		return e
	}
	r.known(v, expectFields, "an expectation")
	for _, f := range v.Fields {
		switch f.Name {
		case "apiVersion":
			e.apiVersion = r.text(f)
		case "kind":
			e.kind = r.text(f)
		case "name":
			e.name = r.text(f)
		case "namespace":
			e.namespace = r.text(f)
		case "count":
			n, err := strconv.Atoi(f.Value.Text)
			if f.Value.Kind != lang.Number || err != nil || n < 0 {
				r.fail(f.Value.Pos, "", "count must be a non-negative integer, not %s", describe(f.Value))
			}
			e.count = n
		case "absent":
			if f.Value.Kind != lang.Bool || f.Value.Text != "true" {
				r.fail(f.Value.Pos, "omit it if the document must exist", "absent must be true, not %s", describe(f.Value))
			}
			e.count = 0
		case "rejectedBy":
			e.rejectedBy = &f.Value
			r.text(f)
		case "match":
			e.match = &f.Value
			if f.Value.Kind != lang.Object {
				r.fail(f.Value.Pos, "", "match must be an object, not %s", describe(f.Value))
			}
		case "fields":
			e.fields = f.Value.Fields
			if _, ok := f.Value.Constraint(); ok {
				r.fail(f.Value.Pos, "constrain each path, or use match", "fields cannot be a constraint as a whole")
			}
			if f.Value.Kind != lang.Object {
				r.fail(f.Value.Pos, `write fields: {".spec.replicas": 2}`, "fields must be an object, not %s", describe(f.Value))
			}
		}
	}
	if e.count == 0 && (e.match != nil || e.fields != nil) {
		r.fail(v.Pos, "remove match and fields", "cannot check the fields of an absent document")
	}
	if e.count == 0 && e.rejectedBy != nil {
		r.fail(v.Pos, "remove rejectedBy", "a policy cannot reject an absent document")
	}
	selectsAny := e.apiVersion+e.kind+e.name+e.namespace == "" && e.count < 0
	if len(r.errs) == 0 && selectsAny && e.rejectedBy == nil && len(e.fields) == 0 && (e.match == nil || len(e.match.Fields) == 0) {
		r.fail(v.Pos, "write {kind: ..., name: ..., match: {...}}", "the expectation is empty, so it asserts nothing")
	}
	return e
}

func describe(v lang.Value) string {
	switch v.Kind {
	case lang.Null:
		return "null"
	case lang.Object:
		return "an object"
	case lang.List:
		return "a list"
	case lang.String:
		return "the string " + short(v)
	}
	return v.Text
}

// maxShown bounds a value shown in a message, in bytes.
const maxShown = 120

// short is the JSON of a value, cut when it is long.
func short(v lang.Value) string {
	text := string(appendExpected(nil, v))
	if len(text) > maxShown {
		return strings.ToValidUTF8(text[:maxShown], "") + "..."
	}
	return text
}
