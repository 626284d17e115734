package changes

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/store"
)

// judge checks the invariants of an apply in each state of the store.
type judge struct {
	// writesOneByOne adds the states that Kubernetes would have during a transaction.
	writesOneByOne bool
	router         router
	// addresses has the public address of each host after the last success.
	addresses map[string]string
	// isAnnounced says that a plan has listed an interruption since the last success.
	isAnnounced bool
	// forbidsCycles says that neither the running nor the desired version has a cycle of calls.
	forbidsCycles bool
	// working has the apps and the hosts whose requests have all succeeded, by ID or by name.
	working map[string]bool
	// declared has the calls of all versions since the last success, as pairs of IDs.
	declared map[[2]string]bool
	// namedAt has the time since which each port has had its name.
	namedAt map[portName]time.Time
	history History
	// claims has the claims of all versions that have succeeded, by the ID of their instance.
	claims map[int]object.Key
	// scaled has the apps that an autoscaler has scaled, and that every version since has had.
	scaled map[int]bool
	// accepted has the names of the risks that have had consent.
	accepted []string
	// violation is the first one found.
	violation string
}

func (j *judge) report(format string, args ...any) {
	if j.violation == "" {
		j.violation = fmt.Sprintf(format, args...)
	}
}

// declare adds the calls of a version that is about to be applied.
func (j *judge) declare(p Project) {
	for _, app := range p.listCallers() {
		for _, call := range app.Calls {
			j.declared[[2]string{fmt.Sprint(app.ID), fmt.Sprint(call.Target)}] = true
		}
		for _, other := range p.Apps {
			if p.IsChart {
				j.declared[[2]string{fmt.Sprint(app.ID), fmt.Sprint(other.ID)}] = true
			}
		}
		if app.Instance.ID != 0 {
			j.declared[[2]string{fmt.Sprint(app.ID), fmt.Sprint(app.Instance.ID)}] = true
		}
	}
}

// expectRemovals stops expecting anything of the apps that a version lacks, except through their callers.
func (j *judge) expectRemovals(p Project) {
	maps.DeleteFunc(j.scaled, func(id int, _ bool) bool { return p.Find(id) == nil })
	for name := range j.working {
		if id, err := strconv.Atoi(name); err == nil && id != 0 && p.Find(id) == nil {
			delete(j.working, name)
		}
	}
}

// reset forgets the earlier versions after an apply of p has succeeded, and its old pods have ended.
func (j *judge) reset(p Project) {
	j.isAnnounced = false
	j.accepted = nil
	j.history = History{p}
	j.working = map[string]bool{"0": true} // a hook must work from its start
	j.declared = map[[2]string]bool{}
	j.declare(p)

	for _, app := range p.Apps {
		j.working[fmt.Sprint(app.ID)] = true
		j.working[app.Host()] = app.Route != ""
	}
}

func (j *judge) observeWrite(before, after store.Snapshot, random *rand.Rand) {
	j.checkData(before, after)
	j.checkValues(before, after)

	isChanged := func(kind api.Kind) bool {
		return before.Mark(kind.Group, kind.Kind) != after.Mark(kind.Group, kind.Kind)
	}
	if j.violation != "" || !slices.ContainsFunc(stateKinds, isChanged) {
		return
	}

	if j.writesOneByOne {
		for _, objects := range listSteps(listObjects(before), listObjects(after), random) {
			j.check(buildState(objects))
		}
	}
	j.check(readState(after))
}

