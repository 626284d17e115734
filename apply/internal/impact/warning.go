package impact

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/warning"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// predictProblems warns of what the cluster will accept, but not do as the documents suggest.
func (p *assessor) predictProblems(ctx context.Context) error {
	in := p.buildWarningInput()
	warnings := &p.result.Warnings
	if p.Repairs == 0 {
		warnings.Add(warning.CheckIssuers(in.Changes)...)
		warnings.Add(warning.CheckHeadlessPorts(in.Changes)...)
		if err := p.warnOfTerminatingClaims(ctx); err != nil {
			return err
		}
	}
	p.warnOfStaleReaders()
	p.warnOfUnseenEdits()
	p.warnAboutPredecessors()

	var namespaces []string
	for _, r := range p.result.Rollouts {
		if r.Starts > 0 && !r.Provisioned {
			namespaces = append(namespaces, r.Key.Namespace)
		}
	}
	found, err := warning.CheckQuotas(ctx, in, slices.DeleteFunc(namespaces, p.Cluster.LacksNamespace))
	if err != nil {
		return err
	}
	warnings.Add(found...)

	// The autoscalers and provisioners of a Kubernetes cluster are unknown.
	if err := p.checkNeeds(); err != nil || !p.Target.ServesWritKinds() {
		return err
	}
	found, err = warning.CheckRunnable(in)
	warnings.Add(found...)
	return err
}

func (p *assessor) buildWarningInput() warning.Input {
	in := warning.Input{Client: p.Cluster.Client, Facts: p.Facts, Observe: p.input.Observe}
	for _, it := range p.Provisioned {
		in.Provisioned = append(in.Provisioned, it.Result)
	}

	actions := map[plan.Action]warning.Action{plan.Create: warning.Create, plan.Replace: warning.Create, plan.Update: warning.Update, plan.Delete: warning.Delete}

	for _, it := range p.Items {
		in.Changes = append(in.Changes, warning.Change{Key: it.Key, Action: actions[it.Action], Live: it.Live, Result: it.Result})
	}
	return in
}

// warnOfStaleReaders warns of pods that go on with values which the plan changes: what is
// Read as environment is read once, when a container starts.
func (p *assessor) warnOfStaleReaders() {
	rolled := map[object.Key]bool{}
	for _, it := range p.Items {
		for _, c := range it.Changes {
			rolled[it.Key] = rolled[it.Key] || strings.HasPrefix(c.Path, ".spec.template")
		}
	}
	for _, source := range p.Items {
		if source.Action != plan.Update || source.Key.Group != "" || source.Key.Kind != api.ConfigMap.Kind && source.Key.Kind != api.Secret.Kind {
			continue
		}
		if lower.IsVariableLogin(source.Document) { // the old login stays valid
			continue
		}

		var names []string
		for _, it := range p.Items {
			spec, n := workload.ReadPods(it.Result)
			keepsPods := spec != nil && n > 0 && it.Action != plan.Create && !rolled[it.Key]
			followsValues := spec != nil && render.RestartsForValues(it.Result) || manifest.HasKind(it.Key, api.Job) // a Job runs once
			if keepsPods && it.Key.Namespace == source.Key.Namespace && readsEnvironment(it.Result, source.Key) && !followsValues {
				names = append(names, it.Key.String())
			}
		}
		if len(names) > 0 {
			p.result.Warnings.Add(fmt.Sprintf("%s provides environment variables to %s: running pods keep the old values until they restart; "+
				"run 'kubectl rollout restart' after the apply, or rename the %s with each change", source.Key, display.ListSome(names), source.Key.Kind))
		}
	}
}

func readsEnvironment(workload object.Object, k object.Key) bool {
	if !bytes.Contains(workload.JSON(), []byte(k.Name)) {
		return false // saves decoding it
	}
	return slices.ContainsFunc(reference.List(workload, reference.Environment), func(r reference.Reference) bool { return r.Target == k })
}

// warnOfUnseenEdits names the workloads that go on reading a copy of an edited ConfigMap.
func (p *assessor) warnOfUnseenEdits() {
	for _, d := range p.Drift {
		if d.Class != plan.Edited || !manifest.HasKind(d.Key, api.ConfigMap) || !diff.Contains(".data", d.Path) {
			continue
		}

		readsCopy := func(r reference.Reference) bool { return manifest.IsCopyOf(r.Target, d.Key) }
		for _, it := range p.Items {
			if !it.ReplacesPods() && order.IsLongRunning(it.Live) && slices.ContainsFunc(reference.ListDataSources(it.Live), readsCopy) {
				p.result.Warnings.Add(fmt.Sprintf(
					"the edit of %s does not reach %s, which reads a copy; make the change in the documents, and apply", d.Key, it.Key))
			}
		}
	}
}

// warnAboutPredecessors says, for each tool whose objects the plan adopts, how to
// keep that tool from deleting them. Writ does not change another tool's records.
func (p *assessor) warnAboutPredecessors() {
	for _, it := range p.Items {
		if !p.Adopt || it.Document.IsZero() || it.Live.IsZero() || p.Record.Holds(it.Live) {
			continue
		}
		p.result.Warnings.Add(describePredecessors(it.Live)...)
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
