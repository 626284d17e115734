package systemtest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/changes"
)

// noteConsent records that Writ has asked for consent to the newest version, and that the user has given it.
func (j *trafficJudge) noteConsent(request string) {
	if j.consent == changes.ConsentUnneeded {
		j.reportf("a change that keeps all data asks for consent: %s", request)
	}

	j.hasConsented = true
	for _, p := range j.history {
		if id := p.Apps[0].Instance.ID; id != j.findWantedInstance() {
			j.left[id] = true
		}
	}
}

// lacksConsent reports whether Writ has yet to ask for a consent that is required.
func (j *trafficJudge) lacksConsent() bool {
	return j.consent == changes.ConsentRequired && !j.hasConsented
}

// findWantedInstance returns the ID of the first app's instance in the newest version.
func (j *trafficJudge) findWantedInstance() int {
	return j.history[len(j.history)-1].Apps[0].Instance.ID
}

// forgetDeletedRows drops the rows of the instances that the user has agreed to delete.
func (j *trafficJudge) forgetDeletedRows() {
	for id := range j.left {
		if j.history.MayDelete(id) {
			delete(j.acknowledged, id)
		}
	}
}

// checkRows compares the acknowledged rows with the first app's answer: an instance's ID, and its
// rows. Consent excuses only the rows of other instances, so an app that returns must find its rows again.
func (j *trafficJudge) checkRows(answer string) {
	instance, rows, _ := strings.Cut(answer, "\n")
	isVisible := map[string]bool{}
	for row := range strings.FieldsSeq(rows) {
		isVisible[row] = true
	}

	for id, acknowledged := range j.acknowledged {
		if j.left[id] && strconv.Itoa(id) != instance {
			continue
		}

		missing := slices.DeleteFunc(slices.Clone(acknowledged), func(row int64) bool { return isVisible[strconv.FormatInt(row, 10)] })
		if len(missing) > 0 {
			j.reportf("the app reads instance %s, and lacks %d of %d rows that instance %d has acknowledged, first %d", instance, len(missing), len(acknowledged), id, missing[0])
		}
	}

	if wanted := j.findWantedInstance(); j.isSettled() && len(j.acknowledged[wanted]) == 0 {
		j.reportf("instance %d has acknowledged no row", wanted)
	}
}

// isSettled reports whether the newest version has succeeded.
func (j *trafficJudge) isSettled() bool { return len(j.history) == 1 }

// readRows asks the first app for its rows, on the way that the client writes them.
func (r *trafficRun) readRows(p changes.Project) {
	command := []string{"kubectl", "exec", "deployment/client", "-n", r.namespace, "--", "trafficpod", "rows", "http://entry", ""}
	if r.cluster.ingress != "" {
		command = []string{r.cluster.program, "rows", "http://" + r.cluster.ingress, r.qualifyHosts(p.Apps[0].Host())}
	}

	answer, err := r.try(machine{}, command...)
	if err == nil {
		r.judge.checkRows(answer)
	} else if !r.judge.isExcused {
		r.judge.reportf("the rows cannot be read: %v: %s", err, answer)
	}
}

// checkServers requires that the instances which no version changes have the pods of the last success.
func (r *trafficRun) checkServers() {
	pods, err := r.cluster.admin.List(r.t.Context(), api.Pod, api.ListOptions{Namespace: r.namespace})
	must(r.t, err)

	uids := map[string]string{}
	for _, pod := range pods.Items {
		uids[pod.Name()] = pod.Meta().UID
	}

	for _, name := range r.judge.history.ListSteadyInstances(formatClassSuffix(r.namespace)) {
		if pod := name + "-0"; uids[pod] == "" || (r.goodPods != nil && uids[pod] != r.goodPods[pod]) {
			r.judge.reportf("the server of %s has stopped, although no version changes it", name)
		}
	}
	r.goodPods = uids
}

// describeObjects lists the main objects of the namespace, with their generations.
func (r *trafficRun) describeObjects() string {
	var text strings.Builder
	for _, kind := range []api.Kind{api.Deployment, api.StatefulSet, api.Job, api.Service, api.PersistentVolumeClaim} {
		objects, err := r.cluster.admin.List(r.t.Context(), kind, api.ListOptions{Namespace: r.namespace})
		must(r.t, err)

		for _, o := range objects.Items {
			fmt.Fprintln(&text, o.Key(), o.Meta().UID, o.Meta().Generation)
		}
	}
	return text.String()
}

// giveConsent answers a refusal or a pending plan. After a success, nothing may have been written before it.
func (r *trafficRun) giveConsent(request string) {
	if r.settledObjects != "" && !r.judge.hasConsented {
		for line := range strings.Lines(r.describeObjects()) {
			if !strings.Contains(r.settledObjects, line) {
				r.judge.reportf("an object was written without consent: %s", line)
			}
		}
	}
	r.judge.noteConsent(request)
}
