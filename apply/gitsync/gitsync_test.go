package gitsync_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
)

func unchanged(*api.Source)    {}
func defaults(*api.SourceSpec) {}

// TestSync follows a repository through good commits and bad ones, edits by hand,
// a suspension and its end.
func TestSync(t *testing.T) {
	w := newWorld(t)
	first := w.commit(configMap("a", "red") + configMap("b", "red"))
	s := w.source("shop", defaults)
	wantReady(t, s, true, "Succeeded", first)
	if w.color("a") != "red" || s.Status.AppliedRevision != "main@sha1:"+first || s.Status.Release != "default/shop" {
		t.Fatalf("a is %q, status %+v", w.color("a"), s.Status)
	}

	second := w.commit(configMap("a", "blue"))
	s = w.sync("shop", unchanged)
	wantReady(t, s, true, "Succeeded", second)
	if w.color("a") != "blue" || w.color("b") != "" {
		t.Errorf("a is %q, and b %q", w.color("a"), w.color("b"))
	}

	// A broken revision leaves the last good one, and says where.
	third := w.commit(configMap("a", "green") + "---\nkind: [\n")
	s = w.sync("shop", unchanged)
	wantReady(t, s, false, "RenderFailed", "manifests.yaml:7")
	if c := meta.FindStatusCondition(s.Status.Conditions, api.SourceStalled); w.color("a") != "blue" || c == nil || s.Status.AppliedRevision != "main@sha1:"+second || s.Status.FetchedRevision != "main@sha1:"+third {
		t.Errorf("a is %q, status %+v", w.color("a"), s.Status)
	}
	// So does one that the cluster refuses: nothing of it is there.
	w.commit(configMap("a", "green") + "---\napiVersion: v1\nkind: Service\nmetadata: {name: s}\nspec: {ports: [{port: 99999}]}\n")
	s = w.sync("shop", unchanged)
	wantReady(t, s, false, "PlanRefused", "manifests.yaml:")
	if w.color("a") != "blue" {
		t.Errorf("a is %q", w.color("a"))
	}
	w.commit(configMap("a", "green"))
	wantReady(t, w.sync("shop", unchanged), true, "Succeeded", "")

	// What somebody changes is put right, or only told.
	w.paint("a", "mauve")
	if w.sync("shop", unchanged); w.color("a") != "green" {
		t.Errorf("a is %q", w.color("a"))
	}
	w.paint("a", "mauve")
	s = w.sync("shop", func(s *api.Source) { s.Spec.Drift = "report" })
	wantReady(t, s, true, "Drifted", "color is mauve, not green, set by kubectl")
	if w.color("a") != "mauve" || len(s.Status.Drift) != 1 {
		t.Errorf("a is %q, drift %q", w.color("a"), s.Status.Drift)
	}

	// While suspended, nothing is done; then all at once.
	w.sync("shop", func(s *api.Source) { s.Spec.Suspend, s.Spec.Drift = true, "correct" })
	w.commit(configMap("a", "white"))
	if s = w.sync("shop", unchanged); w.color("a") != "mauve" || !meta.IsStatusConditionTrue(s.Status.Conditions, api.SourceSuspended) {
		t.Errorf("a is %q, status %+v", w.color("a"), s.Status)
	}
	s = w.sync("shop", func(s *api.Source) { s.Spec.Suspend = false })
	wantReady(t, s, true, "Succeeded", "")
	if w.color("a") != "white" {
		t.Errorf("a is %q", w.color("a"))
	}

	// A repository that is gone is a reason to try again.
	if err := os.Rename(w.repo.Dir, w.repo.Dir+"-gone"); err != nil {
		t.Fatal(err)
	}
	s = w.sync("shop", unchanged)
	wantReady(t, s, false, "RepositoryUnreachable", "stays applied")
	if w.color("a") != "white" || s.Status.Failures != 1 || !meta.IsStatusConditionTrue(s.Status.Conditions, api.SourceReconciling) {
		t.Errorf("a is %q, status %+v", w.color("a"), s.Status)
	}
}

