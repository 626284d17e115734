package lsp

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

const (
	teamCUE     = "apps/new.cue"
	teamJsonnet = "main.jsonnet"
	teamMixins  = "lib/team.libsonnet"
)

const teamProject = `
-- writ.yaml --
name: team
units:
  apps: {entry: apps}
  main: {entry: main.jsonnet}
  class: {entry: class.yaml}
-- cue.mod/module.cue --
module: "example.com/team@v0"
language: version: "v0.12.0"
-- shared/shared.cue --
package shared

import lib "writ.dev/app"

#Nightly: lib.#CronJob & {schedule: "@daily"}
-- apps/team.cue --
package apps

import "writ.dev/app"

#Ours: {
	team?: string
	app.#App
}
#Cached: dependencies: store: class: "queue"
_mixin: {}
apps: [N=string]: app.#App & {name: N}
web: #Ours & _mixin & {name: "web", image: "web:1"}
-- apps/new.cue --
package apps
-- lib/team.libsonnet --
local writ = import 'writ.libsonnet';
{
  app(name, team, spec):: writ.app(name, { image: 'a:1' } + spec),
  spread(n):: {},
}
-- main.jsonnet --
local team = import 'lib/team.libsonnet';
team.app('main', 'a', {}) + team.spread(1)
-- class.yaml --
apiVersion: writ.dev/v1alpha1
kind: ServiceClass
metadata: {name: queue}
spec:
  binding: {entries: {topic: jobs}}
  params:
    type: object
    properties:
      mode: {type: string, enum: [fifo, lifo], description: The order of delivery.}
`

var teamHeaders = map[string]string{
	teamCUE:     "package apps\nimport (\n\t\"writ.dev/app\"\n\t\"writ.dev/blueprint\"\n\t\"example.com/team/shared\"\n)\n",
	teamJsonnet: "local writ = import 'writ.libsonnet';\nlocal team = import 'lib/team.libsonnet';\n",
}

func startTeamEditor(t *testing.T, name string) *editor {
	e := startEditor(t, teamProject)
	e.open(name)
	return e
}

func (e *editor) typeText(name, text string) {
	e.set(name, teamHeaders[name]+strings.Replace(text, "‸", "", 1))
}

// completionCase has the text that one item must insert, or "" if there must be no items.
type completionCase struct{ text, want string }

func checkCompletions(t *testing.T, name string, cases []completionCase) {
	t.Parallel()
	e := startTeamEditor(t, name)

	for _, c := range cases {
		e.typeText(name, c.text)
		labels, all := e.complete(name, c.text)
		i := slices.IndexFunc(all, func(item completion) bool { return item.TextEdit.NewText == c.want })
		switch {
		case c.want == "" && len(all) == 0:
		case i < 0:
			t.Errorf("at %q: got %q, want %q", c.text, labels, c.want)
		case all[i].Documentation == "":
			t.Errorf("at %q: %q has no documentation", c.text, c.want)
		}
	}
}

func TestCompletionInCUE(t *testing.T) {
	checkCompletions(t, teamCUE, []completionCase{
		{`a: app.#App & {pod: {host‸`, "hostNetwork: "},
		{`a: {name: "a", container: lifecycle: preStop: ‸} & app.#Job`, "exec: "},
		{"a: {\n\tapp.#App\n\t...\n\tpod: tolerations: [{}, {‸", "effect: "},
		{`a: #Ours & {resources: limits: ‸`, `"ephemeral-storage": `},
		{`a: shared.#Nightly & {documents: ‸`, "cronJob: "},
		{`apps: a: sidecars: s: container: ‸`, "workingDir: "},
		{`apps: [string]: initContainers: [{container: resources: requests: ‸`, "cpu: "},
		{`web: pod: dnsPolicy: "‸`, "ClusterFirst"},
		{`web: pod: volumes: [{ephemeral: volumeClaimTemplate: spec: accessModes: [‸`, `"ReadWriteOnce"`},
		{`web: pod: volumes: [for k, v in x {‸`, "hostPath: "},
		{`web: {if x == "a" {pod: ‸`, "hostname: "},
		{`web: documents: deployment: spec: template: spec: containers: [{‸`, "stdin: "},
		{`web: documents: "dependency-db": spec: ‸`, "target: "},
		{`web: documents: [string]: metadata: ‸`, "annotations: "},
		{`web: documents: more: {apiVersion: "v1", kind: "LimitRange", spec: ‸`, "limits: "},
		{`_mixin: {‸`, "replicas: "},
		{"#T: {app.#App, extra: {}, pod: extra}\na: #T & {extra: {‸", "hostname: "},
		{`web: pod: {"host‸"}`, "hostname: "},
		{`#Unused: pod: ‸`, "hostname: "},
		{"let P = {‸}\nweb: pod: P", "hostname: "},
		{"specs: a: pod: {‸}\nfor n, s in specs {\"x-\\(n)\": app.#App & s}", "hostname: "},
		{`out: (app.#App & {pod: {‸}}).documents`, "hostname: "},
		{`w: app.#Workflow & {steps: a: documents: ‸`, "cronJob: "},
		{`p: blueprint.#Redis & {documents: ‸`, "serviceClass: "},
		{`web: dependencies: db: class: ‸`, `"postgres"`},
		{`web: dependencies: db: class: "q‸`, "queue"},
		{`web: dependencies: db: {class: "redis", params: resources: limits: ‸`, "memory: "},
		{`web: dependencies: db: {class: "cloudnative-pg", env: A: "‸`, "database"},
		{`web: dependencies: db: {service: "a:1", env: A: "‸`, "url"},
		{`web: #Cached & {dependencies: store: params: mode: ‸`, `"fifo"`},
		{`web: #Cached & {dependencies: store: env: A: "${host}/${t‸`, "topic}"},
		{`web: pod: nodeSelector: {‸`, ""},
		{`web: pod: tolerations: ‸`, ""},
		{`web: pod: { // ‸`, ""},
		{`other: pod: {‸`, ""},
	})
}

