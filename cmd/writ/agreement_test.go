package main

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/kube"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/render"
)

// TestAgreement and TestKubeAgreement apply the same random edits, between those
// of a second field manager, with both targets. After each edit the plans and the
// objects agree, nothing unlisted is gone, and the next plan is empty.
func TestAgreement(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	compareTargets(t, harness.StartWritServer(t), 2)
}

func TestKubeAgreement(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	compareTargets(t, harness.StartKubernetes(t), testenv.ChooseRounds(2, 6))
}

func compareTargets(t *testing.T, kubeconfig string, seeds uint64) {
	if n, err := strconv.ParseUint(os.Getenv("WRIT_TEST_SEEDS"), 10, 64); err == nil {
		seeds = n
	}
	writConfig := harness.StartWritServer(t)
	actions := map[string]bool{}
	for seed := range seeds {
		r, namespace := rand.New(rand.NewPCG(seed, 0)), fmt.Sprint("seed-", seed)
		sides := []*side{newSide(t, writConfig, apply.Writ, namespace), newSide(t, kubeconfig, apply.Kube, namespace)}
		choices := map[string]int{}
		for step := range 15 {
			b, foreign := editDocuments(t, r, choices, namespace), foreignEdits[r.IntN(len(foreignEdits))]
			var outcomes [2]map[string]string
			for i, s := range sides {
				s.at = fmt.Sprintf("seed %d, step %d, target %q", seed, step, s.options.Target)
				s.editAsOther(foreign.path, foreign.content, foreign.body)
				outcomes[i] = s.applyAndDescribe(b)
			}
			if d := cmp.Diff(outcomes[0], outcomes[1]); d != "" {
				t.Fatalf("seed %d, step %d: the targets disagree (-writ +kube):\n%s", seed, step, d)
			}
			for _, v := range outcomes[0] {
				actions[v] = true
			}
		}
	}
	for _, want := range []string{"create", "update", "replace", "delete", "conflict with other"} {
		if !actions[want] {
			t.Errorf("no step had the outcome %q", want)
		}
	}
}

// templates are the release's documents. «a|b» is a choice, the same one wherever
// that text occurs.
var templates = []string{
	`{apiVersion: v1, kind: ConfigMap, metadata: {name: a, «|labels: {x: one}|labels: {x: two, z: one}»}, data: {«|k: one,|k: two,» «|j: one»}}`,
	`{apiVersion: v1, kind: ConfigMap, metadata: {name: frozen}, immutable: true, data: {k: «one|two»}}`,
	`{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {«p: one|p: two|q: one»}}`,
	`{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {«|type: NodePort,» selector: {app: «a|b»},
	  ports: [{name: http, port: 80, «|targetPort: 8080»}, «|{name: dns, port: 53, protocol: UDP}»]}}`,
	`{apiVersion: apps/v1, kind: Deployment, metadata: {name: a}, spec: {paused: true, «|replicas: 2,|replicas: 3,»
	  «|strategy: {type: Recreate},|strategy: {rollingUpdate: {maxSurge: 2}},» selector: {matchLabels: {app: «a|a|b»}},
	  template: {metadata: {labels: {app: «a|a|b»}}, spec: {«|nodeSelector: {disk: ssd},» containers: [«|{name: side, image: "side:1"},»
	    {name: c, image: "app:«1|2»", «|args: [a],|args: [b, a],» «|env: [],|env: [{name: A, value: a}],|env: [{name: B, value: b}, {name: A, value: c}],»
	     «|securityContext: {},|securityContext: {runAsUser: 1},» «|readinessProbe: {tcpSocket: {port: 80}},|readinessProbe: {httpGet: {port: 80}},»
	     «|resources: {}|resources: {requests: {cpu: 1000m}}|resources: {requests: {cpu: 2}}»}]}}}}`,
}

var choice = regexp.MustCompile(`«.*?»`)

// editDocuments draws about a quarter of the choices again.
func editDocuments(t *testing.T, r *rand.Rand, choices map[string]int, namespace string) *render.Bundle {
	var docs []object.Object
	for i, template := range templates {
		if i > 0 && r.IntN(10) == 0 {
			continue
		}
		for _, c := range choice.FindAllString(template, -1) {
			if r.IntN(4) == 0 {
				choices[c] = r.IntN(strings.Count(c, "|") + 1)
			}
		}
		text := choice.ReplaceAllStringFunc(template, func(c string) string { return strings.Split(strings.Trim(c, "«»"), "|")[choices[c]] })
		docs = append(docs, parseYAML(t, strings.Replace(text, "metadata: {", "metadata: {namespace: "+namespace+", ", 1)))
	}
	b := render.FromObjects(docs)
	b.Kubernetes = &render.Kubernetes{Dependencies: render.DependenciesSkip} // only one target has policies
	return b
}

func parseYAML(t testing.TB, text string) object.Object {
	t.Helper()
	var o object.Object
	if err := yaml.Unmarshal([]byte(text), &o); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return o
}

const (
	configMapPath  = "/api/v1/namespaces/%s/configmaps/a"
	deploymentPath = "/apis/apps/v1/namespaces/%s/deployments/a"
	containerPatch = `{"spec":{"template":{"spec":{"containers":[{"name":"c",%s}]}}}}`
)

