package stdlib_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
)

// twin is a definition in CUE and the function in Jsonnet that does the same.
type twin struct {
	cue, jsonnet string
	// must are fields that every spec has.
	must []string
	// good are values of each field that may be together with those of all
	// others; bad are values that are a mistake, whatever the others are. Both are
	// JSON, which is CUE and Jsonnet.
	good, bad map[string][]string
}

var common = twin{
	must: []string{`"image": "registry.example/x:1"`},
	good: map[string][]string{
		"namespace":    {`"shop"`},
		"command":      {`["/bin/x"]`, `[]`},
		"args":         {`["a", "no", "$(X)"]`},
		"env":          {`{}`, `{"A": "no", "_b1": "", "discovery.type": "x", "1 a-b:c": ""}`, `{"P": {"secret": {"name": "db.creds", "key": "pass.word"}}, "C": {"configMap": {"name": "c", "key": "K", "optional": true}}, "F": {"field": "metadata.name"}}`},
		"envFrom":      {`[]`, `[{"secret": "s"}, {"configMap": "c", "prefix": "C_", "optional": false}]`},
		"config":       {`{}`, `{"a.conf": "x = 1\n", "B": "ü"}`},
		"configDir":    {`"etc"`, `"/config"`},
		"mounts":       {`{}`, `{"b": {"path": "/b", "claim": "b", "subPath": "c", "populate": true}, "a": {"path": "/a", "emptyDir": {}, "populate": true}, "c": {"path": "/c", "claim": "c", "populate": false}}`, `{"tls": {"path": "/tls", "secret": "tls"}, "a": {"path": "/a", "configMap": "c.d"}, "data": {"path": "/data", "claim": "data", "subPath": "a", "readOnly": true}, "tmp": {"path": "/tmp", "emptyDir": {}}}`, `{"tmp": {"path": "/tmp", "emptyDir": {"sizeLimit": "1Gi", "medium": "Memory"}}}`},
		"dependencies": {`{}`, `{"api": {"service": "api:8080"}}`, `{"api": {"service": "api:http"}, "db": {"service": "data/db:5432", "start": "ready"}, "q": {"service": "q:1", "start": "none"}, "pay": {"service": "api.pay.example:443"}, "cdn": {"service": "*.cdn.example:443"}, "nas": {"service": "nas.:445"}, "ntp": {"service": "192.0.2.7:123/UDP"}, "lan": {"service": "192.0.2.0/24:5432"}}`},
		"resources":    {`{}`, `{"requests": {"cpu": ".5", "memory": "129e6", "ephemeral-storage": "+1.Gi"}}`, `{"requests": {"cpu": "100m", "memory": 1048576}}`, `{"limits": {"memory": "128Mi", "cpu": 0.5, "example.com/gpu": 1}, "requests": {"ephemeral-storage": "1.5Gi", "example.com/gpu": 1}}`},
		"gracePeriod":  {`0`, `90`},
		"labels":       {`{}`, `{"team": "blue", "example.com/tier": ""}`},
	},
	bad: map[string][]string{
		"imag":         {`"x"`},
		"image":        {`""`, `"a b"`, `3`, `null`},
		"namespace":    {`""`, `"Shop"`, `"a.b"`, `null`},
		"command":      {`"x"`, `[1]`},
		"args":         {`{}`, `[true]`},
		"env":          {`{"A": 1}`, `{"A=": "x"}`, `{"ä": "x"}`, `{"A": {"secret": {"name": "s"}}}`, `{"A": {"secret": {"name": "S", "key": "k"}}}`, `{"A": {"value": "x"}}`, `{"A": {}}`, `{"A": null}`, `{"A": {"field": "a", "configMap": {"name": "c", "key": "k"}}}`, `[]`},
		"envFrom":      {`{}`, `[{}]`, `[{"secret": "a", "configMap": "b"}]`, `[{"secret": "a", "prefix": "="}]`, `[{"secret": "A"}]`, `["a"]`},
		"config":       {`{"a/b": ""}`, `{"a": 1}`, `{"": "x"}`, `"x"`},
		"configDir":    {`""`, `1`},
		"mounts":       {`{"a": {"path": "/a"}}`, `{"a": {"path": "/a", "secret": "s", "populate": true}}`, `{"a": {"secret": "s"}}`, `{"a": {"path": "", "secret": "s"}}`, `{"a": {"path": "/a", "secret": "s", "emptyDir": {}}}`, `{"A": {"path": "/a", "secret": "s"}}`, `{"a": {"path": "/a", "hostPath": "/"}}`, `{"a": {"path": "/a", "emptyDir": {"medium": "Disk"}}}`, `{"a": {"path": "/a", "emptyDir": {"sizeLimit": "1GB"}}}`},
		"dependencies": {`{"api": {"service": "api"}}`, `{"api": {"service": "a/b/c:1"}}`, `{"api": {"service": "a.example"}}`, `{"api": {"service": "a.example:https"}}`, `{"api": {"service": "https://a.example:443"}}`, `{"api": {"service": "api:53/UDP"}}`, `{"api": {"service": "/b:1"}}`, `{"api": {"service": "-b:1"}}`, `{"api": {"service": "B:1"}}`, `{"API": {"service": "api:1"}}`, `{"api": "api:1"}`, `{"api": {}}`, `{"api": {"service": "api:1", "class": "c"}}`, `{"api": {"service": "api:1", "key": "k"}}`, `{"api": {"class": "c", "instance": "own"}}`, `{"api": {"service": "api:"}}`, `{"api": {"service": "api:1", "start": "later"}}`, `{"api": {"servce": "api:1"}}`, `{"api": 8080}`, `["api:1"]`},
		"resources":    {`{"limit": {}}`, `{"limits": {"mem": "1Gi"}}`, `{"limits": {"memory": "1GB"}}`, `{"limits": {"cpu": -1}}`, `{"requests": {"cpu": ""}}`, `{"requests": {"cpu": ".m"}}`, `{"requests": {"a/b/c": 1}}`, `{"requests": {"hugepages-": 1}}`},
		"gracePeriod":  {`-1`, `1.5`, `"30s"`},
		"labels":       {`{"a": 1}`, `{"app.kubernetes.io/name": "other"}`},
	},
}