func TestCompletionInJsonnet(t *testing.T) {
	checkCompletions(t, teamJsonnet, []completionCase{
		{`writ.app('a', { pod: { tolerations: [{ ‸`, "effect: "},
		{`function(env) { a: writ.job('a', spec={ container+: { ‸`, "lifecycle: "},
		{`team.app('a', 'b', { resources: { limits: { ‸`, "cpu: "},
		{`writ.app('a', {}) + { ‸`, "deployment+: "},
		{`writ.app('a', {}) { deployment+: { spec+: { ‸`, "strategy+: "},
		{"{ a: team.app('a', 'b', {})\n + { deployment+: { spec+: { ‸", "paused: "},
		{`{ a: writ.app('a', {}) } + { a+: { service+: { sp‸ec+: {`, "spec"},
		{`[writ.app('a', {}), writ.job('b', {}) { ‸`, "job+: "},
		{`{ [n]: writ.app(n, if n == 'a' then {} else { pod: { ‸ } }) for n in x }`, "hostname: "},
		{`local base = { ‸ }; writ.app('a', base { image: 'a' })`, "pod: "},
		{`local m(x) = { ‸ }, a = writ.statefulApp('a', {}); a + m(1)`, "statefulSet+: "},
		{`local patch(a) = a { ‸ }; patch(writ.job('a', {}))`, "job+: "},
		{`local unused = { deployment+: { ‸`, "spec+: "},
		{`writ.app('a', {}).deployment { ‸`, "metadata+: "},
		{`writ.workflow('a', {}) { steps+: { s+: { ‸`, "cronJob+: "},
		{`writ.blueprint.mysql() { serviceClass+: { spec+: { ‸`, "tenancy+: "},
		{`writ.app('a', { dependencies: { db: { class: ‸`, "'s3'"},
		{`writ.app('a', { dependencies: { db: { params: { ‸ }, class: 'amqp'`, "storage: "},
		{`writ.app('a', { dependencies: { db: { class: 'queue', params: { ‸`, "mode: "},
		{`writ.app('a', { dependencies: { db: { class: 'mysql', env: { A: '‸`, "password"},
		{`team.app('a', { ‸`, ""},
		{`{ a: writ.app('a', {}), b: { ‸`, ""},
	})
}

func TestCompletionInImportedMixin(t *testing.T) {
	checkCompletions(t, teamMixins, []completionCase{
		{`{ app(n, t, s):: (import 'writ.libsonnet').app(n, s), spread(n):: { ‸`, "deployment+: "},
	})
}

func TestCompletionInLargePackage(t *testing.T) {
	t.Parallel()
	e := startTeamEditor(t, teamCUE)

	e.typeText(teamCUE, "{") // a syntax error prevents the evaluation
	for i := range 1000 {
		e.write(fmt.Sprintf("apps/a%d.cue", i), fmt.Sprintf("package apps\nmany: a%d: #Ours & _shared & {name: \"a\", image: \"a\"}\n", i))
	}

	for _, text := range []string{"many: a999: {‸", "many: [string]: {‸", "_shared: {‸"} {
		e.typeText(teamCUE, text)
		if labels, _ := e.complete(teamCUE, text); !slices.Contains(labels, "pod") {
			t.Errorf("at %q: got %q", text, labels)
		}
	}
}

func TestHoverDocumentation(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	e := startTeamEditor(t, teamCUE)
	e.open(teamJsonnet)

	for _, c := range []struct{ name, text, want string }{
		{teamCUE, `web: pod: host‸name: "a`, "`hostname: string`…hostname of the Pod"},
		{teamCUE, `web: dependencies: db: class: "post‸gres"`, "PostgreSQL…Parameters: createDatabases, extensions, resources, storage…Entries: database, host"},
		{teamCUE, `web: #Cached & {dependencies: store: params: mo‸de: `, "The order of delivery."},
		{teamCUE, `web: #Cached & {dependencies: store: env: A: "${to‸pic}"`, `"jobs"`},
		{teamJsonnet, `team.app('a', 'b', {}) { deployment+: { spec+: { pau‸sed: true } } }`, "is paused"},
	} {
		e.typeText(c.name, c.text)
		e.expectHover(c.name, c.text, c.want)
	}
}
