package stdlib_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
)

func TestOptionsAndOverrides(t *testing.T) {
	const mixed = `ports: {http: {port: 80, public: true, nodePort: 30080}, admin: {port: 90}}`
	const extra = `extra: [{apiVersion: "v1", kind: "Secret", metadata: {name: "s"}}]`
	for _, c := range []struct {
		name, spec string
		// override is Jsonnet. Without "+" it is CUE, where "/*_*/" skips a list item.
		override string
		// want is a part of the documents, and wantErr of both errors.
		want, wantErr string
	}{
		{name: "the main Service has every port", spec: mixed, want: `ports: [{name: admin, port: 90, protocol: TCP, targetPort: admin}, {name: http, port: 80, protocol: TCP, targetPort: http}]`},
		{name: "only public ports are published", spec: mixed, want: `spec: {type: NodePort, selector: {app.kubernetes.io/name: web}, ports: [{name: http, nodePort: 30080, port: 80, protocol: TCP, targetPort: http}]}`},
		{name: "load balancer", spec: mixed, override: `publicService+: {metadata+: {annotations+: {a: "b"}}, spec+: {type: "LoadBalancer"}}`, want: `type: LoadBalancer`},
		{name: "no replicas", spec: `replicas: null`, want: `spec: {selector: {}}`},
		{name: "no replicas with autoscale", spec: `autoscale: {max: 2}`, want: `spec: {selector: {}}`},
		{name: "API dependency", spec: `rbac: {}`, want: `service: {name: kubernetes, namespace: default, ports: ["443"]}`},
		{name: "appended list", spec: `env: {B: "1"}, container: {env: [{name: "A", value: "2"}]}`, want: `env: [{name: B, value: "1"}, {name: A, value: "2"}]`},
		{name: "mount named config", spec: `mounts: {config: {path: "/c", secret: "s"}}`, want: `volumes: [{name: config, secret: {secretName: s}}]`},
		{name: "volume beside config", spec: `config: {a: "x"}`, override: `deployment+: {spec+: {template+: {metadata+: {annotations+: {a: "b"}}, spec+: {volumes+: [/*_*/ {name: "d", emptyDir: {}}]}}}}`, want: `volumes: [{name: config, configMap: {name: web-config}}, {name: d, emptyDir: {}}]`},
		{name: "top-level field", override: `serviceAccount+: {automountServiceAccountToken: false, metadata+: {annotations: {a: "b"}}}`, want: `automountServiceAccountToken: false`},
		{name: "optional documents are open", spec: mixed + `, autoscale: {max: 2}, ingress: {host: "a"}, rbac: {rules: []}, pod: {hostname: "a"}`, override: `autoscaler+: {metadata+: {annotations: {a: "b"}}}, role+: {metadata+: {annotations: {a: "b"}}}, ingress+: {spec+: {rules+: [/*_*/ {host: "b"}]}}, deployment+: {spec+: {template+: {spec+: {subdomain: "b"}}}}`, want: `host: b`},
		{name: "added documents", override: extra, want: `kind: Secret`},
		{name: "wrong case", override: `Deployment+: {spec+: {paused: true}}`, wantErr: "deployment? There are: deployment, serviceAccount"},
		{name: "typo", spec: mixed, override: `servce+: {spec+: {type: "NodePort"}}`, wantErr: "service? There are"},
		{name: "absent document", override: `configMap+: {immutable: true}`, wantErr: "configMap overrides no document"},
		{name: "typo in pod", spec: `pod: {nodeSelecter: {a: "b"}}`, wantErr: "nodeSelector"},
		{name: "typo in container", spec: `container: {workingdir: "/"}`, wantErr: "workingDir"},
		{name: "unknown volume", spec: `sidecars: {a: {image: "a:1", mounts: {logs: {path: "/l"}}}}`, wantErr: "logs"},
		{name: "cluster rules without namespace", spec: `rbac: {clusterRules: []}`, wantErr: "set namespace"},
	} {
		t.Run(c.name, func(t *testing.T) {
			digests := map[string]bool{}
			for file, text := range map[string]string{
				"a.cue":     "import \"writ.dev/app\"\n" + `web: app.#App & {name: "web", image: "x:1", documents: {` + strings.NewReplacer("+", "", "/*_*/", "_,").Replace(c.override) + "}, " + c.spec + "}",
				"a.jsonnet": "local writ = import 'writ.libsonnet';\n{web: writ.app('web', {image: 'x:1', " + c.spec + "}) + {" + c.override + "}}",
			} {
				b, err := frontend.Render(t.Context(), render.Options{FS: fstest.MapFS{file: {Data: []byte(text)}}, Entry: file, Evaluators: evaluators})
				if err == nil {
					digests[b.Digest] = true
					_, err = check.Bundle(t.Context(), b, check.Options{})
				}
				switch errs := diag.From(err); {
				case c.wantErr != "":
					if err == nil || !strings.Contains(errs[0].Message+errs[0].Hint, c.wantErr) || errs[0].Pos.File != file {
						t.Errorf("%s: got %v, want %q in that file", file, err, c.wantErr)
					}
				case err != nil:
					t.Errorf("%s: %v", file, err)
				case !strings.Contains(string(b.JSONLines()), asJSON(t, c.want)):
					t.Errorf("%s: no %s in\n%s", file, c.want, b.JSONLines())
				}
			}
			if len(digests) > 1 {
				t.Error("CUE and Jsonnet differ")
			}
		})
	}
}

func TestJobPoliciesInOverrides(t *testing.T) {
	const spec = `{completionMode: "Indexed", backoffLimitPerIndex: 1, maxFailedIndexes: 1, podReplacementPolicy: "Failed", successPolicy: {rules: [{succeededCount: 1}]},
		podFailurePolicy: {rules: [{action: "Ignore", onPodConditions: [{type: "DisruptionTarget"}]}]}}`
	for file, text := range map[string]string{
		"a.cue": `import "writ.dev/app"
a: app.#Job & {name: "a", image: "x:1", completions: 2, documents: job: spec: ` + spec + `}
b: app.#CronJob & {name: "b", image: "x:1", completions: 2, schedule: "@daily", documents: cronJob: spec: jobTemplate: spec: ` + spec + `}`,
		"a.jsonnet": `local writ = import 'writ.libsonnet';
{a: writ.job('a', {image: 'x:1', completions: 2}) + {job+: {spec+: ` + spec + `}},
b: writ.cronJob('b', {image: 'x:1', completions: 2, schedule: '@daily'}) + {cronJob+: {spec+: {jobTemplate+: {spec+: ` + spec + `}}}}}`,
	} {
		b, err := frontend.Render(t.Context(), render.Options{FS: fstest.MapFS{file: {Data: []byte(text)}}, Entry: file, Evaluators: evaluators})
		if err == nil {
			_, err = check.Bundle(t.Context(), b, check.Options{})
		}
		if err != nil || strings.Count(string(b.JSONLines()), "successPolicy") != 2 {
			t.Errorf("%s: %v", file, err)
		}
	}
}

func TestOverrideInSelectedDocuments(t *testing.T) {
	fsys := fstest.MapFS{"a.cue": {Data: []byte(`import "writ.dev/app"
out: (app.#App & {name: "a", image: "x:1", documents: deploymnt: spec: paused: true}).documents`)}}
	_, err := frontend.Render(t.Context(), render.Options{FS: fsys})
	if err == nil || !strings.Contains(err.Error(), "did you mean documents.deployment?") {
		t.Errorf("got %v, want a suggestion", err)
	}
}