var production = twin{
	must: []string{`"image": "x:1"`, `"namespace": "shop"`, `"ports": {"http": {"port": 80}, "b": {"port": 81, "public": true}}`, `"mounts": {"tmp": {"path": "/tmp", "emptyDir": {}}}`},
	good: map[string][]string{
		"ingress":          {`{"host": ""}`, `{"host": "a.example", "aliases": ["*.b.example"], "path": "/a", "port": "b", "class": "c", "tls": {"secret": "s"}, "annotations": {"a": "b"}}`, `{"host": "a.example", "tls": {"issuer": "public"}}`, `{"host": "a.example", "tls": {"issuer": "public", "secret": "s"}, "annotations": {"a": "b"}}`},
		"autoscale":        {`{"max": 3}`, `{"min": 2, "max": 3, "cpu": 150, "memory": 70, "metrics": [{"type": "Pods", "pods": {"metric": {"name": "q"}, "target": {"type": "AverageValue", "averageValue": "1"}}}]}`},
		"disruptionBudget": {`{"minAvailable": "50%"}`, `{"maxUnavailable": 0}`},
		"sidecars":         {`{}`, `{"z": {"image": "z:1"}, "log": {"image": "l:1", "env": {"A": "b"}, "mounts": {"tmp": {"path": "/t", "readOnly": true}}, "probes": {"tcp": {"port": 9}}, "container": {"securityContext": {"runAsUser": 7}}}}`},
		"initContainers":   {`[{"name": "b", "image": "b:1", "args": ["x"]}, {"name": "a", "image": "a:1", "mounts": {"tmp": {"path": "/t"}}}]`},
		"securityContext":  {`{"fsGroup": 1}`, `{"runAsUser": 1, "capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"}}`},
		"podSecurity":      {`"restricted"`},
		"rbac":             {`{}`, `{"rules": [{"resources": ["pods"], "verbs": ["get"]}], "clusterRules": [{"nonResourceURLs": ["/metrics"], "verbs": ["get"]}, {"apiGroups": ["apps"], "resources": ["*"], "verbs": ["list"]}]}`},
		"dependencies":     {`{"api": {"service": "default/kubernetes:443"}}`},
		"pod":              {`{"serviceAccountName": "other", "securityContext": {"supplementalGroups": [2]}, "volumes": [{"name": "x", "emptyDir": {}}], "containers": [{"name": "x", "image": "x:1"}]}`},
		"container":        {`{"workingDir": "/", "ports": [{"containerPort": 9}], "securityContext": {"runAsUser": 2}}`},
	},
	bad: map[string][]string{
		"ingress":          {`{}`, `{"host": "a", "port": "nope"}`, `{"host": "a", "tls": {}}`, `{"host": "a", "tls": {"issuer": "A"}}`, `{"host": "a", "pth": "/"}`},
		"autoscale":        {`{}`, `{"max": 0}`, `{"max": 2, "cpus": 1}`, `{"max": 2}, "replicas": 1`},
		"disruptionBudget": {`{}`, `{"minAvailable": "1"}`, `{"minAvailable": 1, "maxUnavailable": 1}`},
		"sidecars":         {`{"a": {}}`, `{"a": {"image": "x", "arg": []}}`},
		"initContainers":   {`[{"image": "x"}]`},
		"securityContext":  {`{"runAsNonroot": true}`, `{"seccompProfile": {}}`},
		"podSecurity":      {`"baseline"`, `true`},
		"rbac":             {`{"rule": []}`, `{"rules": [{}]}`},
		"pod":              {`[]`},
	},
}

