package changes

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/store"
)

// checkData finds a write that stops a server or deletes a claim without a reason in the documents.
func (j *judge) checkData(before, after store.Snapshot) {
	if len(j.history) == 0 {
		return
	}

	isDeleted := func(k object.Key) bool {
		old, existed := before.Get(k)
		next, exists := after.Get(k)
		return existed && (!exists || next.Meta().UID != old.Meta().UID || next.Meta().DeletionTimestamp != old.Meta().DeletionTimestamp)
	}

	for _, name := range j.history.ListSteadyInstances("") {
		if isDeleted(api.Pod.Key(namespace, name+"-0")) {
			j.report("the server of %s stops, although no version changes it", name)
		}
	}
	for id, claim := range j.claims {
		switch {
		case !isDeleted(claim):
		case !j.history.MayDelete(id):
			j.report("%s is deleted, although no version asks for that", claim)
		case !slices.Contains(j.accepted, "delete:pvc/"+claim.Name):
			j.report("%s is deleted, although nobody has accepted that", claim)
		}
	}
}

// checkInstances requires that each app of a version that has succeeded runs on its own data.
func (j *judge) checkInstances(view store.Snapshot, p Project) {
	for id := range j.claims {
		if j.history.MayDelete(id) {
			delete(j.claims, id)
		}
	}

	for _, server := range p.listServers() {
		if !server.hasData() {
			continue
		}

		key := api.PersistentVolumeClaim.Key(namespace, server.formatName(""))
		j.claims[server.ID] = key
		claim, exists := view.Get(key)
		if !exists || claim.Meta().DeletionTimestamp != "" {
			j.report("%s is missing, or is being deleted", key)
		} else if size := decode[corev1.PersistentVolumeClaim](claim).Status.Capacity.Storage(); size.Value() < int64(server.Size)<<20 {
			j.report("%s has the size %s instead of %dMi", key, size, server.Size)
		}
	}

	s := readState(view)
	for _, app := range p.Apps {
		if app.Instance.hasData() && !s.usesInstance(&app) {
			j.report("%s does not use the instance %s", app.Name, app.Instance.formatName(""))
		}
	}
}

// usesInstance reports whether a working pod of an app gets answers from the app's instance.
func (s *state) usesInstance(app *App) bool {
	return slices.ContainsFunc(s.pods, func(pod *corev1.Pod) bool {
		isOwn := isWorking(pod) && pod.DeletionTimestamp == nil && readVariable(pod, "ID") == fmt.Sprint(app.ID)
		call := listCalls(pod)[app.Instance.formatRole()]
		return isOwn && call.service == app.Instance.formatName("") && s.explainFailure(pod, call, map[*corev1.Pod]bool{}) == ""
	})
}
