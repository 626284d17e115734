package controllers_test

import (
	"context"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/controllers/internal/endpoint"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
	"github.com/writ-dev/writ/cluster/registry"
)

func TestEndpoint(t *testing.T) {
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

func TestEndpoints(t *testing.T) {
	const addresses = "{..addresses[*].targetRef.name}/{..notReadyAddresses[*].targetRef.name}:{..port}"
	pod := func(ref string) Step { return Create("Pod/"+ref, Pod, `spec: {nodeName: a}`) }
	create := func(spec string) Step {
		return Steps(Create("Node/a"), Create("Service/web", `spec: {ports: [{port: 80}]}`, "spec: {"+spec+"}"), pod("a"))
	}
	selecting := create(`selector: {app: web}`)
	// point writes Endpoints with the address of a pod, and its name and UID if named.
	point := func(namespace, name string, named bool) Step {
		return func(ctx context.Context, c *registry.Client) error {
			p, err := controller.Get[corev1.Pod](ctx, c, api.Pod.Key(namespace, name))
			if err != nil {
				return err
			}
			address := "ip: " + p.Status.PodIP
			if named {
				address += fmt.Sprintf(", targetRef: {kind: Pod, namespace: %s, name: %s, uid: %s}", namespace, name, p.UID)
			}
			return Create("Endpoints/web", "subsets: [{ports: [{port: 80}], addresses: [{"+address+"}]}]")(ctx, c)
		}
	}
	wantMirrored := func(slices ...string) Step { return Want("EndpointSlice", "{..targetRef.name}:{..ready}", slices...) }
	Cases{
		"follow the pods": {
			selecting, Want("Endpoints", addresses, "/a:80"), SetReady("Pod"), Want("Endpoints", addresses, "a/:80"),
			Delete("Endpoints"), Want("Endpoints", addresses, "a/:80"), Delete("Pod"), Want("Endpoints", addresses, "/:"),
		},
		"end with the selector":       {selecting, Patch("Service/web", `spec: {selector: null}`), WantNames("Endpoints"), wantMirrored()},
		"mirrored while the pod runs": {create(""), point("default", "a", true), wantMirrored("a:true"), Patch("Pod", `status: {phase: Failed}`), wantMirrored("a:false")},
		"mirror ends with Endpoints":  {create(""), point("default", "a", true), Delete("Endpoints"), wantMirrored()},
		"a bare address is not ready": {create(""), point("default", "a", false), wantMirrored(":false")},
		"another namespace's pod is not ready": {
			create(""), Create("Namespace/other"), pod("other/b"), point("other", "b", true), wantMirrored("b:false"),
		},
		"an Offer admits only its workload": {
			create(""), point("default", "a", true), Create("Offer/web", `spec: {backend: {workload: {kind: Deployment, name: web}}}`), wantMirrored("a:false"),
		},
		"slices of earlier releases are kept": {
			selecting, Patch("EndpointSlice", `metadata: {labels: {endpointslice.kubernetes.io/managed-by: endpointslice-controller.writ.dev}}`),
			Want("EndpointSlice", `{.metadata.labels.endpointslice\.kubernetes\.io/managed-by}`, "endpointslice-controller.k8s.io"),
		},
	}.Run(t, endpoint.New, endpoint.NewEndpoints)
}
