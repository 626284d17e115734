package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

var (
	testInputs = map[string]Input{
		"stringVar": {Text: "2 + 2"}, "codeVar": {"3 + 3", true}, "errorVar": {"error 'xxx'", true}, "staticErrorVar": {")", true},
		"selfRecursiveVar": {`[42, std.extVar("selfRecursiveVar")[0] + 1]`, true},
		"invalid":          {Text: "a\xff\xfeb"}, "traced": {"std.trace(std.thisFile, 1)", true},
	}
	testNatives = map[string]*jsonnet.NativeFunction{"jsonToString": {Name: "jsonToString", Params: ast.Identifiers{"x"}, Func: func(x []any) (any, error) {
		text, err := json.Marshal(x[0])
		return string(text), err
	}}}
)

// outcome is the result of one evaluator, in a form that both have.
type outcome struct {
	json   string
	traces []string
	err    error
}

func (o *outcome) Write(line []byte) (int, error) {
	o.traces = append(o.traces, string(line))
	return len(line), nil
}

// subject is a program for both evaluators.
type subject struct {
	node     ast.Node
	importer jsonnet.Importer
}

func parseSubject(t testing.TB, source string) subject {
	t.Helper()
	node, err := jsonnet.SnippetToAST("a.jsonnet", source)
	if err != nil {
		t.Fatalf("%v in\n%s", err, source)
	}
	return subject{node, &jsonnet.MemoryImporter{}}
}

func (s subject) runReference(stack int) (o outcome) {
	vm := jsonnet.MakeVM()
	vm.MaxStack = stack
	vm.Importer(s.importer)
	vm.SetTraceOut(&o)
	for name, input := range testInputs {
		if input.IsCode {
			vm.ExtCode(name, input.Text)
		} else {
			vm.ExtVar(name, input.Text)
		}
	}
	for _, f := range testNatives {
		vm.NativeFunction(f)
	}
	out, err := vm.Evaluate(s.node)
	if o.err = err; err == nil {
		v, err := lang.ParseJSON("", []byte(out))
		o.json, o.err = string(shortenFractions(v).AppendJSON(nil)), err
	}
	return o
}

func shortenFractions(v lang.Value) lang.Value {
	if v.Kind == lang.Number && strings.Contains(v.Text, ".") {
		x, _ := strconv.ParseFloat(v.Text, 64)
		v.Text = strconv.FormatFloat(x, 'f', -1, 64)
	}
	for i := range v.Items {
		v.Items[i] = shortenFractions(v.Items[i])
	}
	for i := range v.Fields {
		v.Fields[i].Value = shortenFractions(v.Fields[i].Value)
	}
	return v
}

// runEngine evaluates as for rendering, or without shortcuts as for coverage.
func (s subject) runEngine(ctx context.Context, stack int, covers bool) (o outcome) {
	options := Options{VM: jsonnet.MakeVM(), Natives: testNatives}
	options.VM.Importer(s.importer)
	if covers {
		options.Covered = map[ast.Node]*bool{}
	}
	v, err := New(options).Evaluate(ctx, Program{Node: s.node, External: testInputs, Stack: stack, Trace: func(t lang.Trace) {
		o.traces = append(o.traces, fmt.Sprintf("TRACE: %s:%d %s\n", t.Pos.File, t.Pos.Line, t.Text))
	}})
	o.json, o.err = string(v.AppendJSON(nil)), err
	return o
}

// verdict is how a comparison that found no difference ended.
type verdict int

const (
	bothSucceed verdict = iota
	bothFail
	leftToReference
)

// go-jsonnet evaluates the arguments of a tailstrict call in random order.
var hasRandomOrder = regexp.MustCompile(`tailstrict|std\.set|std\.mergePatch`)

