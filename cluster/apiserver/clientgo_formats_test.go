//go:build clientset

package apiserver_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	applycorev1 "k8s.io/client-go/applyconfigurations/core/v1"
)

func TestClientGoApply(t *testing.T) {
	h := start(t)
	cs := clientset(t, h.rest(t, false))
	ctx := t.Context()
	cms := cs.CoreV1().ConfigMaps("default")
	want := applycorev1.ConfigMap("x", "default").WithData(map[string]string{"a": "1"})
	made, err := cms.Apply(ctx, want, metav1.ApplyOptions{FieldManager: "one"})
	if err != nil {
		t.Fatal(err)
	}
	if len(made.ManagedFields) != 1 || made.ManagedFields[0].Manager != "one" || made.ManagedFields[0].Operation != metav1.ManagedFieldsOperationApply || made.ManagedFields[0].FieldsV1.GetRawString() != `{"f:data":{"f:a":{}}}` {
		t.Errorf("managed fields: %+v", made.ManagedFields)
	}
	_, err = cms.Apply(ctx, applycorev1.ConfigMap("x", "default").WithData(map[string]string{"a": "2"}), metav1.ApplyOptions{FieldManager: "two"})
	var status apierrors.APIStatus
	if !apierrors.IsConflict(err) {
		t.Fatalf("no conflict: %v", err)
	}
	if status = err.(apierrors.APIStatus); len(status.Status().Details.Causes) != 1 || status.Status().Details.Causes[0].Type != metav1.CauseTypeFieldManagerConflict || status.Status().Details.Causes[0].Field != ".data.a" {
		t.Errorf("conflict: %+v", status.Status())
	}
	// Agreeing is no conflict; then both own it, and one lets go.
	if _, err := cms.Apply(ctx, want, metav1.ApplyOptions{FieldManager: "two"}); err != nil {
		t.Fatal(err)
	}
	left, err := cms.Apply(ctx, applycorev1.ConfigMap("x", "default"), metav1.ApplyOptions{FieldManager: "one"})
	if err != nil || left.Data["a"] != "1" {
		t.Errorf("shared field after one let go: %v %v", err, left.Data)
	}
	left, err = cms.Apply(ctx, applycorev1.ConfigMap("x", "default"), metav1.ApplyOptions{FieldManager: "two"})
	if err != nil || len(left.Data) != 0 {
		t.Errorf("field that nobody owns: %v %v", err, left.Data)
	}
	if _, err := cms.Patch(ctx, "x", types.ApplyPatchType, []byte(`{"apiVersion":"v1","kind":"ConfigMap"}`), metav1.PatchOptions{}); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "is required for apply patch") {
		t.Errorf("apply without a manager: %v", err)
	}
	for what, body := range map[string]string{
		"another kind":          `{"apiVersion":"v1","kind":"Secret"}`,
		"another name":          `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"y"}}`,
		"no kind":               `{"metadata":{"name":"x"}}`,
		"no object":             `[1]`,
		"managed fields":        `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"managedFields":[{"manager":"x"}]}}`,
		"metadata is no object": `{"apiVersion":"v1","kind":"ConfigMap","metadata":3}`,
		"not YAML":              "a: b: c",
	} {
		if _, err := cms.Patch(ctx, "x", types.ApplyPatchType, []byte(body), metav1.PatchOptions{FieldManager: "one"}); !apierrors.IsBadRequest(err) {
			t.Errorf("%s: %v", what, err)
		}
	}
	if _, err := cms.Apply(ctx, applycorev1.ConfigMap("gone", "default").WithResourceVersion("5"), metav1.ApplyOptions{FieldManager: "one"}); !apierrors.IsConflict(err) {
		t.Errorf("resourceVersion of an object that is not there: %v", err)
	}
	// Other writes are noted as well.
	up, err := cms.Create(ctx, &corev1.ConfigMap{Name: "y", Data: map[string]string{"b": "2"}}, metav1.CreateOptions{FieldManager: "three"})
	if err != nil {
		t.Fatal(err)
	}
	up.Data["c"] = "3"
	up, err = cms.Update(ctx, up, metav1.UpdateOptions{})
	slices.SortFunc(up.ManagedFields, func(a, b metav1.ManagedFieldsEntry) int { return strings.Compare(a.Manager, b.Manager) })
	if err != nil || len(up.ManagedFields) != 2 || up.ManagedFields[0].Manager != "apiserver.test" || up.ManagedFields[1].Manager != "three" || up.ManagedFields[0].FieldsV1.GetRawString() != `{"f:data":{"f:c":{}}}` {
		t.Errorf("after an update: %v %+v", err, up.ManagedFields)
	}
}

func TestReviewHasNoTable(t *testing.T) {
	t.Parallel()
	reviews := clientset(t, start(t).rest(t, false)).AuthorizationV1().RESTClient()
	const table = "application/json;as=Table;v=v1;g=meta.k8s.io"
	for accept, refused := range map[string]bool{table: true, table + ",application/json": false} {
		var code int
		reviews.Post().Resource("selfsubjectaccessreviews").SetHeader("Accept", accept).
			Body([]byte(`{"spec":{"nonResourceAttributes":{"path":"/","verb":"get"}}}`)).Do(t.Context()).StatusCode(&code)
		if refused != (code == http.StatusNotAcceptable) {
			t.Errorf("Accept %s: %d", accept, code)
		}
	}
}

func TestOpenAPIAsProtobuf(t *testing.T) {
	t.Parallel()
	doc, err := clientset(t, start(t).rest(t, false)).Discovery().OpenAPISchema()
	if err != nil || len(doc.GetDefinitions().GetAdditionalProperties()) < 100 {
		t.Errorf("as protobuf: %v", err)
	}
}
