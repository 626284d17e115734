package apply

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
)

// warnAboutPredecessors says, for each tool whose objects the plan adopts, how to
// keep that tool from deleting them. Writ does not change another tool's records.
func (p *planner) warnAboutPredecessors() {
	for _, it := range p.items {
		if !p.options.Adopt || it.doc.IsZero() || it.live.IsZero() || p.release.Holds(it.live) {
			continue
		}
		for _, warning := range describePredecessors(it.live) {
			if !slices.Contains(p.warnings, warning) {
				p.warnings = append(p.warnings, warning)
			}
		}
	}
}

func describePredecessors(live object.Object) (warnings []string) {
	labels, annotations := live.Meta().Labels, live.Meta().Annotations
	warn := func(tool, risk, remedy string) {
		warnings = append(warnings, fmt.Sprintf("%s still lists the adopted objects, and %s; %s", tool, risk, remedy))
	}
	for _, flux := range []struct{ kind, prefix string }{{"HelmRelease", "helm"}, {"Kustomization", "kustomize"}} {
		if name, namespace := labels[flux.prefix+".toolkit.fluxcd.io/name"], labels[flux.prefix+".toolkit.fluxcd.io/namespace"]; name != "" {
			warn("Flux "+flux.kind+" "+namespace+"/"+name, "may revert or delete them",
				fmt.Sprintf("run 'flux suspend %s %s -n %s' before this apply, and delete it only while it is suspended", strings.ToLower(flux.kind), name, namespace))
		}
	}
	if name := annotations["meta.helm.sh/release-name"]; name != "" {
		namespace := cmp.Or(annotations["meta.helm.sh/release-namespace"], live.Namespace())
		warn("Helm release "+namespace+"/"+name, "'helm uninstall' would delete them",
			fmt.Sprintf("after this apply, remove only its record: kubectl delete secret -n %s -l owner=helm,name=%s", namespace, name))
	}
	tracked, _, _ := strings.Cut(annotations["argocd.argoproj.io/tracking-id"], ":")
	if name := cmp.Or(tracked, labels["argocd.argoproj.io/instance"]); name != "" || isManagedBy(live, "argocd-controller") {
		name = strings.Replace(cmp.Or(name, labels["app.kubernetes.io/instance"], "NAME"), "_", "/", 1)
		warn("Argo CD Application "+name, "may revert or delete them", fmt.Sprintf("run 'argocd app delete %s --cascade=false' before this apply", name))
	}
	return warnings
}

func isManagedBy(o object.Object, manager string) bool {
	entries, _ := ownership.ReadEntries(o) // the transfer of its fields reports an error
	return slices.ContainsFunc(entries, func(e ownership.Entry) bool { return e.Manager == manager })
}
