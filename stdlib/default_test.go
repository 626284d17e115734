package stdlib_test

import (
	"cmp"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

func expectSameDocuments(t *testing.T, plain string, programs ...string) {
	t.Helper()

	want, err := renderProgram(t, cueFile, plain)
	if err != nil {
		t.Errorf("%q in %q", err, plain)
		return
	}

	for _, program := range programs {
		got, err := renderProgram(t, cueFile, program)
		switch {
		case err != nil:
			t.Errorf("%q in %q", err, program)
		case got.Digest != want.Digest || len(got.Warnings) > 0:
			t.Errorf("other documents, or the warnings %q, in %q", got.Warnings, program)
		}
	}
}

func TestOwnDefaultForEveryOption(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	after := style{template: "#Ours: app.#DEFINITION & {LABEL: VALUE}\nweb: #Ours & {OTHERS}"}
	before := style{template: "web: {LABEL: VALUE}\nweb: {app.#DEFINITION, OTHERS}"}
	kinds := map[byte]string{'"': "string", '2': "int", '[': "[...]", '{': "{...}"}

	for _, o := range listOptions(t) {
		value := "*" + o.sample + " | " + cmp.Or(kinds[o.sample[0]], "bool")
		programs := []string{before.writeProgram(o, o.Name, value)}
		if o.path[0] != "name" { // with a name, a definition must be a complete app
			programs = append(programs, after.writeProgram(o, o.Name, value))
		}
		expectSameDocuments(t, styles[0].writeProgram(o, o.Name, o.sample), programs...)
	}
}

func TestOwnDefaults(t *testing.T) {
	const web = `web: app.#App & {name: "web", image: "x:1"}` + "\n"
	for _, c := range []struct{ own, plain string }{
		{`web: replicas: *2 | int, web: replicas: 1`, ``},
		{`web: replicas: 1 | 2 | 3`, ``},
		{`web: replicas: *2 | app.#Count`, `web: replicas: 2`},
		{`web: replicas: *2 | int, web: replicas: 1 | 2 | 3`, `web: replicas: 2`},
		{`web: {replicas: *2 | int, env: N: "\(web.replicas)"}`, `web: {replicas: 2, env: N: "2"}`},
		{`web: {replicas: *2 | int, autoscale: max: 3}`, `web: autoscale: max: 3`},
		{`web: {config: a: "", configUpdate: *"restart" | "live"}`, `web: config: a: ""`},
		{`web: ports: {[_]: {port: *80 | int, target: *90 | int}, a: {}}`, `web: ports: a: {port: 80, target: 90}`},
		{`#T: app.#App & {probes: period: *5 | int, mounts: a: path: "/a", dependencies: a: start: "ready"}`, ``},
		{`#T: app.#App & {probes: http: path: *"/up" | string}, web: #T & {ports: http: port: 1}`, `web: {probes: http: path: "/up", ports: http: port: 1}`},
		{`web: ports: a: port: *80 | int`, `web: ports: a: port: 80`},
		{`web: ports: a: app.#Port & {port: 80, public: *true | bool}`, `web: ports: a: {port: 80, public: true}`},
		{`web: env: A: *{field: "metadata.name"} | string`, `web: env: A: field: "metadata.name"`},
		{`web: {ports: a: port: 1, compat: {service: *"s" | false, targetPort: *false | string, serviceAccount: *false | string}}`,
			`web: {ports: a: port: 1, compat: {service: "s", targetPort: false, serviceAccount: false}}`},
		{`web: replicas: *2 | int, b: app.#Worker & {name: "b", image: "x:1", replicas: web.replicas}`,
			`web: replicas: 2, b: app.#Worker & {name: "b", image: "x:1", replicas: 2}`},
	} {
		expectSameDocuments(t, web+c.plain, web+c.own)
	}
}

func TestOwnDefaultsOfBlueprints(t *testing.T) {
	const own = `db: blueprint.#Postgres & {image: *"pg:1" | string, uid: *7 | int}`
	plain := strings.NewReplacer("*", "", "| string", "", "| int", "").Replace(own)
	expectSameDocuments(t, plain, own)
}
