package dependency

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// startServing creates a ready pod of Deployment d/web.
func (c *cluster) startServing(name string) object.Key {
	c.t.Helper()
	k := c.pod("d", name, "web", c.get(api.ReplicaSet.Key("d", "web-1")).Meta().UID).Key()
	c.until("the start of "+name, func() bool { return c.isGranted(k) })

	c.setStatus(k, func(p *corev1.Pod) {
		p.Status.Phase = corev1.PodRunning
		p.Status.Conditions = append(p.Status.Conditions, corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
	})
	return k
}

// bindInstance gives d/web a variable from a new instance, which has no ready pod.
func (c *cluster) bindInstance() {
	c.t.Helper()
	c.make(fmt.Sprintf(writDocument, "Dependency", "namespace: d, name: db", "consumer: {kind: Deployment, name: web}, target: {class: db}, env: {HOST: host}"))
	c.awaitInstance("db", "db")
}

// awaitBoundConditions returns the conditions of Dependency d/db once it is bound.
func (c *cluster) awaitBoundConditions() []metav1.Condition {
	c.t.Helper()
	var conditions []metav1.Condition
	c.until("the status of the bound Dependency", func() bool {
		conditions = decode[api.Dependency](c.t, c.get(api.DependencyKind.Key("d", "db"))).Status.Conditions
		return len(conditions) > 0 && conditions[0].Reason != access.ReasonNotBound
	})
	return conditions
}

func TestNewPodsWaitForInstanceWhileOldPodsServe(t *testing.T) {
	c := newClassCluster(t)
	old := c.startServing("old")
	c.bindInstance()

	next := c.pod("d", "new", "web", c.get(api.ReplicaSet.Key("d", "web-1")).Meta().UID).Key()
	c.until("a decision about the new pod", func() bool { return readDigest(decode[corev1.Pod](t, c.get(next))) != "" })
	if c.isGranted(next) {
		t.Fatal("the new pod may start although its instance is not ready")
	}

	c.remove(old)
	c.until("the start of the only pod", func() bool { return c.isGranted(next) })
}

func TestPodsOfEarlierSelectorAreNotRestarted(t *testing.T) {
	c := newClassCluster(t)
	c.startServing("old")

	deployment := c.get(api.Deployment.Key("d", "web"))
	next := parseDocument(t, `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: d}, `+
		`spec: {selector: {matchLabels: {app: front}}, template: {metadata: {labels: {app: front}}, spec: {containers: [{name: c, image: i}]}}}}`)
	operations := []api.Operation{{Action: api.ActionDelete, Object: deployment, Propagation: "Orphan"}, {Action: api.ActionCreate, Object: next}}
	if _, err := c.Transact(t.Context(), api.Transaction{Operations: operations}); err != nil {
		t.Fatal(err)
	}

	c.bindInstance()
	conditions := c.awaitBoundConditions()
	if found := meta.FindStatusCondition(conditions, api.ConditionRestarting); found != nil {
		t.Errorf("the Dependency waits for a restart that no controller can make: %s", found.Message)
	}
}

func TestTaskDoesNotRestartItsWorkload(t *testing.T) {
	c := newClassCluster(t)
	const template = `{apiVersion: %s, kind: %s, metadata: {name: task, namespace: d, %s, ownerReferences: [{%s, uid: %s}]}, spec: %s}`
	const podSpec = `{restartPolicy: Never, nodeName: node, containers: [{name: c, image: i}]}`

	web := c.get(api.Deployment.Key("d", "web")).Meta().UID
	c.make(fmt.Sprintf(template, "batch/v1", "Job", "annotations: {writ.dev/acts-for: Deployment/web}", "apiVersion: apps/v1, kind: Deployment, name: web", web, "{template: {spec: "+podSpec+"}}"))
	job := c.get(api.Job.Key("d", "task")).Meta().UID
	c.make(fmt.Sprintf(template, "v1", "Pod", "labels: {app: web}", "apiVersion: batch/v1, kind: Job, name: task, controller: true", job, podSpec))
	c.until("the start of the task", func() bool { return c.isGranted(api.Pod.Key("d", "task")) })

	c.bindInstance()
	conditions := c.awaitBoundConditions()
	if found := meta.FindStatusCondition(conditions, api.ConditionRestarting); found != nil {
		t.Errorf("the Dependency waits for a pod that no restart replaces: %s", found.Message)
	}
}
