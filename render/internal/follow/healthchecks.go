package follow

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// inventory is what an entry point deploys, directly or through others.
type inventory struct {
	objects    map[object.Key]render.Document
	namespaces map[string]bool
	// lacksManifests and lacksCharts say what could not be built in full.
	lacksManifests, lacksCharts bool
	// usesOperator means that a custom resource may create further objects.
	usesOperator bool
}

func (t *tree) takeInventory(e *entry) inventory {
	all := inventory{objects: map[object.Key]render.Document{}, namespaces: map[string]bool{}}
	for _, r := range t.resolved {
		if !r.descendsFrom(e) {
			continue
		}

		isComplete := r.isBuilt() && len(r.warnings) == 0
		for _, b := range r.builds {
			if b.bundle == nil {
				continue
			}
			hasOmissions := slices.ContainsFunc(b.bundle.Warnings, func(d diag.Diagnostic) bool { return d.Code == lang.CodeNotFollowed })
			isComplete = isComplete && !hasOmissions && len(b.lacks) == 0
			for _, d := range b.bundle.Documents {
				all.objects[d.Object.Key()] = d
				all.namespaces[d.Object.Namespace()] = true
				all.usesOperator = all.usesOperator || isForOperator(d)
			}
		}

		if r.kind == helmRelease {
			all.lacksCharts = all.lacksCharts || !isComplete
		} else {
			all.lacksManifests = all.lacksManifests || !isComplete
		}
	}
	return all
}

func (e *entry) descendsFrom(other *entry) bool {
	return e != nil && (e == other || e.parent.descendsFrom(other))
}

// checkHealthChecks warns of the health checks that would never pass. With spec.wait,
// Flux ignores the list.
func (t *tree) checkHealthChecks() (warnings diag.List) {
	for _, e := range t.entries {
		if e.kind != kustomization || isTrue(e.spec.Get("wait")) {
			continue
		}
		for _, ref := range e.spec.Get("healthChecks").Items {
			warnings = append(warnings, t.checkHealthCheck(e, ref)...)
		}
	}
	return warnings
}

func (t *tree) checkHealthCheck(e *entry, ref lang.Value) diag.List {
	group, _ := path.Split(cmp.Or(ref.Get("apiVersion").Text, "apps/v1"))
	want := object.Key{Group: strings.TrimSuffix(group, "/"), Kind: ref.Get("kind").Text, Namespace: ref.Get("namespace").Text, Name: ref.Get("name").Text}
	indexed := want
	indexed.Namespace = cmp.Or(want.Namespace, "default")
	if t.mayExist(indexed) || !t.isRoot(t.root) {
		return nil
	}

	own := t.takeInventory(e)
	isFlux := isFluxGroup(want.Group)
	_, isClusterScoped := own.objects[object.Key{Group: want.Group, Kind: want.Kind, Name: want.Name}]
	if isClusterScoped || own.lacksManifests || own.lacksCharts && !isFlux {
		return nil
	}

	w := e.describe(codeReference, ref.Pos, "checks the health of "+want.String()+", which it does not deploy", "name an object that it deploys, or set wait: true instead")
	isInOwnNamespace := want.Namespace != "" && own.namespaces[want.Namespace]
	if suggestObject(&w, want, own.objects) || isFlux || isInOwnNamespace && !own.usesOperator {
		return diag.List{w}
	}
	return nil
}