// compare fails the test unless the engine agrees with go-jsonnet, also at the smallest
// stack limit with which it succeeds.
func (s subject) compare(t *testing.T, source string) verdict {
	t.Helper()
	want, got := s.runReference(lang.DefaultStack), s.runEngine(t.Context(), lang.DefaultStack, false)
	failure, hasFailed := errors.AsType[*Failure](got.err)
	switch {
	case hasFailed && !failure.IsBug && want.err != nil:
		if failure.IsCertain && !hasRandomOrder.MatchString(source) {
			compareErrors(t, source, want.err, failure.ToRuntimeError())
		}
		return bothFail
	case hasFailed && failure.IsUnsupported:
		return leftToReference
	}
	// Without shortcuts, the engine takes no more frames than go-jsonnet.
	if plain := s.runEngine(t.Context(), lang.DefaultStack, true); want.err == nil && (plain.err != nil || plain.json != want.json) {
		t.Fatalf("%s\ngives %.500s, %v without shortcuts, and go-jsonnet %.500s", source, plain.json, plain.err, want.json)
	}
	if hasFailed && failure.isLimit {
		return leftToReference
	}
	if hasFailed || want.err != nil || got.json != want.json {
		t.Fatalf("%s\ngives %.500s, %v, and go-jsonnet %.500s, %.300v", source, got.json, got.err, want.json, want.err)
	}
	isOrdered := !hasRandomOrder.MatchString(source)
	if !isOrdered {
		slices.Sort(got.traces)
		slices.Sort(want.traces)
	}
	if diff := cmp.Diff(want.traces, got.traces); diff != "" {
		t.Fatalf("%s\ntraces (-go-jsonnet +engine):\n%s", source, diff)
	}
	stack := sort.Search(lang.DefaultStack, func(stack int) bool { return s.runEngine(t.Context(), stack, false).err == nil })
	if err := s.runReference(stack).err; err != nil && isOrdered {
		t.Fatalf("%s\nsucceeds with a stack of %d, and go-jsonnet fails: %.100v", source, stack, err)
	}
	return bothSucceed
}

// compareErrors compares the messages, and the frames that users see.
func compareErrors(t *testing.T, source string, want, got error) {
	t.Helper()
	if _, ok := errors.AsType[jsonnet.RuntimeError](want); !ok {
		return // go-jsonnet has crashed
	}

	if diff := cmp.Diff(summarizeError(want), summarizeError(got)); diff != "" {
		t.Errorf("%s\nerror (-go-jsonnet +engine):\n%s", source, diff)
	}
}

func summarizeError(err error) []string {
	failure, _ := errors.AsType[jsonnet.RuntimeError](err)
	lines := []string{failure.Msg}

	for _, frame := range failure.StackTrace {
		if pos := syntax.Position(&frame.Loc); pos.IsValid() {
			lines = append(lines, pos.String()+" "+frame.Name)
		}
	}
	return slices.Compact(lines)
}

// requireShares fails if too few programs succeed to show anything.
func requireShares(t *testing.T, verdicts map[verdict]int, minSucceed, maxLeft float64) {
	t.Helper()
	all := float64(verdicts[bothSucceed] + verdicts[bothFail] + verdicts[leftToReference])
	summary := fmt.Sprintf("%d succeed, %d fail, %d are left to go-jsonnet", verdicts[bothSucceed], verdicts[bothFail], verdicts[leftToReference])
	if t.Log(summary); float64(verdicts[bothSucceed]) < minSucceed*all || float64(verdicts[leftToReference]) > maxLeft*all || verdicts[bothFail] == 0 {
		t.Errorf("want at least %v to succeed, at most %v left, and some to fail", minSucceed, maxLeft)
	}
}

