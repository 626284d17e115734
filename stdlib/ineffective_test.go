package stdlib_test

import (
	"strings"
	"testing"
)

// writeInBothLanguages returns, by file, programs that give options to a definition.
func writeInBothLanguages(definition, options string) map[string]string {
	return map[string]string{
		cueFile:     expandProgram(`web: app.#` + definition + ` & {name: "web", ` + options + `}`),
		jsonnetFile: expandProgram(`{web: writ.` + strings.ToLower(definition) + `("web", {` + options + `})}`),
	}
}

func expectNoWarning(t *testing.T, file, program string) {
	t.Helper()

	b, err := renderProgram(t, file, program)
	if err == nil {
		err = b.Warnings.Err()
	}
	if err != nil {
		t.Errorf("%q in %q", err, program)
	}
}

func TestIneffectiveOptions(t *testing.T) {
	for _, c := range []struct{ definition, options, want string }{
		{"App", `^image: "a", HERE container: {image: "b"}`, "image is dropped, because container.image replaces it"},
		{"App", `image: "a",^gracePeriod: 1, HERE pod: {terminationGracePeriodSeconds: 2}`, "gracePeriod is dropped"},
		{"App", `image: "a",^rbac: {rules: [{verbs: ["get"], resources: ["pods"]}]}, HERE pod: {serviceAccountName: "x"}`, "rbac has no effect"},
		{"Job", `image: "a",^restart: "Never", HERE pod: {restartPolicy: "OnFailure"}`, "restart is dropped"},
		{"App", `image: "a", securityContext: {^fsGroup: 1, HERE}, pod: {securityContext: {fsGroup: 2}}`, "fsGroup is dropped"},
		{"App", `image: "a", securityContext: {^capabilities: {drop: ["ALL"]}, HERE}, container: {securityContext: {capabilities: {add: ["CHOWN"]}}}`, "capabilities is dropped"},
		{"App", `image: "a", probes: {live: {^http: {port: 1, path: "/a"}, HERE}}, container: {livenessProbe: {httpGet: {port: 1}}}`, "probes.live.http is dropped"},
		{"App", `image: "a", securityContext: {^runAsNonRoot: true, HERE}, container: {securityContext: null}`, "runAsNonRoot is dropped, because container.securityContext replaces"},
		{"App", `image: "a", securityContext: {^fsGroup: 1, HERE}, pod: {securityContext: null}`, "fsGroup is dropped"},
		{"App", `image: "a", probes: {^http: {port: 1}, HERE}, container: {readinessProbe: null}`, "probes.http is dropped"},
		{"App", `image: "a", resources: {limits: {^memory: "1Gi", HERE}}, container: {resources: null}`, "limits.memory is dropped"},
		{"App", `image: "a", resources: {limits: {^memory: "1Gi", HERE}}, container: {resources: {limits: null}}`, "limits.memory is dropped"},
		{"App", `image: "a",^env: {A: "a"}, HERE container: {env: null}`, "env is dropped"},
		{"App", `image: "a", sidecars: {s: {^image: "a", HERE container: {image: "b"}}}`, "image is dropped"},
		{"App", `image: "a", initContainers: [{image: "a",^name: "a", HERE container: {name: "b"}}]`, "name is dropped"},
		{"Workflow", `steps: {s: {^image: "a", HERE container: {image: "b"}}}`, "image is dropped"},
		{"Workflow", `steps: {s: {image: "a",^configDir: "/a", HERE}}`, "without config"},
		{"App", `image: "a",^configDir: "/a", HERE`, "configDir has no effect without config"},
		{"App", `image: "a", config: {},^configUpdate: "live", HERE`, "configUpdate has no effect without config"},
		{"Service", `dependencies: {a: {service: "a:1"}},^headless: true, HERE`, "without ports"},
		{"Service", `dependencies: {a: {service: "a:1"}},^selector: {a: "b"}, HERE`, "without ports"},
	} {
		for file, program := range writeInBothLanguages(c.definition, c.options) {
			expectFinding(t, file, program, c.want)
		}
	}

	for _, c := range []mistake{
		{cueFile, `apps: [N=string]: app.#App & {name: N, image: "a"}^apps: web: configDir: "/a" HERE`, "without config"},
		{cueFile, `_web: {app.#App, BASE,^configDir: "/a" HERE}, out: _web.documents`, "without config"},
		{cueFile, `web: {app.#App, BASE, configDir: "/a",^confg: a: "b" HERE}`, "mean config?"},
		{jsonnetFile, `local ours(s) = writ.app('a', {image: 'a'} + s); function(x=1) ours({^configDir: '/a' HERE})`, "without config"},
	} {
		expectFinding(t, c.file, expandProgram(c.program), c.want)
	}
}

func TestEffectiveOptions(t *testing.T) {
	for _, options := range []string{
		`container: {image: "a"}`,
		`container: {volumeDevices: null, tty: null}, pod: {serviceAccount: null}`,
		`container: {resources: null, securityContext: null, env: null}`,
		`resources: {requests: {cpu: "1"}}, container: {resources: {limits: null}}`,
		`rbac: {rules: [{verbs: ["get"], resources: ["pods"]}]}, pod: {serviceAccountName: "web"}`,
		`pod: {restartPolicy: "OnFailure"}, container: {name: "main"}`,
		`args: ["a"], container: {args: ["b"]}`,
		`configDir: "/a", config: {a: "b"}`,
		`securityContext: {capabilities: {drop: ["ALL"]}}, container: {securityContext: {capabilities: {drop: ["ALL"], add: ["CHOWN"]}}}`,
		`securityContext: {runAsUser: 1}, container: {securityContext: {runAsUser: 2}}, sidecars: {s: {image: "a"}}`,
	} {
		for file, program := range writeInBothLanguages("Job", `image: "a", `+options) {
			expectNoWarning(t, file, program)
		}
	}

	for _, c := range []struct{ file, program string }{
		{cueFile, `#Ours: app.#App & {configDir: "/a"}, web: #Ours & {BASE}`},
		{cueFile, `_base: configDir: "/a", web: app.#App & _base & {BASE}`},
		{cueFile, `#Stack: web: app.#App & {BASE, configDir: "/a"}, s: #Stack`},
		{cueFile, `apps: [string]: app.#App & {configUpdate: "live"}, apps: web: {BASE}`},
		{cueFile, `web: app.#App & {BASE, configDir: "/a", if false {config: a: "b"}}`},
		{jsonnetFile, `local base = {configDir: '/a'}; writ.app('a', base {image: 'a'})`},
		{jsonnetFile, `local ours(s) = writ.app('a', {configDir: '/a'} + s); ours({image: 'a'})`},
		{jsonnetFile, `writ.app('a', {image: 'a', configDir: '/a', config: std.parseJson('{"a": "b"}')})`},
		{jsonnetFile, `writ.app('a', {image: 'a', resources: {limits: {cpu: '1'}}, container: {resources: if true then std.parseJson('{}')}})`},
		{jsonnetFile, `writ.app('a', {image: 'a', resources: {limits: {cpu: '1'}}, container: if false then {resources: null} else {}})`},
		{jsonnetFile, `writ.app('a', {image: 'a', container: if false then {image: 'b'} else {}})`},
	} {
		expectNoWarning(t, c.file, expandProgram(c.program))
	}
}