var foreignEdits = []struct{ path, content, body string }{
	{configMapPath, "merge-patch+json", `{"data":{"k":"other"}}`},
	{configMapPath, "merge-patch+json", `{"data":{"j":null,"extra":"other"}}`},
	{configMapPath, "apply-patch+yaml", `{apiVersion: v1, kind: ConfigMap, metadata: {name: a, labels: {x: one}}}`},
	{"/api/v1/namespaces/%s/services/a", "merge-patch+json", `{"spec":{"selector":{"extra":"other"}}}`},
	{deploymentPath + "/scale", "merge-patch+json", `{"spec":{"replicas":5}}`},
	{deploymentPath, "strategic-merge-patch+json", fmt.Sprintf(containerPatch, `"image":"app:other"`)},
	{deploymentPath, "strategic-merge-patch+json", fmt.Sprintf(containerPatch, `"env":[{"name":"OTHER","value":"o"}]`)},
	{deploymentPath, "strategic-merge-patch+json", fmt.Sprintf(containerPatch, `"resources":{"requests":{"memory":"1Gi"}}`)},
}

// side is one release on one target.
type side struct {
	t       *testing.T
	at      string
	client  api.Client
	options apply.Options
	server  *url.URL
	raw     *http.Client
}

func newSide(t *testing.T, kubeconfig string, target apply.Target, namespace string) *side {
	s := &side{t: t, options: apply.Options{Release: "app", Namespace: namespace, Target: target}}
	c, err := kube.Connect(kubeconfig, "")
	s.must(err)
	t.Cleanup(c.Close)
	if s.client = c; target == apply.Writ {
		s.client = c.Client
	}
	s.server, s.raw = harness.ConnectRaw(t, kubeconfig)
	_, err = c.Create(t.Context(), parseYAML(t, "{apiVersion: v1, kind: Namespace, metadata: {name: "+namespace+"}}"))
	s.must(err)
	return s
}

func (s *side) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("%s: %v", s.at, err)
	}
}

// editAsOther patches an object, if it exists, as the field manager "other".
func (s *side) editAsOther(path, content, body string) {
	if len(s.listObjects()) == 0 {
		return // an apply would create it
	}
	req, err := http.NewRequest(http.MethodPatch, s.server.String()+fmt.Sprintf(path, s.options.Namespace)+"?fieldManager=other", strings.NewReader(body))
	s.must(err)
	req.Header.Set("Content-Type", "application/"+content)
	resp, err := s.raw.Do(req)
	s.must(err)
	resp.Body.Close()
	if !slices.Contains([]int{http.StatusOK, http.StatusNotFound, http.StatusConflict}, resp.StatusCode) {
		s.t.Fatalf("%s: patch %s: %s", s.at, body, resp.Status)
	}
}

func (s *side) listObjects() map[object.Key]object.Object {
	objects := map[object.Key]object.Object{}
	for _, k := range []api.Kind{api.ConfigMap, api.Secret, api.Service, api.Deployment} {
		list, err := s.client.List(s.t.Context(), k, api.ListOptions{Namespace: s.options.Namespace})
		s.must(err)
		for _, o := range list.Items {
			if o.Name() == "a" || o.Name() == "frozen" {
				objects[o.Key()] = o
			}
		}
	}
	return objects
}

// serverChosen are the fields that the two servers may set differently.
var serverChosen = regexp.MustCompile(`(?m)^ *(clusterIP: .*|clusterIPs:\n.*|nodePort: .*)\n`)

// applyAndDescribe applies b, checks the properties of one target,
// and returns the conflicts, actions and objects for comparison with the other.
func (s *side) applyAndDescribe(b *render.Bundle) map[string]string {
	ctx, before, outcome := s.t.Context(), s.listObjects(), map[string]string{}
	plan, err := apply.Compute(ctx, s.client, b, s.options)
	s.must(err)
	forced := s.options
	for _, c := range plan.Conflicts {
		outcome[c.Key.String()+c.Path], forced.ForceFields = "conflict with "+c.By.Manager, append(forced.ForceFields, c.Path)
	}
	plan, err = apply.Compute(ctx, s.client, b, forced)
	s.must(err)
	_, err = apply.Apply(ctx, s.client, plan, apply.CommitOptions{NoWait: true, Bundle: b})
	s.must(err)
	for _, o := range plan.Objects {
		outcome["action on "+o.Key.String()] = string(o.Action)
		if o.Action == apply.Delete || o.Action == apply.Replace {
			delete(before, o.Key)
		}
	}
	after := s.listObjects()
	for k, o := range before {
		if after[k].IsZero() || after[k].Meta().UID != o.Meta().UID {
			s.t.Fatalf("%s: %s was deleted, and the plan did not list it", s.at, k)
		}
	}
	for k, o := range after {
		tree := o.Tree()
		tree["metadata"], tree["status"] = o.Meta().Labels, nil
		text, err := yaml.Marshal(tree)
		s.must(err)
		outcome[k.String()] = serverChosen.ReplaceAllString(string(text), "")
	}
	next, err := apply.Compute(ctx, s.client, b, s.options)
	s.must(err)
	if !next.Empty() || next.Record != nil {
		s.t.Fatalf("%s: after %q the next plan is not empty: %q", s.at, plan.Differences(), next.Differences())
	}
	return outcome
}