// brief is common with one value of each field, the richest, and one mistake, which
// is enough where the same code looks at them.
var brief = func() twin {
	out := common
	out.good, out.bad = map[string][]string{}, map[string][]string{}
	for f, values := range common.good {
		out.good[f] = values[len(values)-1:]
	}
	for f, values := range common.bad {
		out.bad[f] = values[:1]
	}
	return out
}()

// with adds fields.
func (t twin) with(cue, jsonnet string, must []string, good, bad map[string][]string) twin {
	out := twin{cue: cue, jsonnet: jsonnet, must: slices.Concat(t.must, must), good: maps.Clone(t.good), bad: maps.Clone(t.bad)}
	if out.good == nil {
		out.good, out.bad = map[string][]string{}, map[string][]string{}
	}
	maps.Copy(out.good, good)
	maps.Copy(out.bad, bad)
	return out
}

var (
	badPorts  = []string{`{"http": {}}`, `{"http": {"port": 0}}`, `{"http": {"port": "80"}}`, `{"http": {"port": 80, "target": 65536}}`, `{"http": {"port": 80, "protocol": "tcp"}}`, `{"http": {"port": 80, "public": "yes"}}`, `{"http": {"port": 80, "nodePort": 65536}}`, `{"http": {"port": 80, "hostPort": 80}}`, `{"HTTP": {"port": 80}}`, `[]`}
	badProbes = []string{`{"http": {"path": 1}}`, `{"http": {"port": "nope"}}`, `{"http": {"port": 0}}`, `{"http": {"scheme": "FTP"}}`, `{"http": {"port": 80}, "tcp": {"port": 80}}`, `{"exec": {}}`, `{"exec": {"command": []}}`, `{"exec": {"command": "x"}}`, `{"period": 3}`, `{"tcp": {"port": 80}, "period": -1}`, `{"tcp": {"port": 80}, "timeout": "1s"}`, `{"tcp": {"port": 80}, "delay": -1}`, `{"tcp": {"port": 80}, "failures": -1}`, `{"live": {}}`, `{"live": {"period": 1}}`, `{"live": {"tcp": {"port": 80}, "exec": {"command": ["x"]}}}`, `{"live": {"live": {}}}`, `{"start": {"http": {"port": "nope"}}}`, `{"start": {"http": {"port": 80}, "failures": -1}}`, `{"ready": {}}`}

	twins = []twin{
		common.with("App", "app", []string{`"ports": {"http": {"port": 80, "target": 8080}, "dns": {"port": 53, "protocol": "UDP"}}`}, map[string][]string{
			"replicas": {`0`, `3`, `null`},
			"probes":   {`{}`, `{"http": {}}`, `{"grpc": {"port": 9, "service": "s"}, "successes": 2, "period": 0, "live": {"http": {"path": "x", "scheme": "HTTPS", "httpHeaders": [{"name": "A", "value": "b"}]}}}`, `{"tcp": {"port": 9000}, "period": 1, "timeout": 2, "delay": 0, "failures": 4, "live": {"exec": {"command": ["x", "y"]}}}`, `{"start": {"http": {"path": "/s", "port": "dns"}}, "live": {"tcp": {}}}`},
		}, map[string][]string{"replicas": {`-1`, `"2"`, `1.5`}, "probes": badProbes}),
		brief.with("App", "app", nil, map[string][]string{
			"allPorts": {`true`, `false`},
			"offer":    {`{}`, `{"visibility": ["//a:b", "public"], "approval": "manual"}`},
			"ports":    {`{}`, `{"web": {"port": 80, "public": true, "nodePort": 30000}}`, `{"a": {"port": 1, "public": true}, "b-2": {"port": 65535, "target": 2, "protocol": "SCTP", "appProtocol": "grpc"}}`},
			"replicas": {`2`},
		}, map[string][]string{"ports": append([]string{`{"80": {"port": 80}}`, `{"a-name-too-long1": {"port": 80}}`}, badPorts...)}),
		brief.with("App", "app", []string{`"allPorts": true`}, map[string][]string{
			"aliases": {`[]`},
			"ports":   {`{}`, `{"web": {"port": 80, "public": true, "nodePort": 30000}, "b": {"port": 1, "target": 2, "appProtocol": "grpc"}}`},
		}, map[string][]string{"aliases": {`["A"]`, `"a"`}}),
		brief.with("Worker", "worker", nil, map[string][]string{
			"replicas": {`0`, `3`},
			"metrics":  {`{"port": 9090}`},
			"probes":   {`{}`, `{"http": {"port": 80}}`, `{"exec": {"command": ["x"]}}`, `{"live": {"tcp": {"port": 80}}}`},
		}, map[string][]string{"replicas": {`-1`}, "probes": append([]string{`{"http": {}}`, `{"tcp": {}}`}, badProbes...), "ports": {`{}`}, "metrics": {`{"port": "http"}`}}),
		twin{}.with("App", "app", []string{`"image": "x:1"`, `"ports": {"http": {"port": 80}, "admin": {"port": 9}}`}, map[string][]string{
			"metrics": {`{"port": "admin"}`, `{"port": 9090, "path": "/m"}`},
			"status":  {`{}`, `{"port": "http", "path": "/s"}`},
			"alerts":  {`{}`, `{"CrashLoop": {"disabled": true}, "Slow": {"expr": "x > 1", "for": "1m", "severity": "info", "summary": "{{ $value }}"}}`},
		}, map[string][]string{
			"metrics": {`{}`, `{"port": "nope"}`, `{"port": 0}`, `{"port": 80, "path": "m"}`, `"http"`},
			"status":  {`{"port": "nope"}`, `{"pth": "/"}`},
			"alerts":  {`{"A": "up"}`, `{"A": {"exp": "up"}}`, `{"A": {"expr": "up", "for": 5}}`, `{"A": {"expr": "up", "severity": "page"}}`},
		}),
		twin{}.with("Worker", "worker", []string{`"image": "x:1"`, `"config": {"a": "b"}`}, map[string][]string{
			"canary":       {`{}`, `{"pods": [1, 3], "duration": "1m", "timeout": "9s", "checks": {"no": {"expr": "x{a=~\"<ü>&\"}\n/ y", "min": -1, "max": 0.01}, "b": {"expr": "z", "max": 1000000.1}}}`},
			"configUpdate": {`"live"`, `"restart"`},
		}, map[string][]string{
			"canary":       {`true`, `{"pods": [0]}`, `{"duration": 60}`, `{"checks": {"a": {"max": 1}}}`, `{"checks": {"a": {"expr": "x", "max": "1"}}}`, `{"check": {}}`},
			"configUpdate": {`"Live"`, `true`},
		}),
		brief.with("Job", "job", nil, task, badTask),
		brief.with("CronJob", "cronJob", []string{`"schedule": "*/5 0-3 * * 1,2"`}, cron(task, map[string][]string{
			"schedule":         {`"0 3 * * *"`, `"@daily"`, `"@every 1h30m"`, `" 0  3\t* * MON "`},
			"timeZone":         {`"Europe/Berlin"`, `"Etc/GMT+3"`},
			"concurrency":      {`"Forbid"`, `"Allow"`, `"Replace"`},
			"startingDeadline": {`0`, `60`},
			"suspend":          {`true`, `false`},
			"keep":             {`{}`, `{"succeeded": 0, "failed": 3}`, `{"failed": 0}`},
		}), cron(badTask, map[string][]string{
			"schedule":         {`"daily"`, `"* * * *"`, `"* * * * * *"`, `"@"`, `"@Daily"`, `5`},
			"timeZone":         {`""`, `"/x"`, `"a b"`, `1`},
			"concurrency":      {`"forbid"`, `true`},
			"startingDeadline": {`-1`, `"1m"`},
			"suspend":          {`"no"`},
			"keep":             {`{"suceeded": 1}`, `{"failed": -1}`, `3`},
		})),
		production.with("App", "app", nil, nil, nil),
		production.with("StatefulApp", "statefulApp", nil, map[string][]string{
			"volumes": {`{}`, `{"data": {"path": "/data", "size": "1Gi"}, "a": {"path": "/a", "subPath": "b", "size": 1000, "class": "fast", "accessMode": "ReadWriteOncePod"}}`},
		}, map[string][]string{"volumes": {`{"data": {"path": "/data"}}`, `{"data": {"size": "1Gi"}}`}, "canary": {`{}`}}),
		twin{}.with("Claim", "claim", []string{`"size": "1Gi"`}, map[string][]string{
			"namespace": {`"shop"`}, "class": {`""`, `"fast"`}, "accessMode": {`"ReadWriteMany"`, `"ReadOnlyMany"`}, "labels": {`{"a": "b"}`},
		}, map[string][]string{"size": {`"1GB"`}, "accessMode": {`"RWO"`}}),
		twin{}.with("Config", "config", nil, map[string][]string{
			"namespace": {`"shop"`},
			"data":      {`{}`, `{"A": "1", "b.txt": "x\ny"}`},
			"labels":    {`{}`, `{"a": "b"}`},
		}, map[string][]string{"data": {`{"A": 1}`, `{"a/b": ""}`, `[]`}, "namespace": {`"A"`}, "labels": {`{"a": 1}`}, "date": {`{}`}}),
		twin{}.with("Service", "service", []string{`"selector": {"app": "x"}`, `"ports": {"a-name-of-any-length": {"port": 1, "target": "http", "public": true}, "b": {"port": 2, "target": 3, "protocol": "UDP"}}`}, map[string][]string{
			"namespace":    {`"shop"`},
			"offer":        {`{}`, `{"visibility": ["//a:b", "public"], "approval": "manual"}`},
			"headless":     {`true`, `false`},
			"workload":     {`{}`, `{"kind": "StatefulSet"}`, `{"name": "other.x", "kind": "CronJob"}`},
			"dependencies": common.good["dependencies"],
			"labels":       {`{}`, `{"a": "b"}`},
		}, map[string][]string{
			"namespace": {`"A"`}, "selector": {`{"a": 1}`, `{}`}, "ports": badPorts, "headless": {`"no"`},
			"offer":        {`{"approval": "never"}`, `{"visibility": "public"}`, `{"visible": []}`},
			"workload":     {`{"kind": "Daemon"}`, `{"name": "A"}`, `{"uid": "x"}`, `"web"`},
			"dependencies": common.bad["dependencies"], "labels": {`{"a": 1}`}, "port": {`80`},
		}),
	}
	task = map[string][]string{
		"retries": {`0`, `6`}, "timeout": {`600`}, "completions": {`3`}, "parallelism": {`0`, `2`}, "restart": {`"Never"`, `"OnFailure"`}, "status": {`{"port": 1}`},
	}
	badTask = map[string][]string{
		"retries": {`-1`, `"3"`}, "timeout": {`-1`, `"10m"`}, "completions": {`-1`}, "parallelism": {`-1`, `1.5`}, "restart": {`"Always"`, `true`}, "replicas": {`1`},
	}
)

