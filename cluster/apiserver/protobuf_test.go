package apiserver_test

import (
	"bytes"
	"net/http"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
)

// TestProtobufBodies creates every served Kubernetes kind from a protobuf body.
func TestProtobufBodies(t *testing.T) {
	t.Parallel()
	h := start(t)
	client, bodies := httpClient(t, h), sampleBodies()
	create := func(k api.Kind, typed runtime.Object, document string) {
		if err := yaml.Unmarshal([]byte(document), typed); err != nil {
			t.Fatal(err)
		}
		var body bytes.Buffer
		if err := protobuf.NewSerializer(nil, nil).Encode(typed, &body); err != nil {
			t.Fatalf("%s: %v", k.Kind, err)
		}
		namespace := ""
		if k.Namespaced {
			namespace = "default"
		}
		url := h.url + endpoint{kind: k}.path(namespace, "") + "?dryRun=All&fieldValidation=Strict"
		if code, answer := raw(t, client, "POST", url, runtime.ContentTypeProtobuf, body.Bytes()); code != http.StatusCreated {
			t.Errorf("%s %s: %d %s", k.APIVersion(), k.Kind, code, answer)
		}
	}
	for _, k := range api.Kinds {
		if k.Group != api.Group {
			create(k, k.New(), manifest(k, bodies))
		}
	}
	create(admission.AutoscalerV1, admission.AutoscalerV1.New(), manifest(admission.AutoscalerV1, bodies))
	create(admission.EventsV1, admission.EventsV1.New(), newEvent)
	create(api.Definition, new(apiextensionsv1.CustomResourceDefinition), widgets)
}

const newEvent = `{apiVersion: events.k8s.io/v1, kind: Event, metadata: {name: a}, eventTime: "2026-01-01T00:00:00.000000Z",
type: Normal, action: A, reason: B, reportingController: a.example/c, reportingInstance: c, regarding: {namespace: default, name: web}}`