// TestUpstreamPrograms runs the test programs in go-jsonnet's module, and those in the
// directories that WRIT_JSONNET_CORPUS lists.
func TestUpstreamPrograms(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	out, err := exec.CommandContext(t.Context(), testenv.RequireProgram(t, "go"), "list", "-m", "-f", "{{.Dir}}", "github.com/google/go-jsonnet").Output()
	if err != nil {
		t.Fatal(err)
	}
	verdicts := map[verdict]int{}
	for _, dir := range append(filepath.SplitList(os.Getenv("WRIT_JSONNET_CORPUS")), filepath.Join(strings.TrimSpace(string(out)), "testdata")) {
		files, err := filepath.Glob(filepath.Join(dir, "*.jsonnet"))
		if err != nil || len(files) == 0 {
			t.Fatalf("find programs in %s: %v", dir, err)
		}
		for _, file := range files {
			t.Run(filepath.Base(file), func(t *testing.T) {
				source, err := os.ReadFile(file)
				if err != nil {
					t.Fatal(err)
				}
				if node, err := jsonnet.SnippetToAST(file, string(source)); err == nil { // the parser is shared
					verdicts[subject{node, &jsonnet.FileImporter{}}.compare(t, fmt.Sprintf("%.2000s", source))]++
				}
			})
		}
	}
	requireShares(t, verdicts, 0.5, 0.01)
}

// countRounds returns the size of a random search. WRIT_ROUNDS overrides it.
func countRounds() int {
	if more, err := strconv.Atoi(os.Getenv("WRIT_ROUNDS")); err == nil {
		return more
	}
	return int(testenv.ChooseRounds(400, 1500))
}

func TestRandomPrograms(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	verdicts := map[verdict]int{}
	for seed := range countRounds() {
		source := (&generator{Rand: rand.New(rand.NewPCG(uint64(seed), 1))}).generateProgram()
		verdicts[parseSubject(t, source).compare(t, source)]++
	}
	requireShares(t, verdicts, 0.4, 0.02)
}

// TestRandomStdCalls calls every function of std, with arguments that trace and take
// stack frames when they are evaluated.
func TestRandomStdCalls(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	verdicts := map[verdict]int{}
	m, rounds := New(Options{}), countRounds()
	m.begin(t.Context(), Program{}, lang.DefaultStack, 1<<30)
	for _, member := range m.getStd().top.members {
		fn, ok := m.force(member.ready).data.(*function)
		if !ok || strings.HasPrefix(member.name, "$") {
			continue
		}
		g, succeeded := &generator{Rand: rand.New(rand.NewPCG(1, 2))}, 0
		for round := 0; round < rounds*3 && succeeded < rounds/200; round++ {
			source := g.generateStdCall(member.name, fn.parameters())
			s := parseSubject(t, source)
			// Most calls fail. Comparing a tenth of those is enough.
			if round%10 == 0 && round < rounds/10 || s.runEngine(t.Context(), lang.DefaultStack, false).err == nil {
				v := s.compare(t, source)
				if verdicts[v]++; v == bothSucceed {
					succeeded++
				}
			}
		}
		if succeeded == 0 {
			t.Errorf("no call of std.%s succeeded", member.name)
		}
	}
	requireShares(t, verdicts, 0.3, 0.02)
}