func cron(task, more map[string][]string) map[string][]string {
	out := maps.Clone(task)
	maps.Copy(out, more)
	return out
}

// spec is a choice for each field: an index into its good values, or none.
type spec map[string]int

// text is the spec, with one more field if there is one, which goes before others
// of its name.
func (t twin) text(s spec, more ...string) string {
	fields := map[string]string{}
	for f, i := range s {
		if i >= 0 {
			fields[f] = fmt.Sprintf("%q: %s", f, t.good[f][i])
		}
	}
	for _, f := range slices.Concat(t.must, more) {
		name, _, _ := strings.Cut(f, ":")
		name = strings.Trim(name, `"`)
		if fields[name] == "" || slices.Contains(more, f) {
			fields[name] = f
		}
	}
	return strings.Join(slices.Sorted(maps.Values(fields)), ", ")
}

// drawSpec makes a random choice for each field. The fields are sorted, so that the
// seed alone decides the result.
func (t twin) drawSpec(random *rand.Rand) spec {
	drawn := spec{}
	for _, field := range slices.Sorted(maps.Keys(t.good)) {
		drawn[field] = random.IntN(len(t.good[field])+1) - 1
	}
	return drawn
}

// pairs makes specs in which every two choices of two fields are together.
func (t twin) pairs(random *rand.Rand) []spec {
	type choice struct {
		field string
		value int
	}
	fields := slices.Sorted(maps.Keys(t.good))
	left := map[[2]choice]bool{}
	for i, a := range fields {
		for _, b := range fields[i+1:] {
			for x := -1; x < len(t.good[a]); x++ {
				for y := -1; y < len(t.good[b]); y++ {
					left[[2]choice{{a, x}, {b, y}}] = true
				}
			}
		}
	}
	order := slices.SortedFunc(maps.Keys(left), func(a, b [2]choice) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	var out []spec
	for _, p := range order {
		if !left[p] {
			continue
		}
		s := t.drawSpec(random)
		s[p[0].field], s[p[1].field] = p[0].value, p[1].value
		for i, a := range fields {
			for _, b := range fields[i+1:] {
				delete(left, [2]choice{{a, s[a]}, {b, s[b]}})
			}
		}
		out = append(out, s)
	}
	return out
}

// programs writes one in each language, of specs by name.
func (t twin) programs(specs map[string]string) fstest.MapFS {
	cue := "package main\n\nimport \"writ.dev/app\"\n\n"
	jsonnet := "local writ = import 'writ.libsonnet';\n{\n"
	for _, name := range slices.Sorted(maps.Keys(specs)) {
		cue += fmt.Sprintf("%q: app.#%s & {name: %q} & {%s}\n", name, t.cue, name, specs[name])
		jsonnet += fmt.Sprintf("%q: writ.%s(%q, {%s}),\n", name, t.jsonnet, name, specs[name])
	}
	return fstest.MapFS{"cue/a.cue": {Data: []byte(cue)}, "jsonnet/main.jsonnet": {Data: []byte(jsonnet + "}\n")}}
}

func (t twin) render(tb testing.TB, specs map[string]string) (cue, jsonnet *render.Bundle, cueErr, jsonnetErr error) {
	tb.Helper()
	fsys := t.programs(specs)
	cue, cueErr = frontend.Render(tb.Context(), render.Options{FS: fsys, Entry: "cue", Evaluators: evaluators})
	jsonnet, jsonnetErr = frontend.Render(tb.Context(), render.Options{FS: fsys, Entry: "jsonnet", Evaluators: evaluators})
	return cue, jsonnet, cueErr, jsonnetErr
}

// evaluators keep the library between programs.
var evaluators = frontend.Reusing()

// TestMatrixOfGood renders every pair of choices in both languages.
func TestMatrixOfGood(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	for _, tw := range twins {
		t.Run(tw.cue, func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 2))
			specs := map[string]string{}
			for i, s := range tw.pairs(random) {
				specs[fmt.Sprintf("c%d", i)] = tw.text(s)
			}
			if len(specs) < 9 {
				t.Fatalf("only %d specs", len(specs))
			}
			cue, jsonnet, cueErr, jsonnetErr := tw.render(t, specs)
			if cueErr != nil || jsonnetErr != nil {
				t.Fatalf("CUE: %v\nJsonnet: %v", cueErr, jsonnetErr)
			}
			if d := cmp.Diff(string(cue.YAML()), string(jsonnet.YAML())); d != "" || cue.Digest != jsonnet.Digest {
				t.Fatalf("CUE and Jsonnet differ (-CUE +Jsonnet):\n%s", d)
			}
			report, err := check.Run(t.Context(), cue, check.Subject{Target: check.Kubernetes})
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range report.Findings {
				if f.Severity == check.Error || f.Code == api.CodeConsumer && tw.cue != "Service" {
					t.Errorf("a good spec makes a bad document: %v", f.Diagnostic)
				}
			}
			t.Logf("%d specs, %d documents", len(specs), len(cue.Documents))
		})
	}
}

