package stdlib_test

import (
	"strings"
	"testing"
)

// expandProgram spells out the abbreviations of the tables below. A ^ starts a line.
var expandProgram = strings.NewReplacer(
	"BASE", `name: "web", image: "x:1"`,
	"SETTINGS", `app.#Environment & {name: "prod", all: r: requests: {cpu: 1, memory: 2},`+"\n"+`of: prod: r: requests: cpu: 2, `+marker+"\n}",
	"HERE", marker+"\n",
	"^", "\n",
).Replace

func TestLostFields(t *testing.T) {
	const dropsMemory = "drops all.r.requests.memory"
	for _, c := range []struct{ name, program, want string }{
		{"shared definition", `#Ours: {app.#App,^replica: 3 HERE}, a: #Ours & {BASE}, b: #Ours & {name: "b", image: "x:1"}`, "mean replicas?"},
		{"hidden", `_web: {app.#App, BASE,^replica: 3 HERE}, out: _web.documents`, "mean replicas?"},
		{"inline", `out: {app.#App, BASE,^replica: 3 HERE}.documents`, "mean replicas?"},
		{"list", `let W = {app.#App, BASE,^replica: 3 HERE}, out: [for d in W.documents {d}]`, "mean replicas?"},
		{"helper", `_s: {app.#Service, name: "s", dependencies: a: service: "a:1",^lables: a: "b" HERE}, out: {for k, d in _s.documents {(k): d & {}}}`, "mean labels?"},
		{"top level", `app.#App, BASE,^replica: 3 HERE`, "mean replicas?"},
		{"copied setting", `_s: replica: 3, web: {app.#App, BASE,^replica: _s.replica HERE}`, "mean replicas?"},
		{"another kind's option", `web: {app.#Worker, BASE,^schedule: "@daily" HERE}`, "schedule is not an option"},
		{"own option", `#Ours: {app.#App, team: *"a" | string, labels: t: team}, web: {#Ours, BASE,^taem: "b" HERE}`, "mean team?"},
		{"hidden resources", `_w: app.#App & {BASE, container: resources: limits: cpu: 1,^resources: limits: memory: 1 HERE}, out: _w.documents`, "memory is dropped"},
		{"environment", `_s: (SETTINGS).value, web: app.#App & {BASE, resources: _s.r}`, dropsMemory},
		{"environment in let", `let S = (SETTINGS).value, web: app.#App & {BASE, resources: S.r}`, dropsMemory},
		{"environment's scalar", `_s: (SETTINGS).value, web: app.#App & {BASE, replicas: _s.r.requests.cpu}`, dropsMemory},
		{"embedded environment", `_s: {app.#Environment, name: "a", all: n: 1, of: a: {},^off: a: n: 2 HERE}.value, web: app.#App & {BASE, replicas: _s.n}`, "mean of?"},
	} {
		t.Run(c.name, func(t *testing.T) {
			program := expandProgram(c.program)
			if _, err := renderProgram(t, cueFile, program); err != nil {
				t.Fatal(err)
			}
			expectFinding(t, cueFile, program, c.want)
		})
	}

	const settings = `local s = writ.environment(env, {r: {requests: {cpu: 1, memory: 2}}},^{prod: {r: {requests: {cpu: 2}}}}); HERE`
	const web = `{web: writ.app('web', {image: 'x:1', resources: s.r})}`
	for _, program := range []string{
		`local env = 'prod';` + settings + web,
		`function(env='prod') ` + settings + web,
		`local env = 'prod';` + strings.Replace(settings, "prod: {r:", "prod: {r+:", 1) + web,
	} {
		expectFinding(t, jsonnetFile, expandProgram(program), dropsMemory)
	}
}

