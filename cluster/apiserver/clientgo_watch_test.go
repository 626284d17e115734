//go:build clientset

package apiserver_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
)

// TestCreatedJustAfterList: what is created between a list and the watch from it
// is seen (kubernetes#49992).
func TestCreatedJustAfterList(t *testing.T) {
	maps := clientset(t, start(t).rest(t, false)).CoreV1().ConfigMaps("default")
	for i := range 20 {
		l, err := maps.List(t.Context(), metav1.ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		name := fmt.Sprintf("c%d", i)
		if _, err := maps.Create(t.Context(), &corev1.ConfigMap{Name: name}, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		w, err := maps.Watch(t.Context(), metav1.ListOptions{ResourceVersion: l.ResourceVersion})
		if err != nil {
			t.Fatal(err)
		}
		if e := <-w.ResultChan(); e.Type != watch.Added || e.Object.(*corev1.ConfigMap).Name != name {
			t.Fatalf("the watch began with %s", e.Type)
		}
		w.Stop()
	}
}

// TestWatchFromDeletion: a watch from just before a deletion sees it
// (etcd#18089), and one from the future sees nothing of before (etcd#20221).
func TestWatchFromDeletion(t *testing.T) {
	t.Parallel()
	maps := clientset(t, start(t).rest(t, false)).CoreV1().ConfigMaps("default")
	made, err := maps.Create(t.Context(), &corev1.ConfigMap{Name: "x"}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if err := maps.Delete(t.Context(), "x", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	w, err := maps.Watch(t.Context(), metav1.ListOptions{ResourceVersion: made.ResourceVersion})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Stop()
	e := <-w.ResultChan()
	gone := e.Object.(*corev1.ConfigMap)
	if e.Type != watch.Deleted || gone.ResourceVersion == made.ResourceVersion {
		t.Errorf("%s at %s", e.Type, gone.ResourceVersion)
	}
	next, _ := strconv.Atoi(gone.ResourceVersion)
	if _, err := maps.Watch(t.Context(), metav1.ListOptions{ResourceVersion: strconv.Itoa(next + 1)}); !apierrors.IsTimeout(err) {
		t.Errorf("a watch from the future: %v", err)
	}
}

// TestDeafWatcher: a client that never reads its watch holds up neither writers
// nor other watches, nor the end of the server.
func TestDeafWatcher(t *testing.T) {
	t.Parallel()
	h := start(t)
	maps := clientset(t, h.rest(t, true)).CoreV1().ConfigMaps("default")
	w, err := maps.Watch(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Stop()
	for range 8 {
		conn, err := tls.Dial("tcp", strings.TrimPrefix(h.url, "https://"), h.adminTLS(t))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := io.WriteString(conn, "GET /api/v1/configmaps?watch=1 HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
	}
	cm := &corev1.ConfigMap{Name: "x", Data: map[string]string{"a": strings.Repeat("x", 200<<10)}}
	if _, err := maps.Create(t.Context(), cm, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}

	const turns = 100 // 20 MB each, more than any buffer on the way
	last := ""
	for i := range turns {
		cm.Data["i"] = strconv.Itoa(i)
		if _, err := maps.Update(t.Context(), cm, metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}

		// The other watch must keep reading, or the server would end it too.
		for last != cm.Data["i"] {
			select {
			case e := <-w.ResultChan():
				seen, ok := e.Object.(*corev1.ConfigMap)
				if !ok {
					t.Fatalf("the other watch ended at %q: %v", last, e.Object)
				}
				last = seen.Data["i"]
			case <-time.After(30 * time.Second):
				t.Fatalf("the other watch stands still at %q", last)
			}
		}
	}
	h.stop()
}
