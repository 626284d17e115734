package lsp

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	protocol "github.com/tliron/glsp/protocol_3_16"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/internal/testenv"
)

const shop = `
-- writ.yaml --
name: shop
units:
  web: {entry: web.jsonnet}
  api: {entry: api}
  cache: {entry: cache.yaml}
environments:
  dev: {inputs: {size: "1"}}
  prod:
    inputs:
      size: "5"
-- web.jsonnet --
local writ = import 'writ.libsonnet';
local base = import 'base.libsonnet';
function(size) {
  web: writ.app('web', base {
    image: 'web:1',
    replicas: std.parseInt(size),
    ports: { http: { port: 80 } },
    dependencies: { api: { service: 'api:http' } },
    env: { GREETING: '😀 héllo', MODE: 'fast' },
  }),
}
-- base.libsonnet --
{ replicas: 2, args: ['--quiet'] }
-- api/api.cue --
package api

import "writ.dev/app"

api: app.#App & {
	name:     "api"
	image:    "api:1"
	replicas: 3
	ports: http: port: 8080
	env: MODE: "slow"
}
-- cache.yaml --
apiVersion: v1
kind: Service
metadata:
  name: cache
spec:
  selector: {app: cache}
  ports:
    - port: 6379
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cache
spec:
  replicas: 1
  selector:
    matchLabels: {app: cache}
  template:
    metadata:
      labels: {app: cache}
    spec:
      containers:
        - name: cache
          image: cache:1
          imagePullPolicy: Always
          env:
            - {name: PEER, value: none}
`

const (
	web   = "web.jsonnet"
	api   = "api/api.cue"
	cache = "cache.yaml"
)

func TestDiagnostics(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	e := startEditor(t, shop)
	for _, name := range []string{web, api, cache, "writ.yaml", "base.libsonnet"} {
		e.open(name)
	}
	e.expect()
	for _, c := range []struct{ name, old, with, want string }{
		{web, "'web:1'", "1", "web.jsonnet:5: …image"},
		{web, "api:http", "api:grpc", "web.jsonnet:…Dependency…grpc…(in dev, prod)"},
		{web, "function(size)", "local unused = 1;\nfunction(size)", "web.jsonnet:3: …unused"},
		{api, "replicas: 3", "replicas: -3", "api/api.cue:8: …replicas"},
		{api, "http: port", "grpc: port", "web.jsonnet:…Dependency…http"},
		{cache, "replicas: 1", "replicas: one", "cache.yaml:15: …replicas"},
		{"base.libsonnet", "['--quiet']", "[3]", "base.libsonnet:1: …args"},
		{"writ.yaml", `"5"`, `"many"`, "web.jsonnet:6: …many…(in prod)"},
		{"writ.yaml", "units:", "unit:", "writ.yaml:2: …unknown field"},
	} {
		saved := e.texts[c.name]
		e.replace(c.name, c.old, c.with)
		e.expect(c.want)
		e.set(c.name, saved)
		e.expect()
	}
	// The last good documents do not stand in for a program that has none.
	saved := e.texts[cache]
	e.set(cache, "# nothing")
	e.expect("cache.yaml:1: …no documents…(in dev)", "cache.yaml:1: …no documents…(in prod)")
	e.set(cache, saved)
	// Environments with their own namespaces share a diagnostic, at the dependency.
	e.replace("writ.yaml", "  prod:\n", "  prod:\n    namespace: live\n")
	e.replace(api, "\tenv:", "\tdependencies: cache: service: \"cache:1\"\n\tenv:")
	e.expect("api/api.cue:10: …Dependency…(in dev, prod)")
	e.replace(api, "\tdependencies: cache: service: \"cache:1\"\n", "")
	// Only a thorough analysis sees these.
	e.replace("writ.yaml", "  cache: {entry: cache.yaml}\n", "")
	e.expect("cache.yaml:1: …not rendered", "cache.yaml:1: no unit")
}

