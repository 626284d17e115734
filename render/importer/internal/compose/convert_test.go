package compose_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/writ-dev/writ/render/importer/internal/compose"
	"github.com/writ-dev/writ/render/importer/internal/source"
)

// convertFiles converts the compose.yaml among some files, which are in a repository of their own.
func convertFiles(t *testing.T, files map[string]string, variables ...string) (*compose.Result, error) {
	t.Helper()
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, ".git"), 0o755); err != nil {
		t.Fatal(err)
	}

	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	o := compose.Options{Files: []string{filepath.Join(dir, "compose.yaml")}, Dir: filepath.Join(dir, "out"), Variables: variables}
	return compose.Convert(t.Context(), o)
}

func convertText(t *testing.T, text string) *compose.Result {
	t.Helper()
	r, err := convertFiles(t, map[string]string{"compose.yaml": text})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// formatWeb returns a Compose file whose only service has some more keys.
func formatWeb(keys string) string {
	return "services: {web: {image: web, " + keys + "}}\nvolumes: {data: {}}"
}

// fields maps paths such as "web.ports.main.port", which start with an app's name, to their text.
// The items of a list are joined with "|". A field that must be absent is empty.
type fields map[string]string

func wantFields(t *testing.T, r *compose.Result, want fields) {
	t.Helper()
	apps := source.NewStruct()
	for _, u := range r.Project.Units {
		apps.Set(u.Spec, u.Name())
	}

	for path, text := range want {
		names := strings.Split(path, ".")
		got := apps.GetText(names...)
		for _, item := range apps.Get(names...).Elements() {
			got = strings.TrimPrefix(got+"|"+item.Text, "|")
		}

		if got != text {
			t.Errorf("%s: got %q, want %q", path, got, text)
		}
	}
}

func TestConvertService(t *testing.T) {
	for _, c := range []struct {
		name, keys string
		want       fields
	}{
		{"entrypoint and command", `entrypoint: [run], command: serve "a b"`, fields{"web.command": "run", "web.args": "serve|a b"}},
		{"an empty entrypoint", `entrypoint: [], command: [serve]`, fields{"web.command": "serve", "web.args": ""}},
		{"text that Kubernetes would expand", `command: ["$$(date)"]`, fields{"web.args": "$$(date)"}},
		{"no replicas", `deploy: {replicas: 0}`, fields{"web.replicas": "0"}},
		{"limits", `cpus: 0.5, mem_limit: 512m`, fields{"web.resources.limits.cpu": "500m", "web.resources.limits.memory": "512Mi"}},
		{"a user and a group", `user: "1000:50"`, fields{"web.securityContext.runAsUser": "1000", "web.securityContext.runAsGroup": "50"}},
		{"a published port", `ports: ["8080:80"]`, fields{"web.ports.main.port": "80", "web.ports.main.public": "true", "web.ports.main.nodePort": ""}},
		{"a node port", `ports: ["30000:53/udp"]`, fields{"web.ports.main.nodePort": "30000", "web.ports.main.protocol": "UDP"}},
		{"a port on loopback", `ports: ["127.0.0.1:5432:5432"]`, fields{"web.ports.main.port": "5432", "web.ports.main.public": ""}},
		{"an exposed port", `expose: ["80"]`, fields{"web.ports.main.port": "80", "web.ports.main.public": ""}},
		{
			"a health check", `healthcheck: {test: "check || exit 1", interval: 1m30s}`,
			fields{"web.probes.exec.command": "/bin/sh|-c|check || exit 1", "web.probes.period": "90", "web.probes.timeout": "30"},
		},
		{
			"a named volume", `volumes: ["data:/var/data"]`,
			fields{"web.mounts.data.claim": "data", "web.mounts.data.populate": "true", "web.documents.deployment.spec.strategy.type": "Recreate", "data.size": "1Gi"},
		},
		{
			"nocopy", `volumes: [{type: volume, source: data, target: /d, read_only: true, volume: {nocopy: true}}]`,
			fields{"web.mounts.data.readOnly": "true", "web.mounts.data.populate": ""},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := convertText(t, formatWeb(c.keys))

			wantFields(t, r, c.want)
			if len(r.Missing) > 0 {
				t.Errorf("got the losses %q, want none", r.Missing)
			}
		})
	}
}