// checkValues requires that each pod of an app or a hook would get its own token if its container started again.
func (j *judge) checkValues(before, after store.Snapshot) {
	if before.Mark("", api.Secret.Kind) == after.Mark("", api.Secret.Kind) && before.Mark("", api.Pod.Kind) == after.Mark("", api.Pod.Kind) {
		return
	}

	for _, pod := range readState(after).pods {
		i := slices.IndexFunc(pod.Spec.Containers[0].Env, func(v corev1.EnvVar) bool { return v.Name == "TOKEN" })
		if i < 0 || !isWorking(pod) || pod.DeletionTimestamp != nil {
			continue
		}

		token := readVariable(pod, "TOKEN")
		if wanted := readVariable(pod, "WANTED_TOKEN"); token == "" || token != cmp.Or(wanted, token) {
			j.report("%s has started with the token %q", pod.Name, token)
		}
		// A workload that is pruned keeps its values only until its successor is ready.
		newest := j.history[len(j.history)-1]
		isServing := hasCondition(pod, corev1.PodReady) && newest.hasWorkload(findWorkload(pod))
		if _, exists := after.Get(api.Deployment.Key(namespace, findWorkload(pod))); !exists {
			continue // a failed canary has removed it
		}
		if now := readSecret(after, pod.Spec.Containers[0].Env[i].ValueFrom.SecretKeyRef); now != token && isServing {
			j.report("%s has started with the token %q, and would now get %q", pod.Name, token, now)
		}
	}
}

// listSteps returns the states between two, in an order that package kube may write them in.
func listSteps(before, after []object.Object, random *rand.Rand) (steps [][]object.Object) {
	current, final := indexObjects(before), indexObjects(after)
	var changed []object.Key
	for _, o := range slices.Concat(after, before) {
		old, next := current[o.Key()], final[o.Key()]
		isSame := !old.IsZero() && !next.IsZero() && old.Meta().ResourceVersion == next.Meta().ResourceVersion
		if !isSame && !slices.Contains(changed, o.Key()) {
			changed = append(changed, o.Key())
		}
	}

	rank := func(k object.Key) int {
		switch {
		case final[k].IsZero():
			return 2
		case k.Kind == api.Ingress.Kind, k.Kind == httpRoute.Kind:
			return 1
		}
		return 0
	}
	random.Shuffle(len(changed), func(a, b int) { changed[a], changed[b] = changed[b], changed[a] })
	slices.SortStableFunc(changed, func(a, b object.Key) int { return rank(a) - rank(b) })

	for _, k := range changed[:max(len(changed)-1, 0)] {
		if current[k] = final[k]; final[k].IsZero() {
			delete(current, k)
		}
		steps = append(steps, slices.Collect(maps.Values(current)))
	}
	return steps
}

func indexObjects(objects []object.Object) map[object.Key]object.Object {
	index := map[object.Key]object.Object{}
	for _, o := range objects {
		index[o.Key()] = o
	}
	return index
}

// networkLag is how long Kubernetes takes to find the pods of a port with a new name.
const networkLag = time.Second

// notePortNames makes the ports with a new name fail for networkLag.
func (j *judge) notePortNames(s *state) {
	namedAt := map[portName]time.Time{}
	for _, service := range s.services {
		for _, port := range service.Spec.Ports {
			name := portName{service.Name, port.Name}
			namedAt[name] = cmp.Or(j.namedAt[name], time.Now())
		}
	}

	j.namedAt = namedAt
	s.isUnknown = func(name portName) bool { return time.Since(namedAt[name]) < networkLag }
}

func (j *judge) check(s *state) {
	if j.writesOneByOne {
		j.notePortNames(s)
	}

	s.router = j.router
	j.checkAccess(s)
	j.checkRoutes(s)
	if j.isAnnounced {
		return
	}

	// A new app gets requests only from a pod or a route that has worked before.
	for _, pod := range s.pods {
		if !isWorking(pod) || !j.working[readVariable(pod, "ID")] {
			continue
		}
		if j.forbidsCycles && s.leadsInCircle(pod, nil) {
			j.report("the requests of %s go round in a circle", pod.Name)
		}
		for _, call := range listCalls(pod) {
			if why := s.explainFailure(pod, call, map[*corev1.Pod]bool{}); why != "" {
				j.report("a request of %s fails: %s", pod.Name, why)
			}
		}
	}

	for host, isWorking := range j.working {
		if isWorking && strings.Contains(host, ".") {
			j.checkHost(s, host)
		}
	}
}

