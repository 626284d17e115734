package main

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/testenv"
)

// testRetarget renames the Services of a client's Dependencies, and the consumer of another.
func testRetarget(t *testing.T, target, kubeconfig, driver string) {
	t.Parallel()
	start := func(t *testing.T, name string) *resumeLab {
		return newResumeLab(t, resumeOptions{target, kubeconfig, driver, "retarget-" + driver + "-" + name, "retarget.yaml"})
	}

	undisturbed := start(t, "undisturbed")
	before := undisturbed.listAccessObjects()
	undisturbed.must(undisturbed.deploy(0))
	writes := undisturbed.countWrites()
	undisturbed.checkOnlyVersion("2", len(before))
	if driver == "sync" {
		return
	}

	for write := 1; write <= writes; write++ {
		if write != writes/2 && !testenv.IsFull() {
			continue
		}

		t.Run(fmt.Sprint(write), func(t *testing.T) {
			t.Parallel()
			l := start(t, fmt.Sprint(write))
			l.breakImage("client:2")
			for _, lastWrite := range []int{write, 0} {
				_ = l.run(lastWrite, "apply", l.dir, "--yes", "--timeout", "1s")
				l.checkAccess("1")
			}

			l.must(l.run(0, "rollback", "app", "1", "--yes", "--timeout", "1m"))
			l.checkOnlyVersion("1", len(before))

			l.breakImage("")
			_ = l.deploy(write)
			l.must(l.deploy(0))
			l.checkOnlyVersion("2", len(before))
		})
	}
}

func (l *resumeLab) listAccessObjects() []object.Object {
	if l.target == "kube" {
		return append(l.list(api.Service), l.list(api.NetworkPolicy)...)
	}
	return append(l.list(api.Service), l.list(api.DependencyKind)...)
}

// checkAccess requires what the client's pods of a version need.
func (l *resumeLab) checkAccess(version string) {
	l.t.Helper()
	objects := l.listAccessObjects()
	require := func(kind api.Kind, texts ...string) {
		l.t.Helper()
		matches := func(o object.Object) bool {
			isMissing := func(text string) bool { return !bytes.Contains(o.JSON(), []byte(text)) }
			return kind.Is(o) && !slices.ContainsFunc(texts, isMissing)
		}
		if !slices.ContainsFunc(objects, matches) {
			l.t.Errorf("no %s has %q", kind.Kind, texts)
		}
	}

	worker := "worker-" + version
	if l.target == "kube" {
		require(api.NetworkPolicy, `"Egress"`, worker, `"app":"cache`)
		require(api.NetworkPolicy, `"Ingress"`, worker, `"app":"cache`)
	} else {
		require(api.DependencyKind, worker)
	}

	for service, app := range map[string]string{"server-" + version: "server-" + version, "cache-" + version: "cache", "queue-" + version: "cache"} {
		require(api.Service, `"name":"`+service)
		if l.target == "kube" {
			require(api.NetworkPolicy, `"Egress"`, `"client"`, `"app":"`+app)
			require(api.NetworkPolicy, `"Ingress"`, `"client"`, `"app":"`+app)
		} else {
			require(api.DependencyKind, `"service":{"name":"`+service)
		}
	}
}

func (l *resumeLab) checkOnlyVersion(version string, count int) {
	l.t.Helper()
	l.checkAccess(version)
	if n := len(l.listAccessObjects()); n != count {
		l.t.Errorf("%d Services and rules are left, want %d", n, count)
	}
}
