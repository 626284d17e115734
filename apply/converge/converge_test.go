package converge

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/object"
)

func parse(t testing.TB, text string) object.Object {
	t.Helper()
	o, err := object.Parse([]byte(text))
	if err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return o
}

func deploymentWith(spec, status string) string {
	return `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"web","namespace":"default","uid":"d","generation":2},"spec":{` + spec + `},"status":{` + status + `}}`
}

func replicaSetWith(uid, revision string) string {
	return `{"apiVersion":"apps/v1","kind":"ReplicaSet","metadata":{"name":"` + uid + `","namespace":"default","uid":"` + uid + `","annotations":{"deployment.kubernetes.io/revision":"` + revision + `"},
		"ownerReferences":[{"apiVersion":"apps/v1","kind":"Deployment","name":"web","uid":"d","controller":true}]}}`
}

func podWith(owner, status string) string {
	return `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p-` + owner + `","namespace":"default",
		"ownerReferences":[{"apiVersion":"apps/v1","kind":"ReplicaSet","name":"r","uid":"` + owner + `","controller":true}]},"spec":{"nodeName":"n1"},"status":{` + status + `}}`
}

func jobWith(status string) string {
	return `{"apiVersion":"batch/v1","kind":"Job","metadata":{"name":"j","namespace":"default","uid":"j"},"spec":{},"status":{` + status + `}}`
}

func daemonSetWith(status string) string {
	return `{"apiVersion":"apps/v1","kind":"DaemonSet","metadata":{"name":"d","uid":"d","generation":2},"spec":{},"status":{` + status + `}}`
}

func statefulSetWith(spec, status string) string {
	return `{"apiVersion":"apps/v1","kind":"StatefulSet","metadata":{"name":"s","uid":"s","generation":2},"spec":{"replicas":3` + spec + `},"status":{` + status + `}}`
}

func claimWith(phase string) string {
	return `{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":"c","uid":"c"},"spec":{"storageClassName":"s"},"status":{"phase":"` + phase + `"}}`
}

func growingClaimWith(status string) string {
	return `{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":"c"},"spec":{"resources":{"requests":{"storage":"2Gi"}}},
		"status":{"phase":"Bound","capacity":{"storage":"1Gi"},` + status + `}}`
}

func customWith(status string) string {
	return `{"apiVersion":"x.dev/v1","kind":"DB","metadata":{"name":"d","generation":2},"status":{` + status + `}}`
}

const (
	delayedClass = `{"apiVersion":"storage.k8s.io/v1","kind":"StorageClass","metadata":{"name":"s"},"volumeBindingMode":"WaitForFirstConsumer"}`
	consumer     = `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p"},"spec":{"volumes":[{"persistentVolumeClaim":{"claimName":"c"}}]}}`
)

const jobDependency = `{"apiVersion":"writ.dev/v1alpha1","kind":"Dependency","metadata":{"name":"d","namespace":"default"},"spec":{"consumer":{"kind":"Job","name":"j"}},
	"status":{"phase":"Pending","conditions":[{"type":"Ready","status":"False","reason":"NoReadyEndpoints","message":"0/0 endpoints"}]}}`

const crash = `"phase":"Running","containerStatuses":[{"name":"c","restartCount":4,"state":{"waiting":{"reason":"CrashLoopBackOff"}},"lastState":{"terminated":{"exitCode":137,"reason":"OOMKilled"}}}]`

