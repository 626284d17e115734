package stdlib_test

import "testing"

func expectWarning(t *testing.T, program, want string) {
	t.Helper()

	program = expandProgram(program)
	b, err := renderProgram(t, cueFile, program)
	if err != nil {
		t.Errorf("%q in %q", err, program)
		return
	}
	mistake{cueFile, program, want}.checkFindings(t, b.Warnings)
}

func TestDroppedUnresolvedOptions(t *testing.T) {
	for _, field := range []string{
		`resources: _c.prod`, `probes: _c.prod`, `ingress: _c.prod`, `securityContext: _c["prod"]`,
		`command: _c.prod`, `pod: _c.prod`, `namespace: string`, `gracePeriod: int`,
		`ingress: {host: "a", class: string}`, `securityContext: fsGroup: int`, `autoscale: {max: 2, min: _c.prod}`,
		`pod: {if _c.prod {hostname: "a"}}`, `env: A: string`,
	} {
		expectWarning(t, `_c: dev: {}, _w: app.#App & {BASE, ports: http: port: 80,^`+field+` HERE}, out: _w.documents`, "has no concrete value")
	}
}

func TestDroppedDefaults(t *testing.T) {
	for _, field := range []string{
		`replicas: *"2" | int`, `replicas: int | *-1`, `_n: *"2" | int, replicas: _n`,
		`ports: [string]: protocol: *"udp" | string`, `resources: *{limit: memory: "1Gi"} | {...}`, `args: *[1] | [...]`,
	} {
		expectWarning(t, `#T: app.#App & {^`+field+` HERE}, w: #T & {BASE, ports: http: port: 80}`, "the library rejects")
	}

	const template = `#T: app.#App & {_n: _, replicas: *_n | int}, a: #T & {name: "a", image: "a", _n: 2}^`
	expectWarning(t, template+`w: #T & {BASE, _n: "2"} HERE`, "the library rejects")
}

func TestDroppedFieldWithSelectedNamesake(t *testing.T) {
	for _, source := range []string{
		`_d: nodeSelector: os: "a"`,
		`#D: nodeSelector: os: string, _d: #D & {nodeSelector: os: "a"}`,
		`_all: dev: nodeSelector: os: "a", let _d = _all["dev"]`,
	} {
		expectWarning(t, source+`, #T: {app.#App, pod: nodeSelector: _d.nodeSelector, ...}, w: #T & {BASE,^nodeSelector: gpu: "a" HERE}`, "nodeSelector is not an option")
	}
}

func TestDroppedAccount(t *testing.T) {
	expectWarning(t, `w: app.#App & {BASE, pod: serviceAccountName: "x",^rbac: rules: [{verbs: ["get"], resources: ["pods"]}] HERE}`, "pod.serviceAccountName")
}

func TestNothingIsDropped(t *testing.T) {
	const team = `web: {app.#App, BASE, team: "a"}, c: app.#Config & {name: "c"}^`
	for _, program := range []string{
		`_t: app.#App & {BASE, gracePeriod: int}, _w: _t & {gracePeriod: 1}, out: _w.documents`,
		`_w: app.#App & {BASE, gracePeriod: *1 | int, namespace?: string, args: [...string], replicas: int}, out: _w.documents`,
		`_w: app.#App & {name: "a", image: string}, out: _w.documents.serviceAccount`,
		`_w: app.#Config & {name: "a", data: a: string}, out: _w.documents & {configMap: data: a: "b"}`,
		`#T: app.#App & {image: *"" | string, replicas: *2 | int}, w: #T & {BASE, replicas: 3}`,
		`#T: app.#App & {resources: *null | {...}}, w: #T & {BASE, resources: limits: cpu: 2}`,
		`#T: app.#App & {resources: *{limits: cpu: 1} | {...}}, w: #T & {BASE, resources: limits: cpu: 2}`,
		`w: app.#App & {BASE, pod: serviceAccountName: "web", rbac: rules: [{verbs: ["get"], resources: ["pods"]}]}`,
		`_d: team: "a", w: {app.#App, _d, BASE, labels: t: _d.team}`,
		team + `_a: web, _b: _a, c: data: t: _b.team`,
		team + `let W = web, c: data: t: W.team`,
		team + `for w in [web] {c: data: t: w.team}`,
		team + `#F: {arg: _, out: arg.team}, c: data: t: (#F & {arg: web}).out`,
	} {
		expectNoWarning(t, cueFile, expandProgram(program))
	}
}