func TestFilesOnDisk(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	e := startEditor(t, shop)
	e.open(web)
	e.write("base.libsonnet", "{ args: 3 }")
	e.notify(protocol.MethodWorkspaceDidChangeWatchedFiles, protocol.DidChangeWatchedFilesParams{})
	e.expect("base.libsonnet:1: …args")

	// The buffer counts while it is open, and the file again afterwards.
	e.open("base.libsonnet")
	e.expect()
	e.notify(protocol.MethodTextDocumentDidClose, protocol.DidCloseTextDocumentParams{TextDocument: e.identify("base.libsonnet")})
	e.expect("base.libsonnet:1: …args")
	e.notify(protocol.MethodTextDocumentDidClose, protocol.DidCloseTextDocumentParams{TextDocument: e.identify(web)})
	e.expect()
}

func TestWithoutProjectFile(t *testing.T) {
	t.Parallel()
	e := startEditor(t, `
-- app/main.jsonnet --
{ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' }, data: { a: 1 } }
-- lib/alone.libsonnet --
local unused = 1; {}
-- manifests/a.yaml --
{apiVersion: v1, kind: ConfigMap, metadata: {name: A}}
-- .github/ci.yaml --
on: push
`)
	e.notify(protocol.MethodTextDocumentDidOpen, protocol.DidOpenTextDocumentParams{TextDocument: protocol.TextDocumentItem{URI: e.identify(".github/ci.yaml").URI, Text: "on: push"}})
	e.notify(protocol.MethodTextDocumentDidOpen, protocol.DidOpenTextDocumentParams{TextDocument: protocol.TextDocumentItem{URI: "untitled:1", Text: "{"}})
	for _, name := range []string{"app/main.jsonnet", "lib/alone.libsonnet", "manifests/a.yaml"} {
		e.open(name)
	}
	e.expect("app/main.jsonnet:1: …data.a", "lib/alone.libsonnet:1: …unused", "manifests/a.yaml:1: …metadata.name")
	e.expectHover(".github/ci.yaml", "o‸n", "")
}

func TestFixes(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	e := startEditor(t, shop)
	for _, name := range []string{web, api, cache} {
		e.open(name)
	}
	for _, c := range []struct{ name, old, with, finding, fixed string }{
		{cache, "Always", "Allways", "cache.yaml:25: …", "imagePullPolicy: Always"},
		{cache, "replicas:", "replica:", "cache.yaml:15: …", "  replicas: 1"},
		{web, "ports:", "prots:", "web.jsonnet:7: …", "    ports: {"},
		{api, "replicas:", "replicsa:", "api/api.cue:8: …", "\treplicas: 3"},
		{web, "'api:http'", "'apii:http'", "web.jsonnet:8: …", "service: 'api:http' }"},
		{web, "port: 80 }", "port: 80, protocol: 'tcp' }", "web.jsonnet:7: …", "protocol: 'TCP' }"},
		{api, "port: 8080", `{port: 8080, protocol: "TPC"}`, "api/api.cue:9: …", `protocol: "TCP"}`},
		{web, "'fast'", "'redis://cache:6379'", "web.jsonnet:9: …no Dependency", "dependencies: { cache: { service: 'cache:6379' }, api:"},
		{api, `"slow"`, `"http://web"`, "api/api.cue:10: …no Dependency", "\tdependencies: web: service: \"web:80\"\n\tenv:"},
		{cache, "none", "'http://api:8080'", "cache.yaml:27: …no Dependency", "---\napiVersion: writ.dev/v1alpha1\nkind: Dependency"},
	} {
		e.replace(c.name, c.old, c.with)
		e.expect(c.finding)
		e.fix(c.name, "‸"+c.with, c.fixed)
		e.expect()
	}
	e.expectDefinition(cache, "{name: a‸pi, ports", "api/api.cue:6")
	e.expectDefinition(api, `"we‸b:80"`, "web.jsonnet:4")

	e.replace(cache, "  replicas: 1", "  replicas: 1\n  replica: 2")
	e.expect("cache.yaml:16: …")
	if fixes := e.listFixes(cache, "‸replica: 2"); len(fixes) > 0 {
		t.Errorf("a fix would repeat a field: %+v", fixes)
	}
}

