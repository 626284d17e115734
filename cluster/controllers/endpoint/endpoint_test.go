package endpoint_test

import (
	"fmt"
	"testing"

	"github.com/writ-dev/writ/cluster/controllers/endpoint"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
)

func TestReconcile(t *testing.T) {
	pod := func(name, port string) Step {
		return Create("Pod/"+name, Pod, `spec: {nodeName: a, containers: [{name: main, image: v1, ports: [{name: http, containerPort: `+port+`}]}]}`)
	}
	create := func(spec string) Step {
		return Steps(Create("Node/a"), Create("Service/web", `spec: {selector: {app: web}, ports: [{port: 80}]}`, "spec: {"+spec+"}"), pod("a", "8080"))
	}
	want := func(slices ...string) Step {
		return Want("EndpointSlice", "{.endpoints[*].targetRef.name}:{.ports[*].port}", slices...)
	}
	wantConditions := func(ready, serving, terminating bool) Step {
		return Want("EndpointSlice", "{..ready} {..serving} {..terminating}", fmt.Sprint(ready, serving, terminating))
	}
	Cases{
		"pod without an IP":        {create(""), Create("Pod/b", Pod), want("a:80")},
		"finished pod":             {create(""), Patch("Pod", `status: {phase: Failed}`), want(":80")},
		"relabeled pod":            {create(""), Patch("Pod", `metadata: {labels: {app: other}}`), want(":80")},
		"named ports":              {create(`ports: [{port: 80, targetPort: http}]`), pod("b", "9090"), want("a:8080", "b:9090")},
		"deleted slice":            {create(""), Delete("EndpointSlice"), want("a:80")},
		"ExternalName":             {create(`type: ExternalName, externalName: example.com`), want()},
		"publishNotReadyAddresses": {create(`publishNotReadyAddresses: true`), wantConditions(true, false, false)},
		"conditions": {
			create(""), wantConditions(false, false, false), SetReady("Pod"), wantConditions(true, true, false),
			Delete("Pod"), wantConditions(false, true, true),
		},
		"removing the selector keeps only foreign slices": {
			create(""), Create("EndpointSlice/manual", `addressType: IPv4, metadata: {labels: {kubernetes.io/service-name: web}}`),
			Patch("Service/web", `spec: {selector: null}`), WantNames("EndpointSlice", "manual"),
		},
	}.Run(t, endpoint.New)
}
