package dataplane

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// Binding a reserved port, however briefly, could make its owner's own bind fail.
func TestReservedPortIsNotBound(t *testing.T) {
	held, err := openHostPort(corev1.ProtocolTCP, "127.0.0.1", []int32{0}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer held.close()
	// A bind of the held port would fail with "address already in use". For 0, the kernel's choice counts.
	for _, port := range []int32{held.number, 0} {
		_, err := openHostPort(corev1.ProtocolTCP, "127.0.0.1", []int32{port}, func(int32) bool { return true })
		if err == nil || !strings.Contains(err.Error(), "is reserved") {
			t.Errorf("port %d: got %v, want an error that it is reserved", port, err)
		}
	}
}