func TestHover(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	e := startEditor(t, shop)
	for _, name := range []string{web, api, cache, "writ.yaml", "base.libsonnet"} {
		e.open(name)
	}
	e.expectHover(web, "repl‸icas", "Deployment/web .spec.replicas\ndev: 1\n…web.jsonnet:6…writ.yaml:7: given by…prod: 5\n…base.libsonnet:1:…overridden")
	e.expectHover(web, "héllo', MO‸DE", `.env[1]…dev: …"fast"`)
	e.expectHover(api, "replicas: ‸3", "Deployment/api .spec.replicas\ndev: 3\n…api/api.cue:8…prod: 3")
	e.expectHover(cache, "im‸age: cache", `.image…dev: "cache:1"`)
	e.expectHover(cache, "repl‸icas", "Deployment/cache .spec.replicas\ndev: 1\n")
	e.expectHover("writ.yaml", `si‸ze: "5"`, "Deployment/web .spec.replicas\ndev: 1…prod: 5")
	e.expectHover("base.libsonnet", "repl‸icas", "Deployment/web .spec.replicas\ndev: 1")
	e.expectHover(web, "‸local writ", "")
}

func TestCompletion(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	e := startEditor(t, shop)
	for _, c := range []struct{ name, old, with, want, not, result string }{
		{web, "    ports:", "    prob‸\n    ports:", "probes", "image", "    probes: \n"},
		{web, "{ port: 80 }", "{ port: 80, pub‸", "public", "replicas", "port: 80, public: "},
		{web, "'api:http'", "'c‸", "cache:6379", "image", "service: 'cache:6379"},
		{web, "'api:http'", "'api:http', start: ‸", "ready", "api:http", "start: 'ready'"},
		{api, "\tenv:", "\tprobes: ‸\n\tenv:", "http", "image", "probes: http: \n"},
		{api, "\tenv:", "\tdependencies: x: service: \"w‸\"\n\tenv:", "web:http", "class", `service: "web:http"`},
		{api, "\tenv:", "\tenv: A: {‸}\n\tenv:", "secret", "key", "{secret: }"},
		{web, "'fast'", "{ secret: { ‸ } }", "key", "secret", "{ key: "},
		{api, "\timage:", "\tima‸ge:", "image", "address", "\timage:    \""},
		{api, "api: app.#App & {", "#Mine: app.#App\napps: [string]: #Mine\napps: a: {auto‸}\napi: app.#App & {", "autoscale", "port", "{autoscale: }"},
		{cache, "---", "---\nkind: Dependency\nspec:\n  target:\n    service:\n      name: ‸\n---", "api", "api:http", "name: api\n"},
	} {
		e.open(c.name)
		saved := e.texts[c.name]
		e.replace(c.name, c.old, strings.Replace(c.with, "‸", "", 1))
		e.settle(c.name)
		labels, all := e.complete(c.name, c.with)
		i := slices.Index(labels, c.want)
		if i < 0 || slices.Contains(labels, c.not) {
			t.Fatalf("at %q: want %s and not %s, got %q", c.with, c.want, c.not, labels)
		}
		if e.apply(c.name, all[i].TextEdit); !strings.Contains(e.texts[c.name], c.result) {
			t.Errorf("want %q in\n%s", c.result, e.texts[c.name])
		}
		e.set(c.name, saved)
		e.expect()
	}
	if labels, _ := e.complete(web, "function(size) {‸"); len(labels) > 0 {
		t.Errorf("outside of a spec, got %q", labels)
	}
}

func TestHalfTypedFile(t *testing.T) {
	t.Parallel()
	e := startEditor(t, shop)
	e.open(web)
	e.open(api)
	e.replace(web, "'fast'", "'redis://cache:6379'")
	e.expect("web.jsonnet:9: …no Dependency")
	preview := e.preview(previewCommand, web)

	e.replace(web, "    image:", "    probes: {\n\n    image:")
	e.replace(api, "api: app", "\nx: {\napi: app")
	e.expect("api/api.cue:…", "web.jsonnet:11: …no Dependency…last version that rendered", "web.jsonnet:12: …")
	e.expectHover(web, "repl‸icas", "dev: 1…prod: 5…last version that rendered")
	e.expectDefinition(web, "'a‸pi:http'", "api/api.cue:8")
	preview("last good documents…replicas: 1")

	// An old finding follows its line between two edits, and ends with it.
	e.replace(web, "  }),", "    // more\n  }),")
	e.expect("api/api.cue:…", "web.jsonnet:11: …no Dependency", "web.jsonnet:13: …")
	e.replace(web, "redis://cache:6379", "none")
	e.expect("api/api.cue:…", "web.jsonnet:13: …")
}

