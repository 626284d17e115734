//go:build clientset

package apiserver_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
)

// TestEventForms: what is written as one form of Event is read as the other.
func TestEventForms(t *testing.T) {
	for _, protobuf := range []bool{false, true} {
		cs := clientset(t, start(t).rest(t, protobuf))
		ctx := t.Context()
		newer, older := cs.EventsV1().Events("default"), cs.CoreV1().Events("default")
		w, err := newer.Watch(ctx, metav1.ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer w.Stop()
		e := &eventsv1.Event{
			Name: "e", EventTime: metav1.NowMicro(), ReportingController: "shop.example/c", ReportingInstance: "c-1",
			Action: "Open", Reason: "Opened", Type: corev1.EventTypeNormal, Note: "the shop is open", Regarding: corev1.ObjectReference{Kind: "ConfigMap", Namespace: "default", Name: "x"},
		}
		if _, err := newer.Create(ctx, e, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		got, err := older.Get(ctx, "e", metav1.GetOptions{})
		if err != nil || got.Message != e.Note || got.InvolvedObject != e.Regarding || got.ReportingController != e.ReportingController {
			t.Fatalf("as the older form: %v %+v", err, got)
		}
		// The recorder of client-go counts in this way.
		patch := []byte(`{"series":{"count":2,"lastObservedTime":"2026-01-01T00:00:00.000000Z"}}`)
		if e, err = newer.Patch(ctx, "e", types.StrategicMergePatchType, patch, metav1.PatchOptions{}); err != nil || e.Series == nil || e.Series.Count != 2 || e.Note != "the shop is open" {
			t.Errorf("counted: %v %+v", err, e)
		}
		if l, err := newer.List(ctx, metav1.ListOptions{}); err != nil || len(l.Items) != 1 || l.Items[0].Regarding.Name != "x" {
			t.Errorf("list: %v %+v", err, l)
		}
		for _, want := range []watch.EventType{watch.Added, watch.Modified} {
			select {
			case got := <-w.ResultChan():
				if e, ok := got.Object.(*eventsv1.Event); !ok || got.Type != want || e.Note == "" {
					t.Errorf("watched %s %+v", got.Type, got.Object)
				}
			case <-time.After(time.Minute):
				t.Fatal("the watch is silent")
			}
		}
	}
}