func TestUsedFieldsAreNotReported(t *testing.T) {
	for _, c := range []struct{ file, program string }{
		{cueFile, `#Ours: {app.#App, team: string, labels: "team": team}, web: #Ours & {BASE, team: "a"}`},
		{cueFile, `#Ours: {app.#App, big: *false | bool, if big {replicas: 9}}, web: {#Ours, BASE, big: true}`},
		{cueFile, `#Ours: {app.#App, P=port: int, ports: a: port: P}, web: #Ours & {BASE, port: 1}`},
		{cueFile, `#Ours: S={app.#App, port: int, ports: a: port: S.port}, web: #Ours & {BASE, port: 1}`},
		{cueFile, `web: {app.#App, BASE, label: "a"}, c: app.#Config & {name: "c", data: label: web.label}`},
		{cueFile, `web: {app.#App, BASE, env: A: secret: {name: "s", key: "k"}}`},
		{cueFile, `web: {app.#App, BASE, disk: app.#Claim & {name: "d", size: 1}}`},
		{cueFile, `web: {app.#App, BASE, securityContext: procMount: "Default", pod: hostname: "a", _note: 1, if false {x: 1}}`},
		{cueFile, `_s: (app.#Environment & {name: "a", all: {e: A: "1", l: a: "1"}, of: a: {e: {A: "2", B: "2"}, l: {}}}).value, web: app.#App & {BASE, env: _s.e}`},
		{jsonnetFile, `local s = writ.environment('a', {r: {limits: {cpu: 1, memory: 2}}}, {a: {r+: {limits+: {cpu: 2}}}}); writ.app('a', {image: 'x:1', resources: s.r})`},
		{jsonnetFile, `local s = writ.environment('a', {e: {A: '1'}}, {a: {e: std.parseJson('{"A": "2"}') + {B: '2'}}}); writ.app('a', {image: 'x:1', env: s.e})`},
	} {
		b, err := renderProgram(t, c.file, expandProgram(c.program))
		if err == nil {
			err = b.Warnings.Err()
		}
		if err != nil {
			t.Errorf("%q in %q", err, c.program)
		}
	}
}

func TestErrorInEnvironmentOfUnknownName(t *testing.T) {
	const program = `local s = writ.environment(std.asciiLower('B'), {n: 1}, {a: {n: 2},^b: {n: '3'}}); HERE writ.app('a', {image: 'x:1', replicas: s.n})`
	expectFinding(t, jsonnetFile, expandProgram(program), "not 3")
}

