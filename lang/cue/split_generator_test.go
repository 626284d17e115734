package cue_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing/fstest"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/stdlib"
)

// grammar has the alternatives of each <symbol>. Most of what they produce is valid.
var grammar = map[string][]string{
	"digit":  {"1", "2", "3"},
	"name":   {"a", "b", "c", "d"},
	"option": {"x", "y", "z"},
	"struct": {"<name>", "<name>", "apps.<name>", `apps["<name>"]`, "_h", "_all.<name>", "teams.t.<name>", "lib.value"},
	"number": {
		"<digit>", "<digit>", "<struct>.<option>", "<struct>.<option>", "<struct>.sum", "_n", "_size", "lib.n", "_data.n",
		"<struct>.<option> + <digit>", "len(<struct>)", "len(apps)", "*<struct>.w | <digit>", "_settings.<name>", "_settings[_key]",
	},
	"condition": {`_env == "prod"`, `_env != "prod"`, "_n > 1", "_size > 1", "<struct>.w != _|_", "<struct>.w == _|_", "<struct>.<option> > 1"},
	"member": {
		"<option>: <number>", "<option>: <number>", "w: <number>", "tags: k<digit>: <number>", `tags: "\(_env)": <number>`,
		"if <condition> {w: <number>}", "_check: <struct>.<option> & <9", "text: json.Marshal(<struct>.tags)",
		"list: [for k, _ in <struct>.tags {k}]", `text: "\(<struct>.sum)"`, "x: _, y: x", "tags: <struct>.tags",
		"let l = <number>\n\tw: l", "{<option>: <number>}", "tags: [string]: <=<digit>0",
		"tags: {if <condition> {c<digit>: 1}}", "tags: *{k1: 1} | {k2: 2}", "for k, v in <struct>.tags {tags: (k + k): v}",
	},
	"body":  {"{<member>}", "{\n\t<member>\n\t<member>\n}", "#T & {<member>}", "{#T, <member>}", "{<member>} & lib.#Open", "V={w: V.x}"},
	"layer": {"company.#Tier", "team.#Tier", "team.#Tier", "team.#Tier & rival.#Tier", "company.#Tier & rival.#Tier"},
	"tier":  {"size: *<digit> | int", "size: int | *<number>", "size: <number>", "size: <3", "limits: cpu: *<digit> | int", `tags: *["<name>"] | [...string]`, "on: *true | bool"},
	"layered": {
		"l<new>: <layer>", "l<new>: <layer> & {<tier>}", "l<digit>x: <layer> & {<tier>}", "l<digit>x: {<tier>}", "l<new>: {<layer>, <tier>}",
		"l<new>: (<layer> & {<tier>}).size + 1", "_l<new>: <layer> & {<tier>}\nl<same>: \"\\(_l<same>.size)\"",
	},
	"target": {"<name>", "<name>", `"<name>"`, "apps: <name>", "apps: <name>", "_h", "_all: <name>", "teams: t: <name>"},
	"declaration": {
		"<target>: <body>", "<target>: <body>", "<target>: <body>", "<target>: <option>: <number>", "<target>: tags: k<digit>: <digit>",
		"// comment\n", "apps: {\n\t<name>: <body>\n\t// comment\n\te<new>: <body>\n}", "apps: {<name>: {}, e<new>: w: <digit>}",
		"apps: {let m = <number>, e<new>: w: m, _p: 1, f<new>: w: _p}", "n<new>: <number>", "n<new>: <struct>", "n<new>: <struct> & <body>",
		"n<new>: [for k, v in apps {v.sum}]", "n<new>: json.Marshal(<struct>)", "n<new>?: <number>", "n<new>: *<struct> | null",
		`[=~"^[a-<name>]$"]: <body>`, "apps: [string]: <body>", "apps: [N=string]: tags: (N): <digit>", "apps: #Entries",
		"if <condition> {\n\t<declaration>\n}", "if <condition> {<target>: <body>}", "apps: {if <condition> {e<new>: <body>}}",
		`for k in ["<name>", "g"] {(k): <body>}`, `for k, v in _settings {apps: (k + "s"): w: v}`, "for k, v in apps {sums: (k): v.sum}",
		`"\(_key)": <body>`, "{<target>: <body>}", "_assert<new>: <number> & <20", "let L<new> = <number>\nn<same>: L<same>",
		"A<new>=\"q-<same>\": <number>\nn<same>: A<same>", "_n: <digit>", "_settings: <name>: <digit>", "_settings: {if <condition> {e: 1}}",
		"#T: {tags: k<digit>: 1, ...}", `"_h": <digit>`, "t<new>: *1 | int @tag(size,type=int)", "<mistake>", "<rare>",
		"<layered>", "<layered>", "<layered>", "<layered>",
		"n<new>: [for k, _ in apps {k}]", "n<new>: json.Marshal(apps)", "n<new>: (#T & <body>).sum", "n<new>: close({v: <number>})",
		"<target>: tags: {k<digit>: _, j<digit>: 1} & {[string]: *1 | int}", "<target>: list: [for k, _ in <struct>.tags {k}]",
	},
	"rare": {"_mixin", "lib.#Open", "...", "apps: struct.MaxFields(<digit>0)", "apps: _all", "len: <digit>", "g: w: 1", "_unused<new>: <struct>.nothing"},
	"mistake": {
		"<target>: typo: 1", `<target>: <option>: "text"`, "<target>: w: int", "n<new>!: int", "n<new>: nowhere", "_assert<new>: <number> & >50",
		"n<new>: <struct>.nothing", "n<new>: apps.as", "n<new>: <struct>.sun", `if <condition> {error("forbidden")}`, "if _unset {n<new>: 1}", "#Bad<new>: 1 & 2", "n<new>: _unset", "<name>: {",
	},

	"app": {"web", "api", "_db"},
	"appOption": {
		"replicas: <number>", "env: E<digit>: _env", `env: R<digit>: "\(<app>.replicas)"`, "dependencies: d<digit>: service: <app>.address.http",
		"ports: p<digit>: port: 9<digit>", `namespace: "n<digit>"`, "labels: <app>.labels", "replica: 2", "team: _env", "gracePeriod: _env",
		"resources: limits: _set.value.limits", "replicas: *<digit> | int", `configDir: "/c"`, "env: DIR: <app>.configDir",
		"<appLayer>", "<appLayer>", `env: LEVEL: *"<name>" | string`, `env: LEVEL: "<name>"`, "replicas: <digit>",
	},
	"appLayer":       {"company.#Options", "team.#Options", "team.#Options", "rival.#Options"},
	"appDeclaration": {"<app>: <appOption>", "<app>: <appOption>", "n<new>: <app>.documents.deployment", "n<new>: <app>.team", "<declaration>"},

	// The tables have an entry for each <name>.
	"numbers": {"_v", "_v", "#V", "_y.numbers", "_byEnv[_env]", "_data.numbers"},
	"records": {"_r", "_r", "_y.records", "rows"},
	"items":   {"_l", "_y.items"},
	"key":     {"N", "N", "N", `"\(N)"`, `N + ""`, "_key", "_alias[N]", "(N)"},
	"lookup":  {"<numbers>[<key>]", "<numbers>[<key>]", "<records>[<key>].w", "*<numbers>[<key>] | 0", "len(<numbers>)", "<number>"},
	"use": {
		"u<digit>: <lookup>", "u<new>: <lookup>", "u<new>: <lookup>", "if <numbers>[<key>] != _|_ {u<new>: 1}", "id: N, u<new>: <numbers>[id]",
		"let k<new> = N\n\tu<same>: <numbers>[k<same>]", "#K, id: N", "#K2, id: <key>", "#K", "id: N", "u<new>: <records>[<key>]",
		"if <records>[<key>].on {u<new>: 1}", "_peer<new>: svc[<records>[N].peer].base", "u<new>: {[N=string]: <numbers>[N], <name>: _}",
	},
	"container": {"svc", "svc", "svc", "other", "groups: d", "_hidden"},
	"label":     {"(N)", "(N)", `"\(N)"`, `"\(N)-x"`, `(N + "s")`, "(_alias[N])", "(_key)"},
	"entryUse":  {"r<new>: v.w", "r<new>: v", "v", "r<new>: svc[v.peer].base", "if v.on {r<new>: v.id}", "r<new>: <numbers>[v.id]", "#K, id: v.id"},
	"tableDeclaration": {
		"svc: [N=string]: {<use>}", "svc: [N=string]: {<use>}", "<container>: [N=string]: #K & {id: N}", `svc: [N=~"^[a-<name>]"]: {<use>}`,
		"for N, _ in <numbers> {<container>: <label>: {<use>}}", "<container>: {for N, v in <records> {<label>: {<entryUse>}}}",
		"for N, v in <records> if v.on {<container>: <label>: {\n\t<use>\n\t<entryUse>\n}}", "for N, v in <numbers> {<label>: x: >=0}",
		"for N, v in <records> {\n\tlet w<new> = <numbers>[N]\n\tif w<same> > 1 {<container>: <label>: l<same>: w<same>}\n}",
		"for v in <items> {<container>: (v.id): {<entryUse>}}", "for i, v in <items> {<container>: (v.id): i<new>: i}",
		"for v in <items> let N = v.id {<container>: <label>: {<use>}}", "for N, v in <records> {groups: (v.peer): (N): r<new>: v.w}",
		"for N, v in <numbers> {svc: (N): r<new>: v, total<same>: (N): v, most<same>: >=v & 9}", "for N, v in svc {bases: (N): b: v.base}",
		"for N, _ in <numbers> for M, v in <records> {pairs: (N + M): w<new>: v.w}", "for N, _ in <numbers> {for M, v in _r {svc: (M): (N): 1}}",
		"groups: [G=string]: [N=string]: {<use>}", "groups: [N=string]: [M=string]: {gv: <numbers>[N], ...}", "groups: <name>: <name>: {}",
		"groups: [string]: [N=string]: #K & {id: N}", "n<new>: *groups.<name>.<name>.kv | 0", "n<new>: groups.a & {<name>: {}}", "groups: a: (_key): {}",
		"svc: <name>: #K & {id: \"<name>\"}", "n<new>: #K2 & {id: \"<name>\"}", "svc: <name>: s<new>: <number>", "svc: <name>: {}",
		"n<new>: svc.<name>.base", "n<new>: *other.<name> | 0", "n<new>: [for k, _ in svc {k}]", "n<new>: _hidden.<name> != _|_",
		"n<new>: <numbers>.<name>", "n<new>: json.Marshal(<records>)", "n<new>: <records>.<name>.w", "n<new>: <items>[1].w", "n<new>: groups.d != _|_",
		"_v: e: <digit>", "_v: {if <condition> {f: 1}}", "_r: e: {id: \"e\", w: <number>, on: true, peer: \"<name>\"}", "_r: [string]: w: <9",
		"_r: <name>: extra: <number>", "_l: [...{w: int, ...}]", "svc: <name>: base: \"text\"", "<declaration>", "// comment\n",
	},
}