// TestSecretValue: a commit may change nothing but a value of a Secret, which the
// digest in the status does not cover.
func TestSecretValue(t *testing.T) {
	w := newWorld(t)
	value := func() string {
		data, _ := w.get(api.Secret.Key("default", "s")).Tree()["data"].(map[string]any)
		text, _ := data["a"].(string)
		return text
	}
	const manifest = "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\ndata: {a: %s}\n"
	for _, drift := range []string{"correct", "report"} {
		w.commit(fmt.Sprintf(manifest, "b25l"))
		if drift == "correct" {
			w.source("shop", defaults)
		}
		before := w.sync("shop", func(s *api.Source) { s.Spec.Drift = drift })
		w.commit(fmt.Sprintf(manifest, "dHdv"))
		after := w.sync("shop", unchanged)
		wantReady(t, after, true, "Succeeded", "")
		if value() != "dHdv" || before.Status.Digest != after.Status.Digest {
			t.Errorf("%s: the value is %q, the digest %s, then %s", drift, value(), before.Status.Digest, after.Status.Digest)
		}
	}
}

// TestEvents: what happened is told once.
func TestEvents(t *testing.T) {
	w := newWorld(t)
	w.commit(configMap("a", "red"))
	w.source("shop", defaults)
	w.commit("kind: [\n")
	w.sync("shop", unchanged)
	w.sync("shop", unchanged)
	list, err := w.client.List(t.Context(), api.EventKind, api.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]int32{}
	for _, o := range list.Items {
		e, err := api.Decode[corev1.Event](o)
		if err != nil {
			t.Fatal(err)
		}
		got[e.Type+" "+e.Reason] += e.Count
		if strings.Contains(e.Message, "\n") {
			t.Errorf("an event of several lines: %q", e.Message)
		}
	}
	if len(got) != 2 || got["Normal Applied"] != 1 || got["Warning RenderFailed"] != 1 {
		t.Errorf("events: %v", got)
	}
}

// TestGates: what needs approval waits for it, and an approval is for that plan.
func TestGates(t *testing.T) {
	w := newWorld(t)
	all := configMap("a", "red") + configMap("b", "red") + configMap("c", "red")
	w.commit(all)
	none := int32(0)
	w.source("shop", func(s *api.SourceSpec) { s.Gates = api.SourceGates{MaxDeletes: &none, OpenAccess: "approve"} })

	w.commit(configMap("0-new", "new") + configMap("a", "blue") + configMap("b", "red"))
	s := w.sync("shop", unchanged)
	wantReady(t, s, false, "ApprovalNeeded", "deletes ConfigMap default/c")
	if s.Status.Pending == nil || w.color("a") != "red" {
		t.Fatalf("a is %q, status %+v", w.color("a"), s.Status)
	}
	if got, want := s.Status.Pending.Changes, []string{"update ConfigMap default/a: .data.color", "delete ConfigMap default/c", "create ConfigMap default/0-new"}; !slices.Equal(got, want) {
		t.Errorf("got the changes %q, want %q", got, want)
	}
	old := s.Status.Pending.Approval

	// Another commit is another plan: the approval of the first does not count.
	w.commit(configMap("a", "green"))
	approve := func(s *api.Source) { s.Annotations[api.AnnotationApprove] = old }
	if s = w.sync("shop", approve); s.Status.Pending == nil || s.Status.Pending.Approval == old || w.color("c") != "red" {
		t.Fatalf("status %+v", s.Status)
	}
	old = s.Status.Pending.Approval
	s = w.sync("shop", approve)
	wantReady(t, s, true, "Succeeded", "")
	if s.Status.Pending != nil || w.color("a") != "green" || w.color("b")+w.color("c") != "" {
		t.Errorf("a is %q, status %+v", w.color("a"), s.Status)
	}

	w.commit(configMap("a", "green") + `---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "i@sha256:0000000000000000000000000000000000000000000000000000000000000000"}]}
---
apiVersion: v1
kind: Service
metadata: {name: store}
spec: {selector: {app: store}, ports: [{port: 6379}]}
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: web-store}
spec:
  consumer: {kind: Deployment, name: web}
  target: {service: {namespace: default, name: store, ports: ["6379"]}}
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: web-internet}
spec:
  consumer: {kind: Deployment, name: web}
  target: {external: {host: "*", ports: [443]}}
`)
	s = w.sync("shop", unchanged)
	wantReady(t, s, false, "ApprovalNeeded", "opens access: default/Deployment/web may reach ANY PUBLIC HOST on 443")
	wantReady(t, s, false, "ApprovalNeeded", "opens access: default/Deployment/web may reach default/store:6379")
	if s.Status.Pending == nil {
		t.FailNow()
	}
	old = s.Status.Pending.Approval
	// Nothing starts pods here: what is applied is not ready.
	s = w.sync("shop", approve)
	wantReady(t, s, false, gitsync.Progressing, "Deployment.apps default/web: waiting for the controller")
	if !meta.IsStatusConditionTrue(s.Status.Conditions, api.SourceApplied) || !meta.IsStatusConditionTrue(s.Status.Conditions, api.SourceReconciling) {
		t.Errorf("status %+v", s.Status)
	}
}