// TestMatrixOfBad tries every bad value, alone and among others: what is a
// mistake in one language is one in the other, and both name the field.
func TestMatrixOfBad(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	for _, tw := range twins {
		t.Run(tw.cue, func(t *testing.T) {
			for seed := range testenv.ChooseRounds(1, 10) {
				random := rand.New(rand.NewPCG(seed, 4))
				for _, field := range slices.Sorted(maps.Keys(tw.bad)) {
					for _, value := range tw.bad[field] {
						bad := fmt.Sprintf("%q: %s", field, value)
						tw.checkMistake(t, tw.text(tw.drawSpec(random), bad), field)
					}
				}
			}
		})
	}
}

// TestMistakesThatCrashCUE has specs on which CUE 0.17 panics while it shares values.
// Whether it does depends on the order of evaluation, and so on every option.
func TestMistakesThatCrashCUE(t *testing.T) {
	app := production.with("App", "app", nil, nil, nil)
	for _, mistake := range []struct {
		field, value string
		among        spec
	}{
		{"autoscale", `{"max": 2, "cpus": 1}`, spec{"podSecurity": 0, "ingress": 1}},
		{"autoscale", `{"max": 0}`, spec{"podSecurity": 0, "ingress": 1, "rbac": 1}},
		{"ingress", `{"host": "a", "pth": "/"}`, spec{"podSecurity": 0, "initContainers": 0, "sidecars": 1}},
	} {
		bad := fmt.Sprintf("%q: %s", mistake.field, mistake.value)
		app.checkMistake(t, app.text(mistake.among, bad), mistake.field)
	}
}

