package apply_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
)

// storingApp keeps its ID through all edits, so the judge knows what the planner must infer.
type storingApp struct {
	id                        int
	name, image, claim, shard string
	// storage is "claim", "template", "empty" or "".
	storage string
}

// locateData names the directory that the app's first pod writes to, or is "" if that does not last.
func (a storingApp) locateData() string {
	switch a.storage {
	case "claim":
		return a.claim + "/" + a.shard
	case "template":
		return a.claim + "-" + a.name + "-0/" + a.shard
	}
	return ""
}

func (a storingApp) listDocuments() []string {
	const size = `"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Mi"}}}`
	mounts := fmt.Sprintf(`,"volumeMounts":[{"name":%q,"mountPath":"/data/%d","subPath":%q}]`, a.claim, a.id, a.shard)
	kind, volumes, templates := "Deployment", "", ""
	var documents []string

	switch a.storage {
	case "claim":
		volumes = fmt.Sprintf(`,"volumes":[{"name":%q,"persistentVolumeClaim":{"claimName":%[1]q}}]`, a.claim)
		documents = append(documents, fmt.Sprintf(`{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":%q},%s}`, a.claim, size))
	case "template":
		kind = "StatefulSet"
		templates = fmt.Sprintf(`,"volumeClaimTemplates":[{"metadata":{"name":%q},%s}]`, a.claim, size)
	case "empty":
		volumes = fmt.Sprintf(`,"volumes":[{"name":%q,"emptyDir":{}}]`, a.claim)
	default:
		mounts = ""
	}

	return append(documents, fmt.Sprintf(`{"apiVersion":"apps/v1","kind":%q,"metadata":{"name":%q},"spec":{"selector":{"matchLabels":{"app":%[2]q}},
		"template":{"metadata":{"labels":{"app":%[2]q}},"spec":{"containers":[{"name":"main","image":%q%s}]%s}}%s}}`, kind, a.name, a.image, mounts, volumes, templates))
}

func editStoringApps(r *rand.Rand, apps []storingApp, serial int) []storingApp {
	chooseStorage := func() string { return []string{"claim", "claim", "template", "template", "empty", ""}[r.IntN(6)] }
	fresh := fmt.Sprint("n", serial)
	if len(apps) < 2 || r.IntN(8) == 0 {
		return append(apps, storingApp{id: serial, name: fresh, image: "app:1", claim: "c" + fresh, storage: chooseStorage()})
	}

	i := r.IntN(len(apps))
	switch a := &apps[i]; r.IntN(8) {
	case 0:
		return slices.Delete(apps, i, i+1)
	case 1:
		a.name = fresh
	case 2:
		a.claim = "c" + fresh
	case 3:
		a.shard = fresh
	case 4, 5:
		a.storage = chooseStorage()
	default:
		a.image = "app:" + fresh
	}
	return apps
}

// Consent is needed exactly when an app gets other storage, and no apply deletes a claim.
func TestStorageEdits(t *testing.T) {
	t.Parallel()
	var moves, harmless int

	for seed := range uint64(10) {
		w := newWorld(t)
		r := rand.New(rand.NewPCG(seed, 1))
		var apps []storingApp
		claims := map[string]string{}

		for step := range 20 {
			next := slices.Clone(apps)
			for edit := range 1 + r.IntN(2) {
				next = editStoringApps(r, next, 10*step+edit)
			}

			isMove := slices.ContainsFunc(apps, func(old storingApp) bool {
				i := slices.IndexFunc(next, func(a storingApp) bool { return a.id == old.id })
				return old.locateData() != "" && i >= 0 && next[i].storage != "" && next[i].locateData() != old.locateData()
			})
			if isMove {
				moves++
			} else {
				harmless++
			}

			w.applyStoringApps(next, isMove, fmt.Sprintf("seed %d: from %+v to %+v", seed, apps, next))
			w.expectClaims(next, claims)
			apps = next
		}
	}

	if moves < 20 || harmless < 20 {
		t.Errorf("the edits have only %d moves and %d harmless changes", moves, harmless)
	}
}

// applyStoringApps goes through a plan file that omits what is left behind.
func (w *world) applyStoringApps(apps []storingApp, isMove bool, description string) {
	w.t.Helper()

	documents := []string{configMap("settings", "k", "v")}
	for _, a := range apps {
		documents = append(documents, a.listDocuments()...)
	}
	b := bundle(w.t, documents...)

	p := w.plan(b)
	saved := savePlan(w.t.(*testing.T), p, func(p *apply.Plan) { p.LeftData = nil })
	_, err := applyWithoutWait(w.t.Context(), w.user, saved, apply.CommitOptions{})
	if isMove != (err != nil) || isMove != (len(p.Risks) > 0) {
		w.t.Fatalf("%s: is a move: %t, but got the risks %+v and the error %v", description, isMove, p.Risks, err)
	}

	if isMove {
		saved = savePlan(w.t.(*testing.T), p, func(*apply.Plan) {})
		_, err = applyWithoutWait(w.t.Context(), w.user, saved, apply.CommitOptions{Accept: acceptAll(p)})
		w.check(err)
	}
}

// expectClaims adds the claims of some apps to uids, and requires that all of uids still exist.
func (w *world) expectClaims(apps []storingApp, uids map[string]string) {
	w.t.Helper()

	for _, a := range apps {
		if a.storage == "claim" && uids[a.claim] == "" {
			uids[a.claim] = w.get(api.PersistentVolumeClaim.Key("default", a.claim)).Meta().UID
		}
	}
	for name, uid := range uids {
		claim := w.get(api.PersistentVolumeClaim.Key("default", name))
		if claim.IsZero() || claim.Meta().UID != uid || claim.Meta().DeletionTimestamp != "" {
			w.t.Fatalf("the claim %s is deleted", name)
		}
	}
}
