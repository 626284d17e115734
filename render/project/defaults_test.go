package project_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

const namedProject = "name: app\n"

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

func TestServedWorkloadsGetDefaults(t *testing.T) {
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
		"shortest grace": {app("gracePeriod: 1"), `{"preStop":{"sleep":{"seconds":1}}}`, ready},
		"own preStop":    {app("container: {lifecycle: {preStop: {exec: {command: ['quit']}}}}"), `{"preStop":{"exec":{"command":["quit"]}}}`, ready},
		"own postStart":  {app("container: {lifecycle: {postStart: {sleep: {seconds: 1}}}}"), `{"postStart":{"sleep":{"seconds":1}},"preStop":{"sleep":{"seconds":5}}}`, ready},
		"own readiness":  {app("probes: {http: {}}"), drain, `{"httpGet":{"path":"/","port":"http"}}`},
		"own liveness":   {app("probes: {live: {http: {}}}"), drain, ready},
		"skip drain":     {skip("drain"), "null", ready},
		"skip both":      {skip("readiness, drain"), "null", "null"},
		"job":            {"writ.job('once', {image: 'job:1', container: {ports: [{containerPort: 80}]}})", "null", "null"},
		"chart selector": {app("labels: {tier: 'a'}") + "{deployment+: {spec+: {selector+: {matchLabels+: {tier: 'a'}}}}}", drain, ready},
		"unclear port":   {app("ports: {debug: {port: 79}, main: {port: 80}}"), drain, "null"},
		"routed port":    {app("ports: {http: {port: 79}, main: {port: 80}}, ingress: {host: 'a.test', port: 'main'}"), drain, ready},
		"called port":    {app("ports: {debug: {port: 79}, main: {port: 80}}, dependencies: {peer: {service: 'web:80'}}"), drain, ready},
		"no Service":     {app("") + "{service:: null}", "null", "null"},
		"other pods":     {app("") + "{service+: {spec+: {selector+: {tier: 'b'}}}}", "null", "null"},
		"peers only":     {app("") + "{service+: {spec+: {publishNotReadyAddresses: true}}}", drain, "null"},
	} {
		t.Run(name, func(t *testing.T) {
			main := findTemplate(t, renderJsonnet(t, namedProject, c.program)).Spec.Containers[0]

			if got, want := formatHooks(t, main), c.lifecycle+" "+c.probe; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}

	_, err := loadProgram(t, namedProject, "main.jsonnet", "local writ = import 'writ.libsonnet';"+skip("drian"))
	if err == nil || !strings.Contains(err.Error(), `unknown default "drian"`) {
		t.Errorf("a misspelled default gives %v", err)
	}
}

func TestDefaultsCoverEveryContainer(t *testing.T) {
	r, err := loadProgram(t, namedProject, "app.yaml", `
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: php, image: php}, {name: proxy, image: nginx, ports: [{name: web, containerPort: 8080}]}]}
---
{apiVersion: v1, kind: Service, metadata: {name: front}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: web}]}}`)
	if err != nil {
		t.Fatal(err)
	}

	const drain = `{"preStop":{"sleep":{"seconds":5}}} `
	containers := findTemplate(t, r.Environments[0].Bundle).Spec.Containers
	for i, want := range []string{drain + "null", drain + `{"tcpSocket":{"port":8080},"periodSeconds":2}`} {
		if got := formatHooks(t, containers[i]); got != want {
			t.Errorf("container %d has %s, want %s", i, got, want)
		}
	}
}

func TestEditionSelectsNothing(t *testing.T) {
	const program = "writ.app('web', {image: 'web:1', ports: {http: {port: 80}}, config: {a: 'b'}})"
	const digestOfSources = "sha256:544a125ac1edfe9af7dd204dfafcdd65baa3e75242d51fc5e70813f4d9d970bd"

	without := renderJsonnet(t, namedProject, program)
	with := renderJsonnet(t, namedProject+"edition: 2027\n", program)
	if !bytes.Equal(with.YAML(), without.YAML()) {
		t.Errorf("with the edition:\n%s\nwithout:\n%s", with.YAML(), without.YAML())
	}
	if with.Digest != digestOfSources {
		t.Errorf("the digest is %s, want %s", with.Digest, digestOfSources)
	}
}

func TestUnknownEdition(t *testing.T) {
	const want = "the only edition is 2027"
	for _, value := range []string{"2031", "latest", "0"} {
		_, err := render.ParseProject([]byte("name: app\nedition: " + value))

		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "writ.yaml:2:10") {
			t.Errorf("edition %s gives %v, want %s at its position", value, err, want)
		}
	}
}
