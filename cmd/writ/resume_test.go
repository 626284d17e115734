package main

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestResume kills the client after each write of a plan with hooks, waves, a canary and
// deletions, and then resumes, retries or rolls back.
func TestResume(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	testResume(t, "writ", harness.StartWritServer(t, "--sync=false"))
}

func TestKubeResume(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	kubeconfig := harness.StartKubernetes(t)
	harness.MustRunWrit(t, kubeconfig, "sync", "install", "--no-controller", "--yes")
	testResume(t, "kube", kubeconfig)

	for _, name := range []string{"growth-manual", "growth-autoscaled"} {
		t.Run(name, func(t *testing.T) { testInterruptedGrowth(t, kubeconfig, name) })
	}
}

// resumeImages are those of the steps that can fail, in order.
var resumeImages = []string{"migrate:2", "seed:2", "web:2", "verify:2"}

// resumeSamples is how many interruptions each driver gets, unless all are wanted.
const resumeSamples = 6

func testResume(t *testing.T, target, kubeconfig string) {
	t.Run("canary", func(t *testing.T) { testCanaryEnds(t, target, kubeconfig) })

	for _, driver := range []string{"apply", "sync"} {
		t.Run("succession-"+driver, func(t *testing.T) { testSuccession(t, target, kubeconfig, driver) })
		t.Run("rename-"+driver, func(t *testing.T) { testRename(t, target, kubeconfig, driver) })
		t.Run("repoint-"+driver, func(t *testing.T) { testRepoint(t, target, kubeconfig, driver) })
		t.Run("retarget-"+driver, func(t *testing.T) { testRetarget(t, target, kubeconfig, driver) })
		t.Run(driver, func(t *testing.T) {
			t.Parallel()
			start := func(t *testing.T, name string) *resumeLab {
				return newResumeLab(t, resumeOptions{target, kubeconfig, driver, driver + "-" + name, "app.yaml"})
			}

			undisturbed := start(t, "undisturbed")
			before := undisturbed.readState()
			undisturbed.must(undisturbed.deploy(0))
			writes := undisturbed.countWrites()
			undisturbed.awaitNoJobs()
			after := undisturbed.readState()
			if before.Objects["ConfigMap/files-1"] == "" || after.Objects["ConfigMap/files-1"] != "" || writes < 10 {
				t.Fatalf("%d writes led from %v to %v", writes, before, after)
			}

			for write := 1; write <= writes; write++ {
				for i, sequel := range []string{"resume", "retry", "rollback"} {
					stride := writes / resumeSamples
					isSample := write%stride == 0 && write/stride%3 == i
					if !isSample && !testenv.IsFull() {
						continue
					}

					name := fmt.Sprintf("%s-%d", sequel, write)
					t.Run(name, func(t *testing.T) {
						t.Parallel()
						switch l := start(t, name); sequel {
						case "resume":
							l.testResume(write, after)
						case "retry": // a step near the interruption fails
							l.testRetry(write, resumeImages[(write-1)*len(resumeImages)/writes], after)
						default:
							l.testRollback(write, before)
						}
					})
				}
			}
		})
	}
}

func (l *resumeLab) testResume(write int, want resumeState) {
	_ = l.deploy(write) // a faster run has fewer writes, and succeeds
	l.must(l.deploy(0))

	l.compareState(want)
	for _, image := range []string{"migrate:2", "seed:2", "verify:2"} {
		if n := l.countPassed(image); n != 1 {
			l.t.Errorf("%s ran %d times, want once", image, n)
		}
	}
}

func (l *resumeLab) testRetry(write int, broken string, want resumeState) {
	l.breakImage(broken)
	for _, lastWrite := range []int{write, 0} {
		if l.deploy(lastWrite) == nil {
			l.t.Fatalf("it succeeded although %s fails", broken)
		}
	}

	// Sync leaves the retry of a failed step to a person.
	l.breakImage("")
	if broken == "seed:2" {
		if l.driver == "sync" {
			l.deleteJob("seed")
		}
		l.awaitNoJobs()
	}
	l.must(l.run(0, "apply", l.dir, "--yes", "--timeout", "1m"))

	l.compareState(want)
	if l.countPassed(broken) == 0 {
		l.t.Errorf("%s passed without running again", broken)
	}
}

func (l *resumeLab) testRollback(write int, want resumeState) {
	_ = l.deploy(write)
	l.must(l.run(0, "rollback", "app", "1", "--yes", "--timeout", "1m"))

	want.Revision = l.readState().Revision // it depends on whether the interrupted apply added one
	l.compareState(want)
}

func (l *resumeLab) compareState(want resumeState) {
	l.t.Helper()
	l.awaitNoJobs()
	if diff := cmp.Diff(want, l.readState()); diff != "" {
		l.t.Errorf("the state differs from that of an undisturbed run (-want +got):\n%s", diff)
	}
}