var baseTables = []string{
	"_v: a: 1", "_v: b: 2", "_v: {\n\tc: 3\n\td: 1\n}", "#V: {a: 1, b: 2, c: 3, d: 1}", "_y: _ @embed(file=table.yaml)",
	"_byEnv: {dev: _v, prod: {a: 3, b: 2, c: 1, d: 1}}", `_alias: {a: "b", b: "a", c: "c", d: "d", [string]: string}`,
	`_r: a: {id: "a", w: 1, on: true, peer: "b"}`, `_r: b: {id: "b", w: 2, on: false, peer: "b"}`,
	`_r: c: {id: "c", w: 3, on: true, peer: "a"}`, `_r: d: id: "d"`, `_r: d: {w: 1, on: true, peer: "d"}`,
	"rows: [N=string]: {id: N, w: *1 | int, on: *true | bool, peer: \"a\"}", "rows: {a: {}, b: w: 2, c: on: false, d: {}}",
	"_l: [\n\t{id: \"a\", w: 1, on: true, peer: \"b\"},\n\t{id: \"b\", w: 2, on: false, peer: \"b\"},\n\t{id: \"c\", w: 3, on: true, peer: \"a\"},\n]",
	"#K: {id: *\"a\" | string, kv: _v[id], ...}", "#K2: #K & {id: _, kr: _r[id].w}",
	"svc: [string]: base: *1 | int", "svc: {a: {}, b: {}}", "other: {}", "groups: a: b: {}", "_hidden: {}",
}