// checkMistake requires that both languages reject a spec and name the wrong field.
func (t twin) checkMistake(tb testing.TB, text, field string) {
	tb.Helper()

	_, _, cueErr, jsonnetErr := t.render(tb, map[string]string{"web": text})
	for language, err := range map[string]error{"CUE": cueErr, "Jsonnet": jsonnetErr} {
		if err == nil {
			tb.Errorf("%s accepts the wrong %s in {%s}", language, field, text)
		} else if !strings.Contains(err.Error(), field) {
			tb.Errorf("%s does not name %s in {%s}: %v", language, field, text, err)
		}
	}
}

// TestLabelOfTheName gives workloads the label that they have anyway.
func TestLabelOfTheName(t *testing.T) {
	for _, tw := range twins {
		if tw.bad["gracePeriod"] == nil { // no workload
			continue
		}
		spec := tw.text(nil, `"labels": {"app.kubernetes.io/name": "web"}`)
		cue, jsonnet, cueErr, jsonnetErr := tw.render(t, map[string]string{"web": spec})
		if cueErr != nil || jsonnetErr != nil {
			t.Errorf("%s: CUE: %v, Jsonnet: %v", tw.cue, cueErr, jsonnetErr)
		} else if cue.Digest != jsonnet.Digest {
			t.Errorf("%s differs", tw.cue)
		}
	}
}

