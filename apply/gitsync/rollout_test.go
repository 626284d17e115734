package gitsync_test

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/testenv"
)

var web = api.Deployment.Key("default", "web")

// webWith is a Deployment that reads a ConfigMap of the given name.
func webWith(config string) string {
	return configMap(config, "red") + `---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: c, image: "web:1", envFrom: [{configMapRef: {name: ` + config + `}}]}]}
`
}

// completeRollout does what the Deployment controller would. It also leaves one
// pod, of the current template.
func (w *world) completeRollout() {
	w.t.Helper()
	live := w.get(web)
	if old, err := w.system.Get(w.t.Context(), api.Pod.Key("default", "web")); err == nil {
		if err := w.system.Delete(w.t.Context(), old.Key(), old.Meta().UID); err != nil {
			w.t.Fatal(err)
		}
	}
	template, _ := api.PodTemplate(live)
	pod, err := object.Parse(fmt.Appendf(nil, `{"apiVersion":"v1","kind":"Pod","metadata":{"namespace":"default","name":"web",
		"ownerReferences":[{"apiVersion":"apps/v1","kind":"Deployment","name":"web","uid":%q,"controller":true}]},
		"spec":{"containers":[{"name":"c","image":"web:1","envFrom":[{"configMapRef":{"name":%q}}]}]}}`, live.Meta().UID, template.Spec.Containers[0].EnvFrom[0].ConfigMapRef.Name))
	if err == nil {
		_, err = w.system.Create(w.t.Context(), pod)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	tree := live.Tree()
	tree["status"] = map[string]any{"observedGeneration": live.Meta().Generation, "replicas": 1, "updatedReplicas": 1, "readyReplicas": 1, "availableReplicas": 1}
	o, err := object.FromTree(tree)
	if err == nil {
		_, err = w.system.UpdateStatus(w.t.Context(), o)
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) awaitReason(reason string) *api.Source {
	w.t.Helper()
	return w.until("shop", reason, func(s *api.Source) bool {
		return meta.FindStatusCondition(s.Status.Conditions, api.SourceReady).Reason == reason
	})
}

func isRolledBack(s *api.Source) bool {
	return s.Status.Rollout != nil && s.Status.Rollout.Failure != ""
}

func approve(s *api.Source) { s.Annotations[api.AnnotationApprove] = s.Status.Pending.Approval }

func (w *world) getRevision() int64 {
	w.t.Helper()
	r, err := api.Decode[api.Release](w.get(api.ReleaseKind.Key("default", "shop")))
	if err != nil {
		w.t.Fatal(err)
	}
	return r.Spec.Revision
}

// One approval covers a deletion that happens several passes later, which is no drift.
func TestPruneFollowsRollout(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.commit(webWith("one") + configMap("unused", "red"))
	w.source("shop", func(s *api.SourceSpec) { s.Gates.MaxDeletes, s.Drift = new(int32), "report" })
	w.completeRollout()
	w.awaitReason("Succeeded")

	w.commit(webWith("two"))
	wantReady(t, w.sync("shop", func(*api.Source) {}), false, "ApprovalNeeded", "deletes ConfigMap default/one")
	s := w.sync("shop", approve)
	wantReady(t, s, false, "Progressing", "default/web")
	if w.color("one") == "" || w.color("unused") != "" {
		t.Fatalf("during the rollout, the used ConfigMap has %q and the unused one %q", w.color("one"), w.color("unused"))
	}
	wantReady(t, w.sync("shop", func(*api.Source) {}), false, "Progressing", "default/web")

	// Drift that is only reported does not hold it up.
	w.paint("two", "blue")
	w.completeRollout()
	s = w.awaitReason("Drifted")
	if w.color("one") != "" || w.color("two") != "blue" || s.Status.Rollout != nil || w.getRevision() != 2 {
		t.Errorf("after the rollout: ConfigMap %q, rollout %+v, revision %d", w.color("one"), s.Status.Rollout, w.getRevision())
	}
}

func TestRollbackAfter(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	const claim = "---\napiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data}\nspec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}\n"
	w := newWorld(t)
	good := w.commit(webWith("one"))
	w.source("shop", func(s *api.SourceSpec) { s.RollbackAfter = "1s" })
	w.completeRollout()
	w.awaitReason("Succeeded")

	w.commit(webWith("two") + claim)
	w.sync("shop", func(*api.Source) {})
	w.until("shop", "rolled back", isRolledBack)
	s := w.sync("shop", func(*api.Source) {})
	wantReady(t, s, false, "ApprovalNeeded", "retries what revision 3 rolled back: Deployment.apps default/web is not ready")
	if !strings.HasSuffix(s.Status.AppliedRevision, good) || !strings.Contains(string(w.get(web).JSON()), `"one"`) || w.color("one") == "" {
		t.Errorf("%s is applied, with %s", s.Status.AppliedRevision, w.get(web).JSON())
	}
	if o := w.get(api.PersistentVolumeClaim.Key("default", "data")); o.Meta().DeletionTimestamp != "" {
		t.Error("the rollback deleted a claim")
	}

	// An approval is for one more attempt.
	w.sync("shop", approve)
	w.until("shop", "rolled back again", isRolledBack)
	wantReady(t, w.sync("shop", func(*api.Source) {}), false, "ApprovalNeeded", "retries what revision 5 rolled back")

	// A commit that was ready is not rolled back when it fails later.
	w.commit(webWith("three"))
	w.sync("shop", func(s *api.Source) { s.Spec.RollbackAfter = "1h" })
	w.completeRollout()
	w.awaitReason("Succeeded")
	w.change(web, func(o object.Object) object.Object {
		tree := o.Tree()
		tree["spec"].(map[string]any)["minReadySeconds"] = 5
		o, _ = object.FromTree(tree)
		return o
	})
	wantReady(t, w.sync("shop", func(s *api.Source) { s.Spec.RollbackAfter = "1ns" }), false, "Progressing", "default/web")
	if got := w.getRevision(); got != 6 {
		t.Errorf("revision %d, want 6", got)
	}
}

// A new controller knows from the status which objects the rollout has created.
func TestRollbackAfterRestart(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	w := newWorld(t)
	w.commit(webWith("one"))
	w.source("shop", func(s *api.SourceSpec) { s.RollbackAfter, s.Adopt = "1h", true })
	w.completeRollout()
	w.awaitReason("Succeeded")

	w.create(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"namespace":"default","name":"adopted"},"data":{"color":"red"}}`)
	w.commit(strings.Replace(webWith("one"), "web:1", "web:2", 1) + configMap("created", "red") + configMap("adopted", "red"))
	wantReady(t, w.sync("shop", func(*api.Source) {}), false, "Progressing", "default/web")

	w.endTerm()
	loop, err := gitsync.New(gitsync.Options{Dir: t.TempDir(), AllowFile: true, Render: renderHere})
	if err != nil {
		t.Fatal(err)
	}
	w.beginTerm(loop)

	w.sync("shop", func(s *api.Source) { s.Spec.RollbackAfter = "1s" })
	s := w.until("shop", "rolled back", isRolledBack)
	if w.color("created") != "" || w.color("adopted") == "" {
		t.Errorf("the created ConfigMap has %q and the adopted ConfigMap %q: %s", w.color("created"), w.color("adopted"), s.Status.Rollout.Failure)
	}
}

// A moved object cannot be restored, but its commit is still not applied again unasked.
func TestRollbackOfMove(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	w := newWorld(t)
	w.repo.Commit(map[string]string{"a/stays.yaml": configMap("a", "red"), "a/web.yaml": webWith("one"), "shop/stays.yaml": configMap("b", "red")})
	w.source("a", func(s *api.SourceSpec) { s.Path = "a" })
	w.source("shop", func(s *api.SourceSpec) { s.Path, s.RollbackAfter = "shop", "1s" })
	w.repo.Commit(map[string]string{"a/web.yaml": "-", "shop/web.yaml": strings.Replace(webWith("one"), "web:1", "web:2", 1)})
	w.sync("shop", func(*api.Source) {})
	w.until("shop", "rolled back", isRolledBack)
	wantReady(t, w.sync("shop", func(*api.Source) {}), false, "ApprovalNeeded", "except for Deployment.apps default/web")
}

// On Kubernetes a move can stop after the new release's record was written.
func TestMoveResumes(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.repo.Commit(map[string]string{"a/stays.yaml": configMap("a", "red"), "a/moved.yaml": configMap("moved", "red"), "shop/stays.yaml": configMap("b", "red")})
	w.source("a", func(s *api.SourceSpec) { s.Path = "a" })
	w.source("shop", func(s *api.SourceSpec) { s.Path = "shop" })
	old := api.ReleaseKind.Key("default", "a")
	inventory := w.get(old).Tree()["spec"].(map[string]any)["inventory"]
	w.repo.Commit(map[string]string{"a/moved.yaml": "-", "shop/moved.yaml": configMap("moved", "red")})
	w.sync("shop", func(*api.Source) {})
	w.sync("a", func(*api.Source) {})
	// A pass that the move has queued would otherwise race with shop to repair the record.
	w.sync("a", func(s *api.Source) { s.Spec.Suspend = true })
	w.change(old, func(o object.Object) object.Object {
		tree := o.Tree()
		tree["spec"].(map[string]any)["inventory"] = inventory
		o, _ = object.FromTree(tree)
		return o
	})
	w.paint("moved", "blue")
	wantReady(t, w.sync("shop", func(*api.Source) {}), true, "Succeeded", "")
	if strings.Contains(string(w.get(old).JSON()), `"name":"moved"`) || w.color("moved") != "red" {
		t.Errorf("the ConfigMap is %q, and the old release is %s", w.color("moved"), w.get(old).JSON())
	}
}

func TestScalingDownNeedsApproval(t *testing.T) {
	t.Parallel()
	const set = `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {replicas: %d, serviceName: db,
  persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}, selector: {matchLabels: {app: db}},
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: "db:1"}]}},
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}]}}`
	w := newWorld(t)
	w.commit(fmt.Sprintf(set, 2))
	w.source("shop", func(*api.SourceSpec) {})
	w.commit(fmt.Sprintf(set, 1))
	wantReady(t, w.sync("shop", func(*api.Source) {}), false, "ApprovalNeeded", "deletes the data of PersistentVolumeClaim default/data-db-1")
}
