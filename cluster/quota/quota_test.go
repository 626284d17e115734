package quota_test

import (
	"testing"

	. "github.com/writ-dev/writ/cluster/internal/clustertest"
)

func createPod(name, resources string, bodies ...string) Step {
	return Create("Pod/"+name, append(bodies, `spec: {containers: [{name: main, image: v1, resources: {`+resources+`}}]}`)...)
}

func createClaim(name, size string) Step {
	return Create("PersistentVolumeClaim/"+name, `spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: `+size+`}}}`)
}

func TestResourceQuota(t *testing.T) {
	const cpu, exceeded = `requests: {cpu: 1}`, "exceeded quota: q"
	limit := func(spec string) Step { return Create("ResourceQuota/q", "spec: {"+spec+"}") }
	wantUsed := func(used string) Step { return Want("ResourceQuota", "{.status.used.*}", used) }
	a, b := createPod("a", cpu), createPod("b", cpu)
	Cases{
		"exceeded":          {limit(`hard: {cpu: 1500m}`), a, WantError(b, "requested: cpu=1, used: cpu=1, limited: cpu=1500m"), wantUsed("1")},
		"existing objects":  {a, b, limit(`hard: {pods: 1}`), wantUsed("2"), SetReady("Pod")},
		"deletion frees":    {limit(`hard: {pods: 1}`), a, Delete("Pod"), wantUsed("0"), b},
		"completion frees":  {limit(`hard: {cpu: 1}`), a, Patch("Pod", `status: {phase: Succeeded}`), wantUsed("0"), b},
		"missing request":   {limit(`hard: {requests.cpu: 1}`), WantError(createPod("a", ""), "must specify requests.cpu for: main")},
		"missing limit":     {limit(`hard: {limits.cpu: 1}`), WantError(a, "must specify limits.cpu for: main")},
		"object count":      {limit(`hard: {count/deployments.apps: 0}`), WantError(Create("Deployment/a", Workload), exceeded)},
		"node ports":        {limit(`hard: {services.nodeports: 0}`), WantError(Create("Service/a", `spec: {type: NodePort, ports: [{port: 80}]}`), exceeded)},
		"storage class":     {createClaim("a", "2Gi"), limit(`hard: {standard.storageclass.storage.k8s.io/requests.storage: 3Gi}`), WantError(createClaim("b", "2Gi"), exceeded)},
		"BestEffort scope":  {limit(`hard: {pods: 0}, scopes: [BestEffort]`), a, WantError(createPod("b", ""), exceeded)},
		"Terminating scope": {limit(`hard: {cpu: 0}, scopes: [Terminating]`), createPod("a", ""), WantError(createPod("b", cpu, `spec: {activeDeadlineSeconds: 5}`), exceeded)},
		"other namespace":   {limit(`hard: {pods: 0}`), Create("Namespace/other"), createPod("other/a", cpu), wantUsed("0")},
		"sidecar and init container": {
			limit(`hard: {cpu: 9}`),
			createPod("a", cpu, `spec: {initContainers: [
				{name: proxy, image: v1, restartPolicy: Always, resources: {requests: {cpu: 2}}},
				{name: setup, image: v1, resources: {requests: {cpu: 4}}}]}`),
			wantUsed("6"),
		},
	}.Run(t)
}

func TestLimitRange(t *testing.T) {
	limit := func(item string) Step { return Create("LimitRange/l", "spec: {limits: [{"+item+"}]}") }
	defaults := limit(`type: Container, default: {cpu: 2}, defaultRequest: {cpu: 1}`)
	pod := createPod("a", `requests: {cpu: 2}, limits: {cpu: 6}`)
	wantCPU := func(want string) Step { return Want("Pod", "{..requests.cpu} {..limits.cpu}", want) }
	Cases{
		"defaults":         {defaults, createPod("a", ""), wantCPU("1 2")},
		"explicit values":  {defaults, pod, wantCPU("2 6")},
		"inclusive bounds": {limit(`type: Container, min: {cpu: 2}, max: {cpu: 6}`), pod, wantCPU("2 6")},
		"minimum":          {limit(`type: Container, min: {cpu: 3}`), WantError(pod, "minimum cpu usage per Container is 3, but request is 2")},
		"maximum":          {limit(`type: Pod, max: {cpu: 5}`), WantError(pod, "maximum cpu usage per Pod is 5, but limit is 6"), WantError(createPod("a", ""), "No limit")},
		"ratio":            {limit(`type: Container, maxLimitRequestRatio: {cpu: 2}`), WantError(pod, "provided ratio is 3")},
		"claim":            {limit(`type: PersistentVolumeClaim, max: {storage: 1Gi}`), createClaim("a", "1Gi"), WantError(createClaim("b", "2Gi"), "maximum storage")},
	}.Run(t)
}
