package apply_test

import (
	"testing"
)

func TestTerminatingClaimIsReported(t *testing.T) {
	w := newWorld(t)
	claim := `{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":"data","annotations":{"writ.dev/prune":"allow"},"finalizers":["example.com/hold"]},
		"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Mi"}}}}`
	w.apply(bundle(t, claim, configMap("a", "k", "1")))

	rest := bundle(t, configMap("a", "k", "1"))
	w.apply(rest)
	wantWarning(t, w.plan(rest), "default/data is being deleted; waiting for finalizer")
}