var hazards = []string{
	// An object's locals are evaluated for each field.
	`{local x = std.trace('x', 1), a: x, b: x + self.a}`,
	`{local o = {v: std.trace('v', 1)}, a: o.v, b: o.v, assert o.v == 1}`,
	// Assertions run once for each object, on any access, from the top layer down.
	`local a = {assert std.trace('a', true), x: 1}, b = {assert std.trace('b', self.x > 0)}; [(a + b).x, a.x, a.x, std.length(a + b)]`,
	`std.manifestJsonEx({assert false}, '')`, `{assert false} == {}`, `std.objectFields({assert false, a: 1})`,
	`local o = {assert x > 0, a: 1}, x = o.a; x`, `local o = {assert x > 0, a: 1}, x = local y = o.a; y; x`,
	// A removed key is visible again below another layer.
	`local r = std.objectRemoveKey({a: 1, b: 2, h:: 3}, 'a'); [r, r + {}, (r + {}).a, {a: 5} + r, r + {c: 'a' in super}, r + {a+: 1}, r + {} + {a+: 1}, 'a' in r, r.h]`,
	`std.objectRemoveKey({a: 1, b: self.a}, 'a')`, `{a:: 0} + std.objectRemoveKey({a: 1} + {b: super.a}, 'a') + {a: 2}`,
	`std.foldl(function(a, i) std.objectRemoveKey(a + {['k' + i]: i, t+: 1, u: self['k' + i]}, 't'), std.range(1, 20), {})`,
	// Unevaluated arguments pile up frames, and tail calls remove them.
	`local f(n, x) = if n == 0 then x else f(n - 1, x); f(100, 1)`, `local f(n, x) = if n == 0 then x else f(n - 1, x); f(300, 1)`,
	`local f(n) = if n == 0 then 0 else 1 + f(n - 1) tailstrict; f(2000)`, `local f(n) = if n == 0 then 0 else f(n - 1) tailstrict + 1; f(2000)`,
	`local f(a) = if a == [] then 0 else a[0] + f(a[1:]); f(std.range(1, 60))`, `local f(x, y=x) = y; f(1) tailstrict`, `local f(x, y=[]) = y; f(1) tailstrict`,
	`std.foldl(function(o, i) o + {n+: i}, std.range(1, 400), {n: 0})`, `std.foldl(function(o, i) o + {n+: i}, std.range(1, 600), {n: 0})`,
	`local a = [a]; a`, `local a = {a: a}; std.manifestJson(a)`, `local a = {a: a}; std.manifestYamlDoc(a)`, `'%200s' % 'x'`, `'%600s' % 'x'`,
	// Errors have go-jsonnet's messages and frames.
	`{a: error 'x'} + {a+: 1}`, `{a: 1} + {a+: error 'x'}`, `{a: super.a}`, `{a: {assert self.b > 1 : 'x', b: 1}}`, `local x = 1e400; [x]`,
	`null.a`, `[].a`, `'a'[2]`, `{}[0]`, `1 / 0`, `1 % 0`, `{} < {}`, `{[1]: 2}`, `[x for x in {}]`, `[x for x in [1] if x]`,
	`'%d' % 'x'`, `'%(a)s' % {}`, `'%s' % [{}.a]`, `std.join(',', ['a', 1 + 1])`, `std.split(null, ',')`, `std.substr(error 'x')`,
	// Arrays share their memory.
	`local a = [1, 2, 3] + [4] + [5], b = a + [6], c = a + [7], d = b + [8], e = b + [9]; [a, b, c, d, e, a + a, a + []]`,
	// Numbers.
	`[0.1 + 0.2, '' + 0.1, '' + -0, -0, 1e21, '' + 1e21, 1e-7, '' + 1e-7, std.manifestJson([-0, 1e21, 1e-7]), 5 % -3, -5 % 3, 1 << 63, -1 >> 70, ~1e300, 1_000]`,
	`std.sum([1e308, 1e308]) > 0`, `std.exp(710)`, `std.exp(709)`, `1e400`, `local x = 1e400; 1`, `[1][-0.5]`, `[][-0.5]`, `'ab'[1.9]`,
	`['%d|%5d|%-5d|%05d|%i' % [n, n, n, n, n] for n in [0, -0.5, -1, 12.7, -123456, 1e15, 1e18]]`, `'%(a)s %%%(b)3s %5%' % {a: [], b:: {}}`,
	// Unicode.
	`local s = std.repeat('aé😀', 50), t = s + s; [std.length(t), t[151], t[-2:], std.substr(t, 299, 5), std.findSubstr('😀a', t)[0], 'é' < '😀', '\uffff' < '😀']`,
	`[std.extVar('invalid'), std.char(55296), std.decodeUTF8([255, 226, 130]), std.base64Decode('/w=='), std.base64('é'), std.escapeStringJson('\u007f\u0085\u2028'), std.manifestJson('\u007f\u2028<\b')]`,
	// std itself.
	`local std = {length(x): 7}; std.length([])`, `(std + {type(x): 'string'}).isString(1)`, `(std {twice(x):: 2 * self.abs(x)}).twice(-1)`,
	`local s = {a: 1} + std + {b: 2} + {join(a, b): std.trace('j', 'J')} + {min(a, b): 0}; [s.lines([]), s.a, s.b, s.clamp(1, 2, 3), std.lines([]), s.pi, s.thisFile]`,
	`std.objectRemoveKey(std, 'join').lines([])`, `std.objectRemoveKey(std, 'join').abs(-1)`, `(std {format+: 1}).format`, `(std {abs(x): super.abs(x) + 1}).abs(-1)`,
	`[std.thisFile, std.extVar('traced'), std.length(std.objectFieldsAll(std)), std.length(std.sort), std.native('none')]`,
	`std.manifestYamlDoc({a: function(x) x, b: [std.abs, 1]})`, `local s = std.repeat('é', 9); [s[8], s[3:5], (s + 'a')[9], (s + 'b')[2:]]`,
	`std.foldl(std.trace, ['a'], 'b')`, `std.native('jsonToString')({a: [-0, 1.5, 'é']})`, `{a: 1, ['a']: 2}`, `{[k]: 1 for k in ['a', 'a']}`,
	`std.manifestYamlDoc({y: {'1': [[], [[1]], {}], 'a b': 'x\n\ny\n', ok: '\n'}, f: [{a: [1]}]}, true, false)`, `function(x=1) x`, `std.abs`,
}