// TestShared: Sources of one repository share what is fetched, and a release
// belongs to one of them.
func TestShared(t *testing.T) {
	w := newWorld(t)
	w.commit(configMap("a", "red"))
	w.source("one", defaults)
	s := w.source("two", defaults)
	wantReady(t, s, false, "ReleaseTaken", "managed by Source default/one")

	other := w.commit(configMap("a", "blue"))
	w.sync("two", unchanged)
	s = w.until("one", "told of the commit that two has found", func(s *api.Source) bool { return s.Status.AppliedRevision == "main@sha1:"+other })
	wantReady(t, s, true, "Succeeded", "")
	if w.color("a") != "blue" {
		t.Errorf("a is %q", w.color("a"))
	}
}

func TestReplacementWaitsForApproval(t *testing.T) {
	for name, c := range map[string]struct {
		document, reason string
		limit            *int32
	}{
		"over the limit": {`{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, immutable: true, data: {a: %s}}`, "replaces ConfigMap default/a", new(int32(0))},
		"loses data": {`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: a},
  spec: {storageClassName: %s, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`, "the data on its volume is lost", nil},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.commit(fmt.Sprintf(c.document, "slow"))
			first := w.source("shop", func(s *api.SourceSpec) { s.Gates.MaxDeletes = c.limit })
			w.commit(fmt.Sprintf(c.document, "fast"))
			held := w.sync("shop", unchanged)
			wantReady(t, held, false, "ApprovalNeeded", c.reason)
			if held.Status.Pending == nil || held.Status.Digest != first.Status.Digest {
				t.Fatalf("status %+v", held.Status)
			}
			approved := w.sync("shop", func(s *api.Source) { s.Annotations[api.AnnotationApprove] = held.Status.Pending.Approval })
			if approved.Status.Digest == first.Status.Digest {
				t.Errorf("not applied after the approval: %+v", approved.Status)
			}
		})
	}
}

// TestSecondTerm changes Sources and the repository while another server leads.
func TestSecondTerm(t *testing.T) {
	w := newWorld(t)
	w.commit(configMap("a", "red"))
	w.source("old", defaults)
	w.endTerm()
	w.commit(configMap("a", "blue"))
	w.beginTerm(w.hooks)
	w.until("old", "fetched again", func(*api.Source) bool { return w.color("a") == "blue" })

	w.endTerm()
	if err := w.client.Delete(t.Context(), api.SourceKind.Key("default", "old"), ""); err != nil {
		t.Fatal(err)
	}
	w.beginTerm(w.hooks)
	wantReady(t, w.source("new", defaults), true, "Succeeded", "")
}
