package systemtest

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/changes"
)

// trafficSource is the name of the Source in every namespace.
const trafficSource = "app"

// isSynced reports whether sync, and not the CLI, applies the sequence of a seed.
func isSynced(seed uint64) bool { return seed%3 == 2 }

// startKubeSync runs the sync controller beside the node, where it can read the test's
// repositories. The returned function uninstalls it, because a script tests the installation.
func startKubeSync(t *testing.T, cluster *trafficCluster) (stop func()) {
	l := *cluster.lab
	l.t = t

	l.run("writ sync install --no-controller --yes")
	controller := l.start("sync", machine{}, "writ", "sync", "run", "--follow", "--target=kube")
	return func() {
		l.run("kubectl delete sources.writ.dev --all --all-namespaces") // otherwise their CRD is kept
		stopProcess(controller, syscall.SIGTERM)
		l.run("writ delete writ-sync -n writ-system --target=kube --yes")
	}
}

// deployBySync pushes a commit, and waits for its result. Sync has no client to kill, so an
// abandoned commit is one that the next commit supersedes. A rollback is a commit of the old documents.
func (r *trafficRun) deployBySync(commit changes.Commit) error {
	// A Source does not publish its plans, so the judge gets the plan of the CLI.
	if _, err := r.computePlan("plan", r.project); err != nil {
		r.judge.reportf("%v", err)
		return err
	}

	revision := r.commitProject()
	if err := r.requestSync(revision); err != nil {
		r.judge.reportf("the request to sync fails: %v", err)
		return err
	}

	timeout := chooseTimeout(commit.Project)
	if commit.IsAbandoned {
		timeout = time.Duration(commit.KillAfter) * time.Second
	}
	return r.awaitSync(revision, timeout)
}

func (r *trafficRun) commitProject() (revision string) {
	git := "git -C " + r.namespace + " -c user.name=test -c user.email=test@example.com "
	r.run(git + "init -q -b main")
	r.run(git + "add .")
	r.run(git + "commit -q --allow-empty -m edit")
	return strings.TrimSpace(r.run(git + "rev-parse HEAD"))
}

// requestSync creates the Source at its first call.
func (r *trafficRun) requestSync(revision string) error {
	args := []string{"sync", "now", trafficSource}
	if r.judge.consent != changes.ConsentUnneeded {
		args = append(args, "--skip-canaries-for="+revision)
	}
	if !r.hasSource {
		r.hasSource = true
		r.createDeployer()
		args = []string{"sync", "add", trafficSource, "file://" + r.project, "--service-account=deployer"}
	}

	_, err := r.runWrit(r.t.Context(), append(args, "--no-wait", "-n", r.namespace)...)
	return err
}

// createDeployer creates the Source's ServiceAccount. Only Writ's cluster stores the project's
// classes, which have no namespace.
func (r *trafficRun) createDeployer() {
	binding := "clusterrolebinding " + r.namespace + " --clusterrole=cluster-admin"
	if r.cluster.target == apply.Kube {
		binding = "rolebinding deployer --clusterrole=admin"
	}

	r.run("kubectl create serviceaccount deployer -n " + r.namespace)
	r.run(fmt.Sprintf("kubectl create %s --serviceaccount=%s:deployer -n %[2]s", binding, r.namespace))
}

// awaitSync waits until a revision is ready, and approves its plans meanwhile. If the
// revision requires consent, the timeout starts with the approval.
func (r *trafficRun) awaitSync(revision string, timeout time.Duration) error {
	var state string
	deadline := time.Now().Add(timeout)
	if r.judge.lacksConsent() {
		deadline = time.Now().Add(workingTimeout)
	}

	for ; time.Now().Before(deadline); time.Sleep(time.Second) {
		source := r.readSource()
		status := source.Status

		ready := meta.FindStatusCondition(status.Conditions, api.SourceReady)
		if ready == nil || !strings.HasSuffix(status.FetchedRevision, revision) {
			continue
		}
		if current := ready.Reason + ": " + ready.Message; current != state {
			state = current
			fmt.Fprintln(clockWriter{&r.transcript}, state)
		}

		isApplied := strings.HasSuffix(status.AppliedRevision, revision) && status.Rollout == nil
		if isApplied && meta.IsStatusConditionTrue(status.Conditions, api.SourceReady) {
			return nil
		}

		if status.Pending != nil && strings.HasSuffix(status.Pending.Revision, revision) && !source.IsApproved() {
			if reasons := strings.Join(status.Pending.Reasons, "; "); strings.Contains(reasons, "the data") {
				if r.judge.lacksConsent() {
					deadline = time.Now().Add(timeout)
				}
				r.giveConsent(reasons)
			}

			// If another plan is pending by now, the next round approves it.
			_, _ = r.runWrit(r.t.Context(), "sync", "approve", trafficSource, status.Pending.Approval, "--no-wait", "-n", r.namespace)
		}
	}
	return fmt.Errorf("the Source is not ready after %s: %s", timeout, state)
}

func (r *trafficRun) readSource() *api.Source {
	o, err := r.cluster.admin.Get(r.t.Context(), api.SourceKind.Key(r.namespace, trafficSource))
	must(r.t, err)

	source, err := api.Decode[api.Source](o)
	must(r.t, err)
	return source
}
