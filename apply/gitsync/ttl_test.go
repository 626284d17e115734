package gitsync_test

import (
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

var work = api.Job.Key("default", "work")

func formatExpiringJob() string {
	return strings.Replace(formatJob(""), "spec: {template", "spec: {ttlSecondsAfterFinished: 0, template", 1)
}

// expireWork does what the Job controller does with a finished Job.
func (w *world) expireWork() (isDeleted bool) {
	w.t.Helper()
	job, err := api.Decode[batchv1.Job](w.get(work))
	if isDeleted = err == nil && job.Spec.TTLSecondsAfterFinished != nil; isDeleted {
		err = w.system.Delete(w.t.Context(), work, string(job.UID))
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return isDeleted
}

func TestFailedJobStaysFailedAfterItsTTL(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.commit(formatExpiringJob())
	w.source("shop", func(*api.SourceSpec) {})
	w.failWork()
	wantReady(t, w.sync("shop", func(*api.Source) {}), false, "Unhealthy", "work")
	if w.expireWork() {
		t.Fatal("the failed Job has expired")
	}

	w.commit(formatExpiringJob() + configMap("other", "red"))
	wantReady(t, w.sync("shop", func(*api.Source) {}), false, "Unhealthy", "the job failed")
	if w.color("other") != "red" {
		t.Error("the failed Job blocks other changes")
	}
	w.commit(strings.Replace(formatExpiringJob(), "job:1", "job:2", 1) + configMap("other", "red"))
	wantReady(t, w.sync("shop", func(*api.Source) {}), false, gitsync.Progressing, "work")

	// A Job that vanishes has not passed.
	if err := w.system.Delete(t.Context(), work, ""); err != nil {
		t.Fatal(err)
	}
	wantReady(t, w.sync("shop", func(*api.Source) {}), false, gitsync.Progressing, "work")
}

func TestWaveJobRunsOnceDespiteItsTTL(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.commit(formatExpiringJob() + lateConfigMap)
	w.source("shop", func(*api.SourceSpec) {})
	wantReady(t, w.sync("shop", func(*api.Source) {}), false, gitsync.Progressing, "wave 0 is not ready")
	first := w.get(work)
	if w.expireWork() {
		t.Fatal("the Job can expire before its result is read")
	}
	tree := first.Tree()
	tree["status"] = map[string]any{
		"startTime": "2026-01-01T00:00:00Z", "completionTime": "2026-01-01T00:00:01Z", "succeeded": 1,
		"conditions": []any{map[string]any{"type": "SuccessCriteriaMet", "status": "True"}, map[string]any{"type": "Complete", "status": "True"}},
	}
	done, err := object.FromTree(tree)
	if err == nil {
		_, err = w.system.UpdateStatus(t.Context(), done)
	}
	if err != nil {
		t.Fatal(err)
	}
	wantReady(t, w.sync("shop", func(*api.Source) {}), true, "Succeeded", "")
	if w.get(work).Meta().UID != first.Meta().UID || !w.expireWork() {
		t.Fatal("the Job ran again, or has not got its TTL")
	}
	wantReady(t, w.sync("shop", func(*api.Source) {}), true, "Succeeded", "")
	if _, err := w.client.Get(t.Context(), work); err == nil {
		t.Error("the Job ran again after its TTL")
	}
}
