package access

import (
	"fmt"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func TestTaskActsForItsWorkload(t *testing.T) {
	build := func(kind api.Kind, name, actsFor, owners string) object.Object {
		o, err := object.Parse(fmt.Appendf(nil, `{"apiVersion": %q, "kind": %q, "metadata": {"namespace": "a", "name": %q, "uid": %[3]q, "annotations": {%q: %q}, "ownerReferences": [%s]}}`,
			kind.APIVersion(), kind.Kind, name, api.AnnotationActsFor, actsFor, owners))
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	refer := func(kind api.Kind, name, uid string, isController bool) string {
		return fmt.Sprintf(`{"apiVersion": %q, "kind": %q, "name": %q, "uid": %q, "controller": %t}`, kind.APIVersion(), kind.Kind, name, uid, isController)
	}
	web := refer(api.Deployment, "web", "web", false)

	for name, c := range map[string]struct{ actsFor, owners, want string }{
		"a task":                        {"Deployment/web", web, "Deployment/web"},
		"only an owner":                 {"", web, "Job/task"},
		"only the annotation":           {"Deployment/web", "", "Job/task"},
		"another name than the owner":   {"Deployment/api", web, "Job/task"},
		"an earlier workload":           {"Deployment/web", refer(api.Deployment, "web", "earlier", false), "/"},
		"a part of a workload":          {"ReplicaSet/web-1", refer(api.ReplicaSet, "web-1", "web-1", false), "/"},
		"another task":                  {"Job/other", refer(api.Job, "other", "other", false), "/"},
		"its own pod":                   {"Pod/pod", refer(api.Pod, "pod", "pod", false), "/"},
		"a Job that a CronJob has made": {"Deployment/web", web + "," + refer(api.CronJob, "cron", "cron", true), "CronJob/cron"},
	} {
		pod := build(api.Pod, "pod", "", refer(api.Job, "task", "task", true))
		s := NewObjects([]object.Object{
			build(api.Deployment, "web", "", ""), build(api.ReplicaSet, "web-1", "", refer(api.Deployment, "web", "web", true)), build(api.CronJob, "cron", "", ""),
			build(api.Job, "other", "Deployment/web", web), build(api.Job, "task", c.actsFor, c.owners), pod,
		})

		if got, _ := WorkloadOf(s, pod); got.String() != c.want {
			t.Errorf("%s: the pod acts for %s, want %s", name, got, c.want)
		}
		listed := ListPods(s, "a", api.WorkloadReference{Kind: api.Deployment.Kind, Name: "web"})
		if isListed := len(listed) == 1; isListed != (c.want == "Deployment/web") {
			t.Errorf("%s: the Deployment has %d pods", name, len(listed))
		}
	}
}