func TestHazards(t *testing.T) {
	verdicts := map[verdict]int{}
	for _, source := range hazards {
		verdicts[parseSubject(t, source).compare(t, source)]++
	}
	requireShares(t, verdicts, 0.4, 0.2)
}

func TestJSONImports(t *testing.T) {
	for _, data := range []string{
		`{"b": [1, -2.5e3, -0, 0, -0.0, null, true], "a": {"\u00e9\/": "\ud83d\ude00"}}`, "[\r\n -0\r\n]", `9007199254740993`, `1e-500`, `1e999`,
		`{"a": 1, "a": 2}`, "\ufeff1", `{a: 1} // Jsonnet`, `"\ud800"`, ``,
	} {
		s := parseSubject(t, "local x = import 'a.json'; [x, std.toString(x)]")
		s.importer = &jsonnet.MemoryImporter{Data: map[string]jsonnet.Contents{"a.json": jsonnet.MakeContents(data)}}
		s.compare(t, data)
	}
}

func FuzzReference(f *testing.F) {
	for _, source := range hazards {
		f.Add(source)
	}
	for seed := range 20 {
		f.Add((&generator{Rand: rand.New(rand.NewPCG(uint64(seed), 3))}).generateProgram())
	}
	// go-jsonnet cannot be interrupted, and large numbers make large values.
	isCostly := regexp.MustCompile(`(?s)(range|makeArray|repeat).*(\d{4}|\de)|(\d{4}|\de).*(range|makeArray|repeat)`)
	f.Fuzz(func(t *testing.T, source string) {
		if len(source) > 1000 || isCostly.MatchString(source) {
			return
		}
		node, err := jsonnet.SnippetToAST("a.jsonnet", source)
		if err != nil {
			return
		}
		s := subject{node, &jsonnet.MemoryImporter{}}
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		if got := s.runEngine(ctx, lang.DefaultStack, true); ctx.Err() == nil && !strings.Contains(fmt.Sprint(got.err), "too many steps") {
			s.compare(t, source)
		}
	})
}

func TestCancel(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	got := parseSubject(t, "local f(n) = if n == 0 then 1 else f(n - 1) + f(n - 1); f(100)").runEngine(ctx, lang.DefaultStack, false)
	if got.err == nil || !strings.Contains(got.err.Error(), "cancelled") {
		t.Errorf("got %v, want a cancellation", got.err)
	}
}