func TestConvertKeepsAccess(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       fields
	}{
		{
			"one network", `services: {web: {image: web, depends_on: [db]}, db: {image: db}}`,
			fields{"web.dependencies.db.service": "db:*", "web.dependencies.db.start": "", "db.dependencies.web.service": "web:*", "db.dependencies.internet.service": "*:*"},
		},
		{
			"separate networks", `{services: {web: {image: web}, db: {image: db, networks: [back]}}, networks: {back: {internal: true}}}`,
			fields{"web.dependencies.db.service": "", "web.dependencies.internet.service": "*:*", "db.dependencies.internet.service": ""},
		},
		{
			"a healthy dependency", `services: {web: {image: web, depends_on: {db: {condition: service_healthy}}}, db: {image: db, healthcheck: {test: check}}}`,
			fields{"web.dependencies.db.start": "ready"},
		},
		{
			"a name that no Service can have", `services: {web: {image: web, environment: {URL: "http://my_db:80/my_db"}}, my_db: {image: db}}`,
			fields{"web.env.URL": "http://my-db:80/my_db", "my-db.image": "db"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			wantFields(t, convertText(t, c.text), c.want)
		})
	}
}

func TestConvertMovesCredentialsToSecret(t *testing.T) {
	for _, c := range []struct {
		name, value string
		isSecret    bool
	}{
		{"DB_PASSWORD", "swordfish", true},
		{"API_KEY", "swordfish", true},
		{"DATABASE_URL", "postgres://ann:swordfish@db.example/shop", true},
		{"DB_PASSWORD_FILE", "/run/secrets/db", false},
		{"KEYBOARD", "us", false},
		{"SMTP_AUTH", "plain", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := convertText(t, formatWeb(`environment: {`+c.name+`: "`+c.value+`"}`))
			if !c.isSecret {
				wantFields(t, r, fields{"web.env." + c.name: c.value})
				return
			}

			if len(r.Project.Documents) != 1 {
				t.Fatalf("got %d documents, want a Secret", len(r.Project.Documents))
			}

			secret := r.Project.Documents[0]
			wantFields(t, r, fields{"web.env." + c.name + ".secret.name": secret.GetText("metadata", "name"), "web.env." + c.name + ".secret.key": c.name})
			if got := secret.GetText("stringData", c.name); got != c.value {
				t.Errorf("the Secret has %q, want %q", got, c.value)
			}
		})
	}
}

func TestConvertReportsLosses(t *testing.T) {
	for _, c := range []struct{ name, keys, want string }{
		{"a socket", `volumes: ["/nonexistent/app.sock:/run/app.sock"]`, "app.sock"},
		{"a file outside the repository", `env_file: ../outside.env`, "outside.env"},
		{"the host's network", `network_mode: host`, "network_mode"},
		{"a user's name", `user: postgres`, "postgres"},
		{"Docker's name for the host", `environment: {URL: "http://host.docker.internal:80"}`, "host.docker.internal"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := convertText(t, formatWeb(c.keys))
			if !strings.Contains(strings.Join(r.Missing, "\n"), c.want) {
				t.Errorf("got the losses %q, want %s", r.Missing, c.want)
			}
		})
	}
}

func TestConvertPrefersGivenVariables(t *testing.T) {
	files := map[string]string{"compose.yaml": `services: {web: {image: "${NAME}:${TAG}${SUFFIX:--slim}"}}`, ".env": "NAME=web\nTAG=1\n"}
	r, err := convertFiles(t, files, "TAG=2")
	if err != nil {
		t.Fatal(err)
	}

	wantFields(t, r, fields{"web.image": "web:2-slim"})
}

func TestConvertRejectsBadInput(t *testing.T) {
	t.Setenv("FROM_SHELL", "1")

	for _, c := range []struct{ name, text, want string }{
		{"a variable of the environment", formatWeb(`command: ["${FROM_SHELL}"]`), "FROM_SHELL is not defined"},
		{"an unknown key", formatWeb(`prots: ["80"]`), "prots"},
		{"an unknown service", formatWeb(`depends_on: [db]`), "db"},
		{"no enabled service", formatWeb(`profiles: [debug]`), "no service is enabled"},
		{"a remote file", `include: ["https://files.invalid/compose.yaml"]`, "is remote"},
		{"invalid YAML", "services: [", "compose.yaml"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := convertFiles(t, map[string]string{"compose.yaml": c.text})
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got the error %v, want %q", err, c.want)
			}
		})
	}
}
