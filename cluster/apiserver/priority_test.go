package apiserver_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
)

func TestTenantsCannotUseSystemPriorities(t *testing.T) {
	h, admin := startRequester(t)
	const rbac = "POST /apis/rbac.authorization.k8s.io/v1/"
	const binding = `{metadata: {name: tenant}, roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %s}, subjects: [{kind: User, name: tenant}]}`
	admin.expect(rbac+"namespaces/default/rolebindings", fmt.Sprintf(binding, "cluster-admin"), 201)
	tenant := admin
	tenant.client = &http.Client{Transport: &http.Transport{TLSClientConfig: h.userTLS(t, "tenant")}}
	defer tenant.client.CloseIdleConnections()

	const (
		pod      = `priorityClassName: "%s", containers: [{name: c, image: i}]`
		template = `template: {metadata: {labels: {a: b}}, spec: {` + pod + `}}`
		workload = `selector: {matchLabels: {a: b}}, ` + template
		job      = `template: {spec: {restartPolicy: Never, ` + pod + `}}`
	)
	format := func(spec, name, class string) string {
		return fmt.Sprintf(`{metadata: {name: %s}, spec: {`+spec+`}}`, name, class)
	}
	for k, spec := range map[*api.Kind]string{
		&api.Pod: pod, &api.ReplicationController: template,
		&api.Deployment: workload, &api.ReplicaSet: workload, &api.StatefulSet: workload, &api.DaemonSet: workload,
		&api.Job: job, &api.CronJob: `schedule: "@daily", jobTemplate: {spec: {` + job + `}}`,
	} {
		path := endpoint{kind: *k}.path("default", "")
		for _, class := range []string{"system-cluster-critical", "system-node-critical"} {
			tenant.expect("POST "+path, format(spec, "new", class), 403, class+" is reserved")
		}

		admin.expect("POST "+path, format(spec, "stored", "system-node-critical"), 201)
		tenant.expect("PATCH "+path+"/stored", `metadata: {annotations: {a: b}}`, 200)
	}

	const deployments = "/apis/apps/v1/namespaces/default/deployments"
	raise := format(workload, "own", "system-node-critical")
	tenant.expect("POST "+deployments, format(workload, "own", ""), 201)
	tenant.expect("PATCH "+deployments+"/own", raise, 403, "is reserved")

	admin.expect(rbac+"clusterroles", `{metadata: {name: critical}, rules: [{apiGroups: [scheduling.k8s.io], resources: [priorityclasses], verbs: [use]}]}`, 201)
	admin.expect(rbac+"clusterrolebindings", fmt.Sprintf(binding, "critical"), 201)
	tenant.expect("PATCH "+deployments+"/own", raise, 200)
}