func TestOldFindingsEnd(t *testing.T) {
	t.Parallel()
	e := startEditor(t, strings.Replace(shop, "'api:http'", "'api:grpc'", 1))
	e.open(web)
	e.open("writ.yaml")
	e.expect("web.jsonnet:8: …grpc")
	e.replace(web, "'api:grpc' } },", "'api:http' } }")
	e.expect("web.jsonnet:9: Expected a comma")

	e.notify(protocol.MethodTextDocumentDidClose, protocol.DidCloseTextDocumentParams{TextDocument: e.identify(web)})
	e.expect("web.jsonnet:4: …grpc")
	if err := os.Remove(filepath.Join(e.dir, web)); err != nil {
		t.Fatal(err)
	}
	e.notify(protocol.MethodWorkspaceDidChangeWatchedFiles, protocol.DidChangeWatchedFilesParams{})
	e.expect("writ.yaml:…web.jsonnet")
}

func TestEndlessProgram(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	e := startEditor(t, strings.Replace(shop, "name: shop", "name: shop\nlimits: {time: 1h}", 1))
	e.open(web)
	saved := e.texts[web]
	e.replace(web, "std.parseInt(size)", "local f(n) = if n == 0 then 0 else f(n - 1) + f(n - 1); f(100)")
	e.expectHover(web, "ima‸ge", `dev: "web:1"`) // it waits, so the program is running by now
	e.set(web, strings.Replace(saved, "'web:1'", "1", 1))
	e.expect("web.jsonnet:5: …image")
}

func TestPreviews(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	e := startEditor(t, strings.Replace(shop, "  }),\n", "  }),\n  key: { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'key' }, stringData: { password: 'hunter2' } },\n", 1))
	t.Setenv("WRIT_CACHE", t.TempDir())
	e.commit()
	e.open(web)
	documents, diff := e.preview(previewCommand, web), e.preview(diffCommand, web)
	documents("# web in dev…image: web:1…# web in prod…replicas: 5")
	e.replace(web, "web:1", "web:2")
	e.replace(web, "hunter2", "hunter3")
	if text := documents("kind: Secret…(secret)…image: web:2") + diff("Secret…web:1…web:2"); strings.Contains(text, "hunter") || strings.Contains(text, "aHVudGVy") {
		t.Errorf("a preview shows a Secret:\n%s", text)
	}
	e.expectHover(web, "pass‸word", "Secret/key…dev: (secret)")
	e.replace(web, "'web:2'", "")
	diff("web.jsonnet:5…last good difference…web:2")
}

func TestSecretsStayHidden(t *testing.T) {
	e := startEditor(t, `
-- writ.yaml --
inputs: {password: hunter2}
-- main.jsonnet --
function(password) [
  { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'a' }, stringData: { password: password, pin: '1234' } },
  { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' }, data: { url: 'first' } },
]
`)
	const file = "main.jsonnet"
	t.Setenv("WRIT_CACHE", t.TempDir())
	e.commit()
	e.open(file)
	documents, diff := e.preview(previewCommand, file), e.preview(diffCommand, file)
	e.replace(file, "first", "second")
	shown := diff("second")
	e.replace(file, "'1234' }", "1234 }, type: 'a/number'")
	shown += documents("a/number")
	e.replace(file, "stringData", "stringDat")
	if shown += documents("stringDat:"); strings.Contains(shown, "hunter2") || strings.Contains(shown, "1234") {
		t.Errorf("a preview shows a secret:\n%s", shown)
	}

	// Some editors kill the server once it has answered.
	preview, _ := locate.ParseURI(e.runCommand(previewCommand, file))
	call[*struct{}](e, protocol.MethodShutdown, nil)
	if _, err := os.Stat(filepath.Dir(preview)); err == nil {
		t.Error("the previews remain after a shutdown")
	}
}