func TestErrorsNameTheCause(t *testing.T) {
	const menu = `#Link: string | {type!: "link", to!: <5}, #Menu: {type!: "menu", entry: #Link}, page: #Link | #Menu^`
	for _, c := range []struct{ program, want string }{
		{`^web: app.#Worker & {image: "x:1", dependencies: db: service: "db:1"} HERE`, ".web.name: field is required"},
		{`^web: app.#App & {image: "x:1", ports: a: port: 1} HERE`, ".web.name: field is required"},
		{`#Ours: {app.#App, replicas: 2}^web: #Ours & {name: "a"} HERE`, ".web.image: field is required"},
		{`^_web: app.#Job & {image: "x:1"} HERE out: _web.documents`, "name: field is required"},
		{`web: app.#App & {BASE,^ports: a: {} HERE}`, ".web.ports.a.port: field is required"},
		{`web: app.#App & {BASE,^env: A: secret: name: "s" HERE}`, ".web.env.A.secret.key: field is required"},
		{`web: app.#App & {BASE, ports: web: port: 80,^ingress: host: "a" HERE}`, "no port is named http;"},
		{`web: app.#App & {BASE, ports: web: port: 80,^probes: http: {} HERE}`, "no port is named http;"},
		{`web: app.#App & {BASE,^metrics: port: *"m" | string HERE}`, "no port is named m;"},
		{`web: app.#App & {BASE,^replicas: "2" HERE}`, "not 2"},
		{`#Ours: app.#App & {replicas: *2 | int}, web: #Ours & {BASE,^replicas: "2" HERE}`, "not 2"},
		{`web: app.#App & {BASE,^ports: [{port: 80}] HERE}`, "must be a struct, not a list"},
		{`web: {app.#App, BASE, probes: {tcp: port: 1,^initialDelaySeconds: 1 HERE}}`, "initialDelaySeconds: field not allowed"},
		{`^w: app.#Workflow & {steps: a: image: "a"} HERE`, ".w.name: field is required"},
		{`web: app.#App & {BASE,^namespace: string HERE}`, ".web.namespace: incomplete value;"},
		{`web: app.#App & {BASE,^args: [1] HERE}`, "must be a string, not 1"},
		{`web: app.#App & {BASE,^args: a: "b" HERE}`, "must be a list, not a struct"},
		{`web: app.#App & {BASE,^resources: limits: memroy: 1 HERE}`, "mean memory?"},
		{`^s: (app.#Environment & {name: *"prd" | string, all: {}, of: prod: {}}).value HERE`, "no environment prd;"},
		{`web: app.#App & {BASE,^env: A: string HERE}`, "incomplete value;"},
		{`web: app.#App & {BASE,^config: a: string HERE}`, "incomplete value;"},
		{`web: app.#App & {BASE,^labels: a: string HERE}`, "incomplete value;"},
		{`web: app.#App & {BASE,^replicas: >=2 HERE}`, "incomplete value;"},
		{`web: app.#App & {BASE,^env: A: "a" | "b" HERE}`, "incomplete value;"},
		{`web: app.#App & {BASE,^securityContext: runAsNonRoot: bool HERE}`, "incomplete value;"},
		{`web: app.#App & {BASE,^replicas: *2 | int, replicas: *3 | int HERE}`, "conflicting defaults 3 and 2;"},
		{`web: app.#App & {BASE,^envFrom: [{secret: string}] HERE}`, "incomplete value;"},
		{`web: app.#App & {BASE,^env: A: {} HERE}`, ": env.A needs exactly one"},
		{`web: app.#App & {BASE,^resources: limits: memory: *"1GB" | string HERE}`, "the library rejects the default 1GB"},
		{`#T: app.#App & {replicas: int & >=2 & <=5}, w: #T & {BASE,^replicas: 9 HERE}`, "must be at most 5, not 9"},
		{`#T: app.#App & {replicas: *2 | 3}, w: #T & {BASE,^replicas: 9 HERE}`, "must be 2 or 3, not 9"},
		{`_w: app.#App & {BASE, ports: http: port: 80,^ingress: path: "/" HERE}, out: _w.documents`, "ingress.host: field is required"},
		{`^web: app.#Ap & {BASE} HERE`, "mean #App?"},
		{`web: app.#App & {BASE, ports: http: port: 80}, b: app.#Worker & {name: "b", image: "a",^dependencies: w: service: web.address.htp HERE}`, "mean http?"},
		{`web: app.#App & {BASE,^resources: limits: mem: 1 HERE}`, "mean memory?"},
		{`web: app.#App & {BASE,^env: A: null HERE}`, "not null; write"},
		{`^_s: app.#Service & {name: "s"} HERE out: [for d in _s.documents {d}]`, "needs ports or dependencies"},
		{`^_s: app.#Service & {name: "s", ports: a: port: 1} HERE out: _s.documents`, "ports need a selector"},
		{`web: app.#App & {BASE,^probes: http: port: "htp" HERE}`, ".web: probes.http.port: no port"},
		{`web: app.#App & {BASE,^pod: nodeSelecter: a: "b" HERE}`, "mean nodeSelector?"},
		{`web: app.#App & {BASE,^container: lifecyle: preStop: sleep: seconds: 1 HERE}`, "mean lifecycle?"},
		{`web: app.#App & {BASE,^pod: toleration: [{key: "a"}] HERE}`, "mean tolerations?"},
		{menu + `page: {type: "menu", entry: {type: "link",^to: 7 HERE}}`, ".page.entry.to: invalid value 7"},
		{menu + `page: {type: "menu",^entyr: "a" HERE}`, "mean entry?"},
		{`#S: {a: <5} | {b: <5}, l: [...#S]^l: [{a: 1},^{b: 7}] HERE`, ".l[1].b: invalid value 7"},
	} {
		expectFinding(t, cueFile, expandProgram(c.program), c.want)
	}
}