// tableFormat takes a comment, and two numbers that edits change.
const tableFormat = `%snumbers: {a: %d, b: 2, c: 3, d: 1}
records:
  a: &first
    id: a
    w: %d
    "on": true
    peer: b
%[1]s  b: {id: b, w: 2, "on": false, peer: b}
  c:
    <<: *first
    id: c
  d: {id: d, w: %[2]d, "on": true, peer: d}
items:
- *first
%[1]s- {id: b, w: %[2]d, "on": true, peer: a}
`

var baseDeclarations = []string{
	"#T: {\n\tx: *1 | int\n\ty: *2 | int\n\tz: *x | int\n\tw?: int\n\tsum: y + z\n\ttags: [string]: int\n\ttext?: string\n\tlist?: [...]\n}",
	"#Entries: [=~\"^[a-f]\"]: {...}", "_mixin: {a: _, mixed: a.x}", "_n: *1 | int", `_key: "a"`, "_h: #T",
	"_env: string @tag(env)", "_size: *1 | int @tag(size,type=int)", "_unset: bool @tag(unset,type=bool)", "_data: _ @embed(file=data.json)",
	"_settings: {a: *1 | int, b: *2 | int, c: *a | int, d: *3 | int}",
	"a: #T", "b: #T & {}", "c: {#T}", "d: #T", "apps: [string]: #T", "apps: {a: {}, b: {}}", "apps: c: {}", "apps: d: _",
	"_all: {a: #T, b: #T, c: #T, d: #T}", "teams: [string]: [string]: #T", "teams: t: {a: {}, b: {}, c: {}, d: {}}",
}