func (j *judge) checkHost(s *state, host string) {
	hasAddress := false
	for _, to := range s.routes {
		if to.host != host {
			continue
		}

		hasAddress = hasAddress || j.router.findAddress(to) == j.addresses[host]
		if why := s.explainFailure(nil, to.address, map[*corev1.Pod]bool{}); why != "" {
			j.report("a request to %s fails: %s", host, why)
		}
	}

	if !hasAddress {
		j.report("%s has no route at its public address", host)
	}
}

// checkAccess finds a connection that no version declares.
func (j *judge) checkAccess(s *state) {
	for _, from := range s.pods {
		for _, to := range s.pods {
			pair := [2]string{readVariable(from, "ID"), readVariable(to, "ID")}
			if isWorking(from) && pair[0] != pair[1] && !j.declared[pair] && s.mayConnect(from, to) {
				j.report("%s may connect to %s, which no version declares", from.Name, to.Name)
			}
		}
	}
}

// checkSuccess requires that an apply which reports success has its own version ready.
func (j *judge) checkSuccess(view store.Snapshot, p Project) {
	pods := readState(view).pods
	for _, app := range p.Apps {
		isOwn := func(pod *corev1.Pod) bool {
			return findWorkload(pod) == app.Name && isWorking(pod) && readVariable(pod, "VERSION") == app.FormatVersion()
		}
		if app.IsBroken || !slices.ContainsFunc(pods, isOwn) {
			j.report("an overtaken apply succeeds without a ready pod of %s", app.Name)
		}
	}
}

// checkResult requires that exactly the objects of p remain, and that all requests succeed.
func (j *judge) checkResult(view store.Snapshot, p Project) {
	j.checkInstances(view, p)
	j.reset(p)
	s := readState(view)
	j.addresses = map[string]string{}
	for _, to := range s.routes {
		if to.path == "/" {
			j.addresses[to.host] = j.router.findAddress(to)
		}
	}
	j.check(s)

	for _, o := range listObjects(view) {
		if strings.Contains(o.Name(), "retiring") || strings.Contains(o.Name(), "rollout") {
			j.report("%s is left over", o.Key())
		}
	}
	for _, app := range p.Apps {
		isOwn := func(pod *corev1.Pod) bool { return findWorkload(pod) == app.Name && isWorking(pod) }
		if i := slices.IndexFunc(s.pods, isOwn); i >= 0 && readVariable(s.pods[i], "TOKEN") != fmt.Sprint("value-", app.Secret) {
			j.report("%s has the token of another version", s.pods[i].Name)
		}

		deployment, _ := view.Get(api.Deployment.Key(namespace, app.Name))
		if app.HasAutoscaler && j.scaled[app.ID] && *decode[appsv1.Deployment](deployment).Spec.Replicas != ScaledReplicas {
			j.report("%s lacks the pods that its autoscaler has chosen", app.Name)
		}
	}
	for _, pod := range s.pods {
		isWanted := func(a *App) bool {
			isOwn := a.Name == findWorkload(pod) && (a == p.Hook || a.Selector == pod.Labels["app"])
			return isOwn || a.Instance.formatName("") == findWorkload(pod)
		}
		if pod.Status.Phase == corev1.PodRunning && !slices.ContainsFunc(p.listCallers(), isWanted) {
			j.report("pod %s is left over", pod.Name)
		}
	}
	for name, service := range s.services {
		isWanted := func(a *App) bool {
			hasForm := len(service.Spec.Ports) == len(a.listPorts()) && service.Spec.Selector["app"] == a.Selector && service.Spec.Selector["track"] == a.Track
			return a.Instance.formatName("") == name || (a.Service == name && hasForm)
		}
		if name != api.APIServiceName && !slices.ContainsFunc(p.listCallers(), isWanted) {
			j.report("Service %s is left over, or has not reached its form: %v", name, service.Spec)
		}
	}
}
