package stdlib_test

import (
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

// sampleToken matches a label or a scalar of a sample.
var sampleToken = regexp.MustCompile(`"[^"]*":?|\d+|true|false`)

// replaceScalarsWithTypes turns {"a": 1} into {"a": int}.
func replaceScalarsWithTypes(sample string) string {
	return sampleToken.ReplaceAllStringFunc(sample, func(token string) string {
		switch {
		case strings.HasSuffix(token, ":"):
			return token
		case token[0] == '"':
			return "string"
		case token == "true" || token == "false":
			return "bool"
		}
		return "int"
	})
}

// WRIT_FULL adds more ways to leave an option open.
func TestTemplateLeavesEveryOptionOpen(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	defer debug.SetGCPercent(debug.SetGCPercent(800))

	for _, o := range append(listOptions(t), listParameterOptions(t)...) {
		if o.definition == "Secret" { // renders no document
			continue
		}

		write := func(template, value string) string {
			return style{template: template + "\n"}.writeProgram(o, o.Name, value)
		}
		bareType := replaceScalarsWithTypes(o.sample)
		program := write("#Ours: app.#DEFINITION & {OTHERS LABEL: VALUE}", bareType) +
			write("web: #Ours & {LABEL: VALUE}", o.sample)
		if os.Getenv("WRIT_FULL") != "" {
			top := write("#Top: app.#DEFINITION & {OTHERS LABEL: VALUE}", "_")
			program += write("#Unnamed: app.#DEFINITION & {LABEL: VALUE}", bareType) +
				strings.Replace(top, `"name": "a", `, "", 1) + // with a name, it must be a complete app
				write("#Computed: app.#DEFINITION & {_in: {...}, OTHERS LABEL: VALUE}", "_in.value")
		}

		expectSameDocuments(t, styles[0].writeProgram(o, o.Name, o.sample), program)
	}
}

// The library tests options with != _|_, which must not hide what a template may leave open.
func TestTemplateLeftOpenIsAnError(t *testing.T) {
	for _, field := range []string{
		`env: A: {}`, `env: A: {field: "a", secret: {name: "s", key: "k"}}`,
		`envFrom: [{}], container: tty: true`, `probes: period: 1, container: readinessProbe: periodSeconds: 1`,
		`mounts: a: path: "/a", pod: volumes: []`, `dependencies: a: {}`, `disruptionBudget: {}`, `metrics: port: "m"`,
		`sidecars: s: {image: "a", probes: period: 1}`, `sidecars: s: {image: "a", env: A: {}}`,
		`initContainers: [{name: "a", image: "a", envFrom: [{}]}]`, `ingress: host: "a"`,
		`rbac: clusterRules: [{verbs: ["get"], resources: ["pods"]}]`,
	} {
		web := `app.#App & {BASE, ` + field + `}`
		for _, program := range []string{
			`^web: ` + web + ` HERE`,
			`^_w: ` + web + ` HERE out: [for d in _w.documents {d}]`,
			`^_w: ` + web + ` HERE out: [for d in _w.documents if d.spec != _|_ {d}]`,
		} {
			want := "needs"
			if strings.HasPrefix(field, "metrics") || strings.HasPrefix(field, "ingress") {
				want = "no port is named"
			}
			expectFinding(t, cueFile, expandProgram(program), want)
		}
	}
}

func TestTemplateLeavesEntriesOpen(t *testing.T) {
	for _, c := range []struct{ open, filled string }{
		{`env: A: string`, `env: A: "a"`},
		{`env: A: =~"a"`, `env: A: "a"`},
		{`env: A: "a" | "b"`, `env: A: "a"`},
		{`_a: string, env: A: "\(_a)"`, `_a: "a", env: A: "a"`},
		{`env: A: app.#EnvSource`, `env: A: field: "metadata.name"`},
		{`env: A: *{field: "metadata.name"} | app.#EnvSource`, `env: A: secret: {name: "s", key: "k"}`},
		{`env: A: {field: string} | {secret: _}`, `env: A: secret: {name: "s", key: "k"}`},
		{`sidecars: s: {env: A: string, probes: period: int}`, `sidecars: s: {image: "a", env: A: "a", probes: {period: 1, tcp: port: 1}}`},
		{`sidecars: s: {image: "a", probes: period: 1}`, `sidecars: s: {image: "a", probes: {period: 1, tcp: port: 1}}`},
		{`initContainers: [{name: "i", image: "a", envFrom: [{}]}]`, `initContainers: [{name: "i", image: "a", envFrom: [{secret: "a"}]}]`},
		{`image: "x:1", envFrom: [{prefix: "A"}]`, `envFrom: [{prefix: "A", secret: "a"}]`},
		{`container: image: string`, `container: image: "x:1"`},
		{`envFrom: [app.#EnvFrom]`, `envFrom: [{secret: "a"}]`},
		{`mounts: a: app.#Mount`, `mounts: a: {path: "/a", claim: "a"}`},
		{`dependencies: a: app.#Dependency`, `dependencies: a: service: "a:1"`},
		{`namespace: string, rbac: clusterRules: [{verbs: ["get"], resources: ["pods"]}]`, `namespace: "a", rbac: clusterRules: [{verbs: ["get"], resources: ["pods"]}]`},
	} {
		expectSameDocuments(t,
			expandProgram(`web: app.#App & {BASE, `+c.filled+`}`),
			expandProgram(`#T: app.#App & {`+c.open+`}, web: #T & {BASE, `+c.filled+`}`))
	}

	const settings = `#S: app.#Environment & {name: string, all: n: int, of: a: n: 2}, _s: #S & {name: "a", all: n: 1}^`
	expectNoWarning(t, cueFile, expandProgram(settings+`web: app.#App & {BASE, replicas: _s.value.n}`))
}

func TestOverrideDefaultsToNull(t *testing.T) {
	const start = `web: app.#App & {BASE, ports: http: port: 1, container: ports: `
	expectSameDocuments(t, expandProgram(start+`null}`), expandProgram(start+`*null | [...]}`))
}

func TestAppsShareSidecars(t *testing.T) {
	const sidecars = `sidecars: s: {image: "a", probes: tcp: port: 1, envFrom: [{secret: "a"}]}`
	plain := expandProgram(`web: app.#App & {BASE, ` + sidecars + `}`)

	for _, name := range []string{``, `name: "other",`} {
		other := `_other: app.#App & {` + name + ` image: "a", ` + sidecars + `}`
		expectSameDocuments(t, plain, expandProgram(other+`, web: app.#App & {BASE, sidecars: _other.sidecars}`))
	}
}