var baseApps = []string{
	`web: app.#App & {name: "web", image: "web:1", ports: http: port: 80}`,
	`api: {app.#App, name: "api", image: "api:1", team: _env, ports: http: port: 81}`,
	`_db: {app.#StatefulApp, name: "db", image: "db:1", replica: 2, ports: http: port: 82}`, "db: _db.documents",
	`_set: app.#Environment & {name: _env, all: limits: {cpu: "1", memory: "1Gi"}, of: {dev: {}, prod: limits: cpu: "2"}}`,
}

// layerFormat takes a package's name, its import, what it builds on, and its default.
const layerFormat = `package %[1]s
%[2]s
#Tier: %[3]s & {size: *%[5]d | int, limits: cpu: *%[5]d | int, tags: *["%[1]s"] | [...string], on: *false | bool}
#Options: %[4]s & {replicas: *%[5]d | int, env: {LEVEL: *"%[1]s" | string, ...}, ...}
`

var symbolPattern = regexp.MustCompile(`<[a-zA-Z]+>`)

// generator makes a random package and edits it.
type generator struct {
	random *rand.Rand
	start  string // the symbol of a declaration
	names  int
	state  packageState
}

type packageState struct {
	declarations []placedDeclaration
	environment  string
	// size is an input, imported is in another package, and embedded is in a JSON file. The
	// YAML file has both, and comments of the given number of lines.
	size, imported, embedded, comments int
}

type placedDeclaration struct {
	file   int
	text   string
	isBase bool
}

const generatedFiles = 3

func newGenerator(seed uint64) *generator {
	g := &generator{random: rand.New(rand.NewPCG(seed, 0)), start: "<declaration>", state: packageState{environment: "dev", size: 1}}

	base := baseDeclarations
	if seed%8 == 0 {
		base = slices.Concat(base, baseApps)
		g.start = "<appDeclaration>"
	}
	if seed%2 == 1 {
		base = slices.Concat(base, baseTables)
		g.start = "<tableDeclaration>"
	}
	for _, text := range base {
		g.insert(placedDeclaration{text: text, isBase: true})
	}
	return g
}

