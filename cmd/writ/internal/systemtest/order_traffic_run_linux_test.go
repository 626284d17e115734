package systemtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/changes"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
)

const (
	// trafficRelease is the name of the release in every namespace.
	trafficRelease = "app"
	// silenceLimit is how long the test waits for the next call of a running pod.
	silenceLimit = 30 * time.Second
)

// trafficRun is one run of a sequence, in a namespace of its own.
type trafficRun struct {
	// lab is a copy that reports to the sequence's test.
	lab
	cluster   *trafficCluster
	judge     *trafficJudge
	namespace string
	// project is the directory of the generated project.
	project string
	// client is the process that calls the ingress, if there is one.
	client *exec.Cmd
	// goodRevision is the last revision that succeeded.
	goodRevision int64
	// transcript has the plans and the output of the current commit.
	transcript strings.Builder
}

// runTrafficSequence describes the first commit that fails, or returns "".
func runTrafficSequence(t *testing.T, cluster *trafficCluster, seed uint64, sequence changes.Sequence) (failure string) {
	r := &trafficRun{lab: *cluster.lab, cluster: cluster, judge: newTrafficJudge(cluster.target)}
	r.t = t
	r.namespace = fmt.Sprint(trafficPrefix, seed, "-", cluster.namespaces.Add(1))
	r.project = filepath.Join(r.dir, r.namespace)

	r.run("kubectl create namespace " + r.namespace)
	defer r.removeWorkloads()

	for i, commit := range sequence {
		r.runCommit(i, commit)
		if len(r.judge.violations) > 0 {
			return fmt.Sprintf("commit %d (%s): %s", i, strings.Join(commit.Edits, ", "), r.describeFailure())
		}
	}

	r.judge.checkRows(r.run("kubectl exec store-0 -n " + r.namespace + " -- trafficpod rows"))
	return strings.Join(r.judge.violations, "\n")
}

func (r *trafficRun) describeFailure() string {
	state, _ := r.try(machine{}, "kubectl", "get", "pods,events", "-o", "wide", "-n", r.namespace)
	return strings.Join(r.judge.violations, "\n") + "\n" + r.transcript.String() + state
}

// removeWorkloads ends the traffic, so that it does not slow the tests that follow.
func (r *trafficRun) removeWorkloads() {
	if r.client != nil {
		stopProcess(r.client, syscall.SIGTERM)
	}
	r.run("kubectl delete namespace --wait=false " + r.namespace)
}

func (r *trafficRun) runCommit(index int, commit changes.Commit) {
	start := time.Now()
	r.transcript.Reset()
	r.judge.noteVersion(commit.Project)
	r.writeProject(commit.Project)

	err := r.deployByCLI(commit)
	if !commit.IsAbandoned {
		r.judge.checkResult(commit.Project, err)
	}
	if len(r.judge.violations) > 0 {
		r.judge.checkCalls(r.cluster.reports.takeCalls(r.namespace))
		return
	}

	if index == 0 && r.cluster.ingress != "" {
		r.startClient(commit.Project)
	}

	var calls, failures int
	if err == nil && !commit.IsAbandoned {
		calls, failures = r.observeSuccess(commit.Project)
	} else {
		calls, failures = r.observeCallers(changes.Project{})
	}
	r.t.Logf("commit %d (%s): %d calls, of which %d failed, in %s",
		index, strings.Join(commit.Edits, ", "), calls, failures, time.Since(start).Round(time.Second))
}

// observeSuccess waits for the end of the old pods. From then on, no call may fail.
func (r *trafficRun) observeSuccess(p changes.Project) (calls, failures int) {
	r.await(`^$`, "kubectl get pods -o jsonpath={..deletionTimestamp} -n "+r.namespace)
	r.goodRevision = r.readRevision()

	during := r.cluster.reports.takeCalls(r.namespace)
	failuresDuring := r.judge.checkCalls(during)
	r.judge.noteSuccess(p, time.Now())

	calls, failures = r.observeCallers(p)
	return len(during) + calls, failuresDuring + failures
}

// observeCallers judges the calls until the client and each calling app of p have made a new one.
func (r *trafficRun) observeCallers(p changes.Project) (count, failures int) {
	start := time.Now()
	var calls []trafficCall
	for {
		time.Sleep(500 * time.Millisecond)
		calls = append(calls, r.cluster.reports.takeCalls(r.namespace)...)

		silent := listSilentCallers(p, calls, start)
		if len(silent) == 0 {
			break
		}
		if time.Since(start) > silenceLimit {
			r.judge.reportf("no calls were counted from %s", strings.Join(silent, ", "))
			break
		}
	}
	return len(calls), r.judge.checkCalls(calls)
}

func (r *trafficRun) writeProject(p changes.Project) {
	t := r.t.(*testing.T)
	settings := fmt.Sprintf("{name: %s, namespace: %s, kubernetes: {dependencies: enforce}}\n", trafficRelease, r.namespace)
	harness.WriteFile(t, filepath.Join(r.project, "writ.yaml"), settings)

	container := fmt.Sprintf("image: %q, args: [app, %s, %s]", trafficPodImage, r.namespace, r.cluster.startDelay)
	documents := p.Format(changes.Pods{Container: container, Spec: "terminationGracePeriodSeconds: 20"})
	harness.WriteFile(t, filepath.Join(r.project, "apps.yaml"), r.qualifyHosts(documents))

	harness.WriteFile(t, filepath.Join(r.project, "store.yaml"), r.readFixedDocuments("store.yaml", p))
	if r.cluster.ingress == "" {
		harness.WriteFile(t, filepath.Join(r.project, "client.yaml"), r.readFixedDocuments("client.yaml", p))
	}
}

// qualifyHosts keeps the routes of parallel sequences apart.
func (r *trafficRun) qualifyHosts(text string) string {
	return strings.ReplaceAll(text, ".example.com", "."+r.namespace+".example.com")
}

func (r *trafficRun) readFixedDocuments(name string, p changes.Project) string {
	text, err := os.ReadFile(filepath.Join("testdata", "changes", name))
	must(r.t, err)

	first := p.Apps[0]
	return strings.NewReplacer(
		"$NAMESPACE", r.namespace,
		"$START_DELAY", r.cluster.startDelay.String(),
		"$FIRST_APP", first.Name,
		"$FIRST_ID", strconv.Itoa(first.ID),
	).Replace(string(text))
}

// startClient sends requests through the route of the first app.
func (r *trafficRun) startClient(p changes.Project) {
	host := r.qualifyHosts(p.Apps[0].Host())
	r.client = r.start(r.namespace, machine{}, r.cluster.program, "client", r.namespace, "0s", "http://"+r.cluster.ingress, host)
}
