package systemtest

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/changes"
)

const (
	// silenceLimit is how long the test waits for the next call of a running pod.
	silenceLimit = 30 * time.Second
	// recoveryTime is how long a Service may take to reach its ready pods after an interruption.
	recoveryTime = 2 * time.Second
	// maxPrintedEvents is the number of events that a failure lists.
	maxPrintedEvents = 40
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
	// usesSync selects the driver, and hasSource says that its Source exists.
	usesSync, hasSource bool
	// goodRevision is the last revision that succeeded.
	goodRevision int64
	// goodPods has the UIDs of the pods at the last success, by name.
	goodPods map[string]string
	// settledObjects describes the objects before the current commit, if the commit before has succeeded.
	settledObjects string
	// partner has the documents that the other release was last applied with.
	partner string
	// scaled has the apps that an autoscaler has scaled, and that every version since has had.
	scaled map[int]bool
	// transcript has the plans and the output of the current commit.
	transcript strings.Builder
}

// runTrafficSequence describes the first commit that fails, or returns "".
func runTrafficSequence(t *testing.T, cluster *trafficCluster, seed uint64, sequence changes.Sequence) (failure string) {
	r := &trafficRun{lab: *cluster.lab, cluster: cluster, judge: newTrafficJudge(), usesSync: isSynced(seed)}
	r.t = t
	r.namespace = fmt.Sprint(trafficPrefix, seed, "-", cluster.namespaces.Add(1))
	r.project = filepath.Join(r.dir, r.namespace)

	r.run("kubectl create namespace " + r.namespace)
	defer r.removeWorkloads()

	// Nothing serves before the first version, so it cannot interrupt anything.
	r.judge.isExcused = true

	for i, commit := range sequence {
		r.runCommit(i, commit)
		if len(r.judge.violations) > 0 {
			return fmt.Sprintf("commit %d (%s): %s", i, strings.Join(commit.Edits, ", "), r.describeFailure())
		}
	}
	return ""
}

func (r *trafficRun) describeFailure() string {
	state, _ := r.try(machine{}, "kubectl", "get", "pods,services", "-o", "wide", "-n", r.namespace)
	events, _ := r.try(machine{}, "kubectl", "get", "events", "-n", r.namespace, "--no-headers", "--sort-by=.lastTimestamp",
		"-o", "custom-columns=TIME:.lastTimestamp,OBJECT:.involvedObject.name,MESSAGE:.message")
	return strings.Join(r.judge.violations, "\n") + "\n" + r.transcript.String() + state + keepLastLines(events, maxPrintedEvents)
}

func keepLastLines(text string, count int) string {
	lines := slices.Collect(strings.Lines(text))
	return strings.Join(lines[max(0, len(lines)-count):], "")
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
	isSettled := r.judge.isSettled()
	r.judge.noteVersion(commit.Project)
	r.writeProject(commit.Project)
	if index > 0 {
		r.applyPartner(commit.Project, true)
	}

	r.settledObjects = ""
	if isSettled {
		r.settledObjects = r.describeObjects()
	}

	var err error
	if index == 0 {
		err = r.install(commit)
	} else {
		err = r.deploy(commit)
	}
	if r.judge.lacksConsent() {
		r.judge.reportf("a change that leaves data behind has not asked for consent")
	}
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

	isExcused := r.judge.isExcused
	var calls, failures int
	if err == nil && !commit.IsAbandoned {
		calls, failures = r.observeSuccess(commit.Project)
	} else {
		calls, failures = r.observeCallers(changes.Project{})
	}
	r.readRows(commit.Project)

	r.t.Logf("commit %d (%s): %d calls, of which %d failed (excused: %t), consent: %t, in %s",
		index, strings.Join(commit.Edits, ", "), calls, failures, isExcused, r.judge.hasConsented, time.Since(start).Round(time.Second))
}

func (r *trafficRun) deploy(commit changes.Commit) error {
	if r.usesSync {
		return r.deployBySync(commit)
	}
	return r.deployByCLI(commit)
}

// observeSuccess waits for the end of the old pods. From then on, no call may fail.
func (r *trafficRun) observeSuccess(p changes.Project) (calls, failures int) {
	r.awaitOldPods()
	r.checkServers()
	r.checkAutoscaled(p)
	r.goodRevision = r.readRevision(p.FormatRelease())
	if r.judge.isExcused {
		time.Sleep(recoveryTime)
	}

	during := r.cluster.reports.takeCalls(r.namespace)
	failuresDuring := r.judge.checkCalls(during)
	r.judge.noteSuccess(p, time.Now())

	calls, failures = r.observeCallers(p)
	return len(during) + calls, failuresDuring + failures
}

func (r *trafficRun) awaitOldPods() {
	isStopping := func(o object.Object) bool {
		pod, err := api.Decode[corev1.Pod](o)
		must(r.t, err)
		return pod.DeletionTimestamp != nil
	}

	for deadline := time.Now().Add(workingTimeout); time.Now().Before(deadline); time.Sleep(500 * time.Millisecond) {
		pods, err := r.cluster.admin.List(r.t.Context(), api.Pod, api.ListOptions{Namespace: r.namespace})
		must(r.t, err)
		if !slices.ContainsFunc(pods.Items, isStopping) {
			return
		}
	}
	r.judge.reportf("the old pods have not ended after %s", workingTimeout)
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

// startClient sends requests through the route of the first app.
func (r *trafficRun) startClient(p changes.Project) {
	host := r.qualifyHosts(p.Apps[0].Host())
	r.client = r.start(r.namespace, machine{}, r.cluster.program, "client", r.namespace, "http://"+r.cluster.ingress, host)
}