func TestNothingIsDecryptedOrFetched(t *testing.T) {
	var isContacted atomic.Bool
	remote := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { isContacted.Store(true) }))
	defer remote.Close()
	e := startEditor(t, strings.ReplaceAll(`
-- a/secret.yaml --
apiVersion: v1
kind: Secret
metadata: {name: a}
stringData:
  key: ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]
sops: {version: 3.9.0, mac: "ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]"}
-- b/jsonnetfile.json --
{"version": 1, "dependencies": [{"source": {"git": {"remote": "REMOTE/x/lib.git"}}, "version": "main"}]}
-- b/main.jsonnet --
import 'lib/main.libsonnet'
-- c/kustomization.yaml --
resources: ["REMOTE/base.yaml"]
`, "REMOTE", remote.URL))
	e.write("bin/sops", "#!/bin/sh\ntouch "+filepath.Join(e.dir, "decrypted"))
	t.Setenv("PATH", filepath.Join(e.dir, "bin")+string(os.PathListSeparator)+os.Getenv("PATH"))
	for _, name := range []string{"a/secret.yaml", "b/main.jsonnet", "c/kustomization.yaml"} {
		e.open(name)
	}
	e.wait(func() bool { return matches(strings.Join(e.describe(), " "), "b/…jb install…c/kustomization.yaml") }, "what is missing")
	e.expectHover("a/secret.yaml", "k‸ey: ENC", "(secret)")
	e.preview(previewCommand, "a/secret.yaml")(`key: "(secret)"`)
	if _, err := os.Stat(filepath.Join(e.dir, "decrypted")); err == nil || isContacted.Load() {
		t.Errorf("sops has run: %v; the remote was contacted: %v", err == nil, isContacted.Load())
	}
}

func measureHeap() uint64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}

// generateProject returns apps that each depend on the next, and the file of the first.
func generateProject(language string, apps int) (archive, first string) {
	file, template := "apps/a%d.jsonnet", `local writ = import 'writ.libsonnet';
writ.app('a%d', {
  image: 'a:1', replicas: 2, ports: { http: { port: 80 } }, env: { MODE: 'fast' },
  dependencies: { next: { service: 'a%d:http' } },
})`
	if language == "cue" {
		file, template = "apps/a%d/app.cue", `package a
import "writ.dev/app"
a: app.#App & {name: "a%d", image: "a:1", replicas: 2, ports: http: port: 80, env: MODE: "fast"
	dependencies: next: service: "a%d:http"
}`
	}
	var b strings.Builder
	b.WriteString("-- writ.yaml --\nunits: {apps: {entry: 'apps/*'}}\n")
	for i := range apps {
		fmt.Fprintf(&b, "-- "+file+" --\n"+template+"\n", i, i, (i+1)%apps)
	}
	return b.String(), fmt.Sprintf(file, 0)
}

// BenchmarkEdit times the diagnostics of 1,000 edits in a project of 1,000 apps. The edits
// take turns: a new value, a dependency that only the other apps show to be wrong, a syntax
// error, and its correction. It also compares the heap after 100 edits and after all.
func BenchmarkEdit(b *testing.B) {
	for _, language := range []string{"jsonnet", "cue"} {
		b.Run(language, func(b *testing.B) {
			archive, name := generateProject(language, 1000)
			e := startEditor(b, archive)
			start := time.Now()
			e.open(name)
			opening, saved := time.Since(start), e.texts[name]
			var times []time.Duration
			var early uint64
			for i := 0; b.Loop(); i++ {
				text := strings.Replace(saved, "replicas: 2", fmt.Sprint("replicas: ", i), 1)
				start := time.Now()
				switch e.texts[name] = text; i % 4 {
				case 1:
					e.replace(name, "a1:http", "a1:grpc")
					e.expect(name + "…grpc")
				case 2:
					e.set(name, text+"x x")
					e.expect(name + ":6: ")
				case 3:
					e.set(name, text)
					e.expect()
				default:
					e.settle(name)
				}
				if times = append(times, time.Since(start)); i == 99 {
					early = measureHeap()
				}
			}
			slices.Sort(times)
			b.ReportMetric(float64(times[len(times)/2].Milliseconds()), "median-ms")
			b.ReportMetric(float64(times[len(times)*95/100].Milliseconds()), "p95-ms")
			b.ReportMetric(opening.Seconds(), "open-s")
			b.ReportMetric(float64(measureHeap()>>20), "heap-MiB")
			if early > 0 {
				b.ReportMetric(float64(measureHeap())/float64(early), "heap-growth")
			}
		})
	}
}