func (g *generator) expand(text string) string {
	return symbolPattern.ReplaceAllStringFunc(text, func(symbol string) string {
		if symbol == "<new>" {
			g.names++
		}
		alternatives := grammar[strings.Trim(symbol, "<>")]
		if alternatives == nil {
			return fmt.Sprint(g.names)
		}
		return g.expand(alternatives[g.random.IntN(len(alternatives))])
	})
}

func (g *generator) insert(d placedDeclaration) {
	d.file = g.random.IntN(generatedFiles)
	at := g.random.IntN(len(g.state.declarations) + 1)
	g.state.declarations = slices.Insert(slices.Clone(g.state.declarations), at, d)
}

func (g *generator) edit() {
	s := &g.state
	s.declarations = slices.Clone(s.declarations)
	i := g.random.IntN(len(s.declarations))
	chosen := s.declarations[i]

	switch g.random.IntN(15) {
	case 0, 1: // move or remove
		s.declarations = slices.Delete(s.declarations, i, i+1)
		if chosen.isBase || g.random.IntN(2) == 0 {
			g.insert(chosen)
		}
	case 2, 3:
		s.declarations[i].text = strings.Replace(chosen.text, g.expand("<digit>"), g.expand("<digit>"), 1)
	case 4:
		s.declarations[i].text = strings.Replace(chosen.text, "{", "{\n", 1)
	case 5:
		s.environment = []string{"dev", "prod"}[g.random.IntN(2)]
	case 6, 7:
		*[]*int{&s.size, &s.imported, &s.embedded, &s.comments}[g.random.IntN(4)] = g.random.IntN(4)
	default:
		g.insert(placedDeclaration{text: g.expand(g.start)})
	}
}

func (s packageState) formatFile(file int) string {
	var body strings.Builder
	for _, d := range s.declarations {
		if d.file == file {
			body.WriteString(d.text + "\n")
		}
	}

	head := "@extern(embed)\npackage p\n"
	for _, path := range []string{"encoding/json", "example.test/lib", "example.test/company", "example.test/team", "example.test/rival", "writ.dev/app", "struct"} {
		if strings.Contains(body.String(), path[strings.LastIndex(path, "/")+1:]+".") {
			head += fmt.Sprintf("import %q\n", path)
		}
	}
	return head + body.String()
}

func (s packageState) buildProgram() lang.Program {
	files := fstest.MapFS{
		"cue.mod/module.cue": {Data: []byte(`module: "example.test", language: version: "v0.17.0"`)},
		"data.json":          {Data: fmt.Appendf(nil, `{"n": %d, "numbers": {"a": 1, "b": %[1]d, "c": 3, "d": 1}}`, s.embedded)},
		"table.yaml":         {Data: fmt.Appendf(nil, tableFormat, strings.Repeat("# comment\n", s.comments), s.embedded, s.imported)},
		"lib/lib.cue":        {Data: fmt.Appendf(nil, "package lib\nn: %d\n#Open: {...}\nvalue: {x: n, y: 1, z: 1, sum: 2, tags: {}}\n", s.imported)},

		"company/company.cue": {Data: fmt.Appendf(nil, layerFormat, "company", "", "_", "_", s.imported)},
		"team/team.cue":       {Data: fmt.Appendf(nil, layerFormat, "team", `import "example.test/company"`, "company.#Tier", "company.#Options", 2)},
		"rival/rival.cue":     {Data: fmt.Appendf(nil, layerFormat, "rival", "", "_", "_", 1)},
	}
	for i := range generatedFiles {
		files[fmt.Sprintf("f%d.cue", i)] = &fstest.MapFile{Data: []byte(s.formatFile(i))}
	}

	inputs := map[string]string{"env": s.environment, "size": fmt.Sprint(s.size)}
	return lang.Program{FS: files, Entry: ".", Library: stdlib.FS(), Offers: inputs}
}

func (s packageState) String() string {
	text := fmt.Sprintf("env=%s size=%d imported=%d embedded=%d comments=%d\n", s.environment, s.size, s.imported, s.embedded, s.comments)
	for i := range generatedFiles {
		text += fmt.Sprintf("-- f%d.cue --\n%s", i, s.formatFile(i))
	}
	return text
}