func TestOf(t *testing.T) {
	for _, c := range []struct {
		name    string
		object  string
		view    []string
		state   State
		message string
	}{
		{"deployment not taken up", deploymentWith(`"replicas":2`, `"observedGeneration":1,"replicas":2,"updatedReplicas":2,"availableReplicas":2`), nil, Moving, "generation 2"},
		{"dependency of a running Job", jobDependency, []string{jobWith(`"active":1`)}, Moving, "0/0"},
		{"dependency of a completed Job", jobDependency, []string{jobWith(`"conditions":[{"type":"Complete","status":"True"}]`)}, Done, "its Job has completed"},
		{"daemon set with an adopted pod", daemonSetWith(`"observedGeneration":2`), []string{strings.Replace(podWith("d", ""), `"namespace"`, `"labels":{"writ.dev/adopted":"true"},"namespace"`, 1)}, Done, "adopted pod p-d"},
		{"claim that has yet to grow", growingClaimWith(`"conditions":[]`), nil, Done, "not verified: its volume has 1Gi of 2Gi"},
		{"claim that fails to grow", growingClaimWith(`"conditions":[{"type":"ControllerResizeError","status":"True","message":"disk full"}]`), nil, Stuck, "disk full"},
		{"deployment rolling", deploymentWith(`"replicas":2`, `"observedGeneration":2,"replicas":3,"updatedReplicas":1,"availableReplicas":2`), nil, Moving, "1 of 2 pods of the new version exist"},
		{"deployment with old pods", deploymentWith(`"replicas":2`, `"observedGeneration":2,"replicas":3,"updatedReplicas":2,"availableReplicas":3`), nil, Moving, "1 pods of the old version"},
		{"deployment scaled down", deploymentWith(`"replicas":2`, `"observedGeneration":2,"replicas":3,"updatedReplicas":3,"availableReplicas":3`), nil, Done, "2 of 2 pods ready"},
		{"deployment not ready", deploymentWith(`"replicas":2`, `"observedGeneration":2,"replicas":2,"updatedReplicas":2,"availableReplicas":1`), nil, Moving, "1 of 2 pods ready"},
		{"deployment done", deploymentWith(`"replicas":2`, `"observedGeneration":2,"replicas":2,"updatedReplicas":2,"availableReplicas":2`), nil, Done, "2 of 2"},
		{"deployment of none", deploymentWith(`"replicas":0`, `"observedGeneration":2`), nil, Done, "0 of 0"},
		{"deployment without a number", deploymentWith(``, `"observedGeneration":2`), nil, Moving, "0 of 1"},
		{"deployment paused", deploymentWith(`"paused":true`, `"observedGeneration":2`), nil, Stuck, "paused"},
		{"deployment past its deadline", deploymentWith(``, `"observedGeneration":2,"conditions":[{"type":"Progressing","status":"False","reason":"ProgressDeadlineExceeded","message":"too slow"}]`), nil, Stuck, "too slow"},
		{"deployment that cannot make pods", deploymentWith(``, `"observedGeneration":2,"conditions":[{"type":"ReplicaFailure","status":"True","reason":"FailedCreate","message":"forbidden"}]`), nil, Stuck, "forbidden"},
		{"deployment with a crashing pod", deploymentWith(``, `"observedGeneration":2,"replicas":1,"updatedReplicas":1`), []string{replicaSetWith("r1", "1"), podWith("r1", crash)}, Stuck, "pod p-r1: container c: has exited 5 times, last out of memory (OOMKilled)"},
		{"deployment with an old crashing pod", deploymentWith(``, `"observedGeneration":2,"replicas":1,"updatedReplicas":1`), []string{replicaSetWith("r9", "9"), podWith("r9", crash), replicaSetWith("r10", "10")}, Moving, "0 of 1"},
		{"deployment going", `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"web","deletionTimestamp":"2026-01-01T00:00:00Z"}}`, nil, Moving, "deleted"},
		{"pod unschedulable", podWith("r", `"phase":"Pending","conditions":[{"type":"PodScheduled","status":"False","reason":"Unschedulable","message":"0/1 nodes: cpu"}]`), nil, Stuck, "cannot be scheduled: 0/1 nodes: cpu"},
		{"pod without image", podWith("r", `"phase":"Pending","containerStatuses":[{"name":"c","state":{"waiting":{"reason":"ErrImageNeverPull","message":"no image x"}}}]`), nil, Stuck, "container c: no image x"},
		{"pod starting", podWith("r", `"phase":"Pending","containerStatuses":[{"name":"c","state":{"waiting":{"reason":"ContainerCreating"}}}]`), nil, Moving, "ContainerCreating"},
		{"pod not ready", podWith("r", `"phase":"Running","containerStatuses":[{"name":"c","ready":false,"state":{"running":{}}}],"conditions":[{"type":"Ready","status":"False"}]`), nil, Moving, "running but not ready"},
		{"pod waiting for its grants", podWith("r", `"phase":"Pending","conditions":[{"type":"writ.dev/Granted","status":"False","message":"waits for default/store"}]`), nil, Moving, "waits for default/store"},
		{"pod ready", podWith("r", `"phase":"Running","conditions":[{"type":"Ready","status":"True"}]`), nil, Done, "ready"},
		{"pod succeeded", podWith("r", `"phase":"Succeeded"`), nil, Done, "terminated"},
		{"pod failed", podWith("r", `"phase":"Failed","containerStatuses":[{"name":"c","state":{"terminated":{"exitCode":3}}}]`), nil, Failed, "exit code 3"},
		{"replica set done", `{"apiVersion":"apps/v1","kind":"ReplicaSet","metadata":{"name":"r","uid":"r","generation":1},"spec":{"replicas":1},"status":{"observedGeneration":1,"replicas":1,"availableReplicas":1}}`, nil, Done, "1 of 1"},
		{"replica set with a crashing pod", `{"apiVersion":"apps/v1","kind":"ReplicaSet","metadata":{"name":"r","uid":"r","generation":1},"spec":{"replicas":1},"status":{"observedGeneration":1,"replicas":1}}`, []string{podWith("r", crash)}, Stuck, "5 times"},
		{"replica set that pulls", `{"apiVersion":"apps/v1","kind":"ReplicaSet","metadata":{"name":"r","uid":"r"}}`, []string{podWith("r", `"phase":"Pending","containerStatuses":[{"name":"c","state":{"waiting":{"reason":"ContainerCreating","message":"pulling redis"}}}]`)}, Moving, "ready; pulling redis"},
		{"pod rate limited", podWith("r", `"phase":"Pending","containerStatuses":[{"name":"c","state":{"waiting":{"reason":"ImagePullBackOff","message":"429"}}}]`), nil, Stuck, "429"},
		{"job running", jobWith(`"active":1`), nil, Moving, "0 of 1"},
		{"job that repeats an interrupted pod", jobWith(`"active":1`), []string{podWith("j", `"phase":"Failed","conditions":[{"type":"DisruptionTarget","status":"True"}]`)}, Moving, "0 of 1"},
		{"job complete", jobWith(`"succeeded":1,"conditions":[{"type":"Complete","status":"True"}]`), nil, Done, "1 of 1"},
		{"job failed", jobWith(`"conditions":[{"type":"Failed","status":"True","reason":"BackoffLimitExceeded","message":"limit reached"}]`), nil, Failed, "limit reached"},
		{"job failing", jobWith(`"conditions":[{"type":"FailureTarget","status":"True","reason":"FailedIndexes","message":"has failed indexes"}],"failedIndexes":"1,3"`), nil, Failed, "has failed indexes (failed indexes: 1,3)"},
		{"job that met its success policy", jobWith(`"conditions":[{"type":"SuccessCriteriaMet","status":"True"}]`), []string{podWith("j", `"phase":"Failed"`)}, Moving, "remaining pods"},
		{"job complete by its success policy", jobWith(`"conditions":[{"type":"Complete","status":"True","reason":"SuccessPolicy"}]`), []string{podWith("j", `"phase":"Failed"`)}, Done, "successPolicy"},
		{"job failed while suspended", jobWith(`"conditions":[{"type":"Suspended","status":"True"},{"type":"Failed","status":"True","reason":"PodFailurePolicy","message":"exit code 3"}]`), nil, Failed, "exit code 3"},
		{"job suspended", jobWith(`"conditions":[{"type":"Suspended","status":"True"}]`), nil, Done, "suspended"},
		{"cron job", `{"apiVersion":"batch/v1","kind":"CronJob","metadata":{"name":"c"},"spec":{"schedule":"@daily","timeZone":"Asia/Tokyo"}}`, nil, Done, "runs at @daily, Asia/Tokyo"},
		{"daemon set not taken up", daemonSetWith(`"observedGeneration":1`), nil, Moving, "generation 2"},
		{"daemon set rolling", daemonSetWith(`"observedGeneration":2,"desiredNumberScheduled":3,"updatedNumberScheduled":1,"numberAvailable":2`), nil, Moving, "1 of 3 pods of the new version exist"},
		{"daemon set done", daemonSetWith(`"observedGeneration":2,"desiredNumberScheduled":3,"updatedNumberScheduled":3,"numberAvailable":3`), nil, Done, "3 of 3"},
		{"stateful set rolling", statefulSetWith(``, `"observedGeneration":2,"replicas":3,"updatedReplicas":1,"availableReplicas":3`), nil, Moving, "1 of 3 pods of the new version exist"},
		{"stateful set up to its partition", statefulSetWith(`,"updateStrategy":{"rollingUpdate":{"partition":2}}`, `"observedGeneration":2,"replicas":3,"updatedReplicas":1,"availableReplicas":3`), nil, Done, "3 of 3"},
		{"stateful set that shrinks", statefulSetWith(``, `"observedGeneration":2,"replicas":5,"updatedReplicas":5,"availableReplicas":5`), nil, Moving, "2 surplus pods"},
		{"replication controller", `{"apiVersion":"v1","kind":"ReplicationController","metadata":{"name":"r","uid":"r","generation":1},"spec":{"replicas":1},"status":{"observedGeneration":1,"replicas":1}}`, []string{podWith("r", crash)}, Stuck, "5 times"},
		{"service without address", `{"apiVersion":"v1","kind":"Service","metadata":{"name":"s"},"spec":{}}`, nil, Moving, "address"},
		{"service", `{"apiVersion":"v1","kind":"Service","metadata":{"name":"s"},"spec":{"clusterIP":"None"}}`, nil, Done, ""},
		{"dependency new", `{"apiVersion":"writ.dev/v1alpha1","kind":"Dependency","metadata":{"name":"d"}}`, nil, Moving, "waiting"},
		{"dependency pending", `{"apiVersion":"writ.dev/v1alpha1","kind":"Dependency","metadata":{"name":"d"},"status":{"phase":"Pending","conditions":[{"type":"Ready","status":"False","reason":"NoService","message":"Service x does not exist"}]}}`, nil, Moving, "Service x does not exist"},
		{"dependency ready", `{"apiVersion":"writ.dev/v1alpha1","kind":"Dependency","metadata":{"name":"d"},"status":{"phase":"Ready"}}`, nil, Done, ""},
		{"claim pending", claimWith("Pending"), nil, Moving, "storage class s"},
		{"claim bound", claimWith("Bound"), nil, Done, "bound"},
		{"claim lost", claimWith("Lost"), []string{delayedClass}, Stuck, "lost"},
		{"claim unused", claimWith("Pending"), []string{delayedClass}, Done, "when a pod uses it"},
		{"claim used", claimWith("Pending"), []string{delayedClass, consumer}, Moving, "storage class s"},
		{"custom outdated", customWith(`"observedGeneration":1,"conditions":[{"type":"Ready","status":"True"}]`), nil, Moving, "generation is 2"},
		{"custom ready", customWith(`"observedGeneration":2,"conditions":[{"type":"Ready","status":"True"}]`), nil, Done, "ready"},
		{"custom with a hash", customWith(`"observedGeneration":"f3","conditions":[{"type":"Ready","status":"False"}]`), nil, Moving, "not ready"},
		{"custom stalled", customWith(`"conditions":[{"type":"Stalled","status":"True","message":"quota"}]`), nil, Stuck, "quota"},
		{"custom with other conditions", customWith(`"conditions":"fine"`), nil, Done, "not verified"},
		{"custom without a status", customWith(``), nil, Done, "not verified"},
		{"custom with an old condition", customWith(`"conditions":[{"type":"Ready","status":"True","observedGeneration":1}]`), nil, Moving, "generation 2"},
		{"custom without a generation", customWith(`"conditions":[{"type":"Ready","status":"True"}]`), nil, Done, "not verified"},
		{"custom in a failed phase", customWith(`"observedGeneration":2,"phase":"Failed"`), nil, Stuck, "its phase is Failed"},
		{"custom degraded", customWith(`"conditions":[{"type":"Degraded","status":"True"}]`), nil, Stuck, "Degraded is True"},
		{"custom unavailable", customWith(`"observedGeneration":2,"conditions":[{"type":"Available","status":"False"}]`), nil, Moving, "Available is False"},
		{"CRD new", `{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition","metadata":{"name":"c"}}`, nil, Moving, "in progress"},
		{"config map", `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"c"}}`, nil, Done, ""},
		{"unreadable", `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"c"},"spec":7}`, nil, Stuck, "decode"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var v View
			for _, text := range c.view {
				v.Objects = append(v.Objects, parse(t, text))
			}
			got := Of(parse(t, c.object), v)
			if got.State != c.state || !strings.Contains(got.Message, c.message) {
				t.Errorf("got %+v, want %s with %q", got, c.state, c.message)
			}
		})
	}
}