// TestMatrixOfNames holds the names to the same rules.
func TestMatrixOfNames(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	for i, tw := range twins {
		good := map[string]string{"web": tw.text(nil), "a-1": tw.text(nil), strings.Repeat("a", 52): tw.text(nil)}
		bad := []string{"-a", strings.Repeat("a", 254)}
		switch tw.cue {
		case "Config", "Claim":
			good["a."+strings.Repeat("a", 251)] = tw.text(nil)
		case "Worker", "Job", "CronJob":
			good["a.b"], bad = tw.text(nil), append(bad, strings.Repeat("a", 64))
		default:
			bad = append(bad, "a.b", strings.Repeat("a", 64))
		}
		if i == 0 {
			bad = append(bad, "", "a-", "A", "a_b", "ä")
		}
		if tw.cue == "CronJob" {
			bad = append(bad, strings.Repeat("a", 53))
		} else {
			good[strings.Repeat("a", 63)] = tw.text(nil)
		}
		cue, jsonnet, cueErr, jsonnetErr := tw.render(t, good)
		if cueErr != nil || jsonnetErr != nil {
			t.Errorf("%s: CUE: %v, Jsonnet: %v", tw.cue, cueErr, jsonnetErr)
		} else if cue.Digest != jsonnet.Digest {
			t.Errorf("%s differs", tw.cue)
		}
		for _, name := range bad {
			_, _, cueErr, jsonnetErr := tw.render(t, map[string]string{name: tw.text(nil)})
			if cueErr == nil || jsonnetErr == nil {
				t.Errorf("%s named %q: CUE: %v, Jsonnet: %v", tw.cue, name, cueErr, jsonnetErr)
			}
		}
	}
}
