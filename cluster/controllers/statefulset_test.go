package controllers_test

import (
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/controllers/internal/statefulset"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
)

func TestStatefulSet(t *testing.T) {
	const claims = `volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]`
	create := func(spec string) Step {
		return Create("StatefulSet/db", Workload, `spec: {replicas: 2, serviceName: db}`, "spec: {"+spec+"}")
	}
	ready, update, scaleDown := SetReady("Pod"), Patch("StatefulSet", NewImage), Patch("StatefulSet", `spec: {replicas: 1}`)
	start := func(spec string) Step { return Steps(create(spec), ready, ready) }
	unready := func(ref string) Step {
		return Patch(ref, `status: {conditions: [{type: Ready, status: "False", lastTransitionTime: "2000-01-01T00:00:00Z"}], containerStatuses: [{name: main, state: {running: {}}}]}`)
	}
	wantPods := func(pods ...string) Step { return Want("Pod", "{.metadata.name}:{.spec.containers[0].image}", pods...) }
	wantClaims := func(claims ...string) Step {
		return Want("PersistentVolumeClaim", "{.metadata.name}:{.metadata.ownerReferences[*].name}", claims...)
	}
	Cases{
		"ordered start":       {create(""), wantPods("db-0:v1"), ready, Want("Pod", "{.spec.hostname}.{.spec.subdomain}", "db-0.db", "db-1.db")},
		"parallel start":      {create(`podManagementPolicy: Parallel, ordinals: {start: 5}`), wantPods("db-5:v1", "db-6:v1")},
		"minReadySeconds":     {start(`minReadySeconds: 30`), wantPods("db-0:v1"), Advance(30 * time.Second), wantPods("db-0:v1", "db-1:v1")},
		"rolling update":      {start(""), update, wantPods("db-0:v1", "db-1:v2"), ready, wantPods("db-0:v2", "db-1:v2")},
		"rollback":            {start(""), update, Patch("StatefulSet", Workload), wantPods("db-0:v1", "db-1:v1")},
		"partition":           {start(`updateStrategy: {rollingUpdate: {partition: 1}}`), update, ready, Delete("Pod/db-0"), wantPods("db-0:v1", "db-1:v2")},
		"OnDelete":            {start(`updateStrategy: {type: OnDelete}`), update, Delete("Pod/db-0"), wantPods("db-0:v2", "db-1:v1")},
		"failed pod":          {create(""), Patch("Pod", `status: {phase: Failed}`), Advance(10 * time.Second), Want("Pod", "{.status.phase}", "Pending")},
		"claims are retained": {start(claims), scaleDown, wantPods("db-0:v1"), wantClaims("data-db-0:", "data-db-1:")},
		"retention policy sets owners": {
			start(claims + `, persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Delete}`),
			scaleDown, wantClaims("data-db-0:db", "data-db-1:db-1"),
		},
		"pod with other labels is in the way": {
			Create("Pod/db-0", Pod, `metadata: {labels: {app: other}}`), create(""), Want("Pod", "{.metadata.ownerReferences}", ""),
			Delete("Pod"), Advance(5 * time.Second), Want("Pod", "{.metadata.ownerReferences[*].name}", "db"),
		},
		"adopts only its own names": {
			Create("Pod/db-0", Pod), Create("Pod/db-x", Pod), ready, create(`replicas: 1, updateStrategy: {type: OnDelete}`),
			Want("Pod", "{.metadata.name}:{.metadata.ownerReferences[*].name}", "db-0:db", "db-x:"),
		},
		"scale-down halts at unready pods": {
			start(""), unready("Pod"), Patch("StatefulSet", `spec: {replicas: 0}`), wantPods("db-0:v1", "db-1:v1"), ready, wantPods(),
		},
		"update waits a minute for a running pod": {
			start(""), unready("Pod/db-0"), update, wantPods("db-0:v1", "db-1:v1"), Advance(time.Minute), wantPods("db-0:v2", "db-1:v1"),
		},
	}.Run(t, statefulset.New)
}
