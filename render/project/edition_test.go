package project_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

const withEdition = "edition: 2027\n"

// loadProgram loads a project with the given writ.yaml and one program.
func loadProgram(t *testing.T, settings, name, program string) (*project.Result, error) {
	t.Helper()

	dir := t.TempDir()
	for file, text := range map[string]string{render.ProjectFile: settings, name: program} {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	p, err := project.Open(project.Config{Path: dir})
	if err != nil {
		return nil, err
	}
	return p.Load(t.Context())
}

func renderJsonnet(t *testing.T, settings, program string) *render.Bundle {
	t.Helper()

	r, err := loadProgram(t, settings, "main.jsonnet", "local writ = import 'writ.libsonnet';\n"+program)
	if err != nil {
		t.Fatal(err)
	}
	return r.Environments[0].Bundle
}

// findTemplate returns the pod template of a bundle's only workload.
func findTemplate(t *testing.T, b *render.Bundle) *corev1.PodTemplateSpec {
	t.Helper()

	for _, d := range b.Documents {
		if template, _ := api.PodTemplate(d.Object); template != nil {
			return template
		}
	}
	t.Fatal("the bundle has no workload")
	return nil
}

func formatHooks(t *testing.T, c corev1.Container) string {
	t.Helper()

	lifecycle, err := json.Marshal(c.Lifecycle)
	if err != nil {
		t.Fatal(err)
	}
	probe, err := json.Marshal(c.ReadinessProbe)
	if err != nil {
		t.Fatal(err)
	}
	return string(lifecycle) + " " + string(probe)
}

func TestEditionGivesAppsDefaults(t *testing.T) {
	const (
		drain = `{"preStop":{"sleep":{"seconds":5}}}`
		ready = `{"tcpSocket":{"port":80},"periodSeconds":2}`
	)
	app := func(more string) string {
		return "writ.app('web', {image: 'web:1', ports: {http: {port: 80}}} + {" + more + "})"
	}
	skip := func(names string) string {
		return app("") + "{deployment+: {metadata+: {annotations: {'writ.dev/skip-defaults': '" + names + "'}}}}"
	}

	for name, c := range map[string]struct{ program, lifecycle, probe string }{
		"app":            {app(""), drain, ready},
		"stateful app":   {"writ.statefulApp('db', {image: 'db:1', ports: {sql: {port: 80}}})", drain, ready},
		"no port":        {app("ports: {}"), "null", "null"},
		"UDP":            {app("ports: {dns: {port: 53, protocol: 'UDP'}}"), drain, "null"},
		"http first":     {app("ports+: {admin: {port: 81}}"), drain, ready},
		"short grace":    {app("gracePeriod: 4"), `{"preStop":{"sleep":{"seconds":2}}}`, ready},
		"shortest grace": {app("gracePeriod: 1"), "null", ready},
		"own preStop":    {app("container: {lifecycle: {preStop: {exec: {command: ['quit']}}}}"), `{"preStop":{"exec":{"command":["quit"]}}}`, ready},
		"own postStart":  {app("container: {lifecycle: {postStart: {sleep: {seconds: 1}}}}"), `{"postStart":{"sleep":{"seconds":1}},"preStop":{"sleep":{"seconds":5}}}`, ready},
		"own readiness":  {app("probes: {http: {}}"), drain, `{"httpGet":{"path":"/","port":"http"}}`},
		"own liveness":   {app("probes: {live: {http: {}}}"), drain, "null"},
		"skip drain":     {skip("drain"), "null", ready},
		"skip both":      {skip("readiness, drain"), "null", "null"},
		"job":            {"writ.job('once', {image: 'job:1', container: {ports: [{containerPort: 80}]}})", "null", "null"},
		"chart selector": {app("labels: {tier: 'a'}") + "{deployment+: {spec+: {selector+: {matchLabels+: {tier: 'a'}}}}}", "null", "null"},
	} {
		t.Run(name, func(t *testing.T) {
			main := findTemplate(t, renderJsonnet(t, withEdition, c.program)).Spec.Containers[0]

			if got, want := formatHooks(t, main), c.lifecycle+" "+c.probe; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}

	_, err := loadProgram(t, withEdition, "main.jsonnet", "local writ = import 'writ.libsonnet';"+skip("drian"))
	if err == nil || !strings.Contains(err.Error(), `unknown default "drian"`) {
		t.Errorf("a misspelled default gives %v", err)
	}
}

func TestEditionIsTheSameInBothLanguages(t *testing.T) {
	jsonnet := renderJsonnet(t, withEdition, "writ.app('web', {image: 'web:1', ports: {http: {port: 80}}, config: {a: 'b'}})")

	r, err := loadProgram(t, withEdition, "app.cue", `package app
import "writ.dev/app"
web: app.#App & {name: "web", image: "web:1", ports: http: port: 80, config: a: "b"}`)
	if err != nil {
		t.Fatal(err)
	}

	if cue := r.Environments[0].Bundle; cue.Digest != jsonnet.Digest || cue.Edition != render.Edition2027 {
		t.Errorf("CUE has digest %s and edition %d, and Jsonnet has digest %s", cue.Digest, cue.Edition, jsonnet.Digest)
	}
}

func TestNoEditionRendersAsBefore(t *testing.T) {
	const program = "(import 'writ.libsonnet').app('web', {image: 'web:1', ports: {http: {port: 80}}, config: {a: 'b'}})"
	const digestBeforeEditions = "sha256:544a125ac1edfe9af7dd204dfafcdd65baa3e75242d51fc5e70813f4d9d970bd"

	r, err := loadProgram(t, "name: app\n", "main.jsonnet", program)
	if err != nil {
		t.Fatal(err)
	}

	b := r.Environments[0].Bundle
	if b.Digest != digestBeforeEditions {
		t.Errorf("the digest is %s, want %s", b.Digest, digestBeforeEditions)
	}
	for i, d := range r.Programs[0].Bundle.Documents {
		if got := b.Documents[i].Object.JSON(); !bytes.Equal(got, d.Object.JSON()) {
			t.Errorf("got %s, but the program wrote %s", got, d.Object.JSON())
		}
	}

	if renderJsonnet(t, withEdition, program).Digest == b.Digest {
		t.Error("the digest does not cover the defaults")
	}
}

func TestEditionDigestsTheValuesThatPodsRead(t *testing.T) {
	const sources = `local value = %q;
local source(kind, name, more) = {apiVersion: 'v1', kind: kind, metadata: {name: name}} + more;
local worker(more) = writ.worker('web', {image: 'web:1'} + more);
[
  source('ConfigMap', 'plain', {data: {changed: value, fixed: 'x'}}),
  source('ConfigMap', 'live', {data: {changed: value}, metadata+: {annotations: {'writ.dev/config-update': 'live'}}}),
  source('Secret', 'token', {stringData: {changed: value}}),
  source('Secret', 'keys', {stringData: {[value]: 'x'}}),
  %s,
]`
	const readsPlain = "worker({envFrom: [{configMap: 'plain'}]})"

	for name, c := range map[string]struct {
		reader  string
		changes bool
	}{
		"variable":      {"worker({env: {A: {configMap: {name: 'plain', key: 'changed'}}}})", true},
		"other key":     {"worker({env: {A: {configMap: {name: 'plain', key: 'fixed'}}}})", false},
		"envFrom":       {readsPlain, true},
		"sidecar":       {"worker({sidecars: {s: {image: 's:1', envFrom: [{configMap: 'plain'}]}}})", true},
		"mount":         {"worker({mounts: {m: {path: '/m', configMap: 'plain'}}})", true},
		"live mount":    {"worker({mounts: {m: {path: '/m', configMap: 'live'}}})", false},
		"live variable": {"worker({envFrom: [{configMap: 'live'}]})", true},
		"Secret value":  {"worker({envFrom: [{secret: 'token'}]})", false},
		"Secret key":    {"worker({envFrom: [{secret: 'keys'}]})", true},
		"pull secret":   {"worker({pod: {imagePullSecrets: [{name: 'keys'}]}})", false},
		"job":           {"writ.job('once', {image: 'job:1', envFrom: [{configMap: 'plain'}]})", false},
		"skipped":       {readsPlain + "{deployment+: {metadata+: {annotations: {'writ.dev/skip-defaults': 'restart'}}}}", false},
	} {
		t.Run(name, func(t *testing.T) {
			renderTemplate := func(value string) string {
				return findTemplate(t, renderJsonnet(t, withEdition, fmt.Sprintf(sources, value, c.reader))).String()
			}

			if changes := renderTemplate("first") != renderTemplate("second"); changes != c.changes {
				t.Errorf("the template changes: %t, want %t", changes, c.changes)
			}
		})
	}
}

func TestUnknownEdition(t *testing.T) {
	for value, want := range map[string]string{
		"2031":   `unknown edition "2031"`,
		"latest": `unknown edition "latest"`,
		"0":      `unknown edition "0"`,
		"[2027]": "must be a year",
		"null":   `unknown edition "null"`,
	} {
		_, err := render.ParseProject([]byte("name: app\nedition: " + value))

		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "writ.yaml:2:10") {
			t.Errorf("edition %s gives %v, want %s at its position", value, err, want)
		}
	}
}
