package systemtest

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/changes"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
)

// This file gives a generated project its shape: manifests or a chart, autoscalers, and another release.

func (r *trafficRun) writeFile(name, text string) {
	harness.WriteFile(r.t.(*testing.T), name, text)
}

func (r *trafficRun) writeProject(p changes.Project) {
	chart, manifests := p.Format(r.cluster.describePods(r.namespace))
	if r.cluster.ingress == "" {
		manifests += r.fillTemplate("client.yaml", p)
	}
	if r.cluster.ingress == "" || p.Partner != nil {
		manifests += r.fillTemplate("entry.yaml", p)
	}

	units := "manifests: {entry: manifests}"
	if p.IsChart {
		units += ", app: {entry: chart}"
		r.writeChart(r.qualifyHosts(chart))
	}

	r.writeFile(filepath.Join(r.project, "manifests", "apps.yaml"), r.qualifyHosts(manifests))
	r.writeFile(filepath.Join(r.project, "writ.yaml"), fmt.Sprintf("{name: %s, namespace: %s, units: {%s}}\n", p.FormatRelease(), r.namespace, units))
	maps.DeleteFunc(r.scaled, func(id int, _ bool) bool { return p.Find(id) == nil })
}

// writeChart replaces the workload and the Service of the chart that 'helm create' writes.
func (r *trafficRun) writeChart(documents string) {
	dir := filepath.Join(r.project, "chart")
	if _, err := os.Stat(dir); err != nil {
		must(r.t, os.MkdirAll(r.project, 0o755))
		r.run("helm create " + dir)
		r.writeFile(filepath.Join(dir, "templates", "service.yaml"), r.fillTemplate("password.yaml", changes.Project{Apps: make([]changes.App, 1)}))
	}
	r.writeFile(filepath.Join(dir, "templates", "deployment.yaml"), documents)
}

// qualifyHosts keeps the routes of parallel sequences apart.
func (r *trafficRun) qualifyHosts(text string) string {
	return strings.ReplaceAll(text, ".example.com", "."+r.namespace+".example.com")
}

func (r *trafficRun) fillTemplate(name string, p changes.Project) string {
	text, err := os.ReadFile(filepath.Join("testdata", "changes", name))
	must(r.t, err)

	first := p.Apps[0]
	return "---\n" + strings.NewReplacer(
		"$NAMESPACE", r.namespace,
		"$FIRST_PORT", cmp.Or(first.PortName, "http"),
		"$FIRST_NAME", first.Name,
		"$FIRST_ID", strconv.Itoa(first.ID),
	).Replace(string(text))
}

// install deploys the first version. Unless sync applies it, Helm installs a chart and Writ adopts it.
func (r *trafficRun) install(commit changes.Commit) error {
	p := commit.Project
	r.applyPartner(p, false)

	var installed string
	if p.IsChart && !r.usesSync {
		r.run(fmt.Sprintf("helm install app %s -n %s", filepath.Join(r.project, "chart"), r.namespace))
		r.run("kubectl wait deployments --all --for=condition=Available --timeout=3m -n " + r.namespace)
		r.judge.noteHelm()
		installed = r.describeChart(p)
	}

	if err := r.deploy(commit); err != nil {
		return err
	}
	if installed != "" && r.describeChart(p) != installed {
		r.judge.reportf("the adoption has changed\n%s\nto\n%s", installed, r.describeChart(p))
	}

	r.applyPartner(p, true)
	r.scaleUp(p)
	return nil
}

// describeChart returns the generated password of the chart, and its pods except those that need
// a binding or the labels that an Offer admits.
func (r *trafficRun) describeChart(p changes.Project) string {
	selector := "app.kubernetes.io/instance=app"
	for i, app := range p.Apps {
		if app.Instance != (changes.Instance{}) || i == 0 && p.Partner != nil {
			selector += fmt.Sprint(",id!=app-", app.ID)
		}
	}

	return r.run("kubectl get pods -o name -l "+selector+" -n "+r.namespace) +
		r.run("kubectl get secret password -o jsonpath={.data} -n "+r.namespace)
}

// applyPartner applies the other release, if there is one and it has changed. It needs no consent.
func (r *trafficRun) applyPartner(p changes.Project, isCalling bool) {
	if p.Partner == nil {
		return
	}

	documents := p.FormatPartner(r.cluster.describePods(r.namespace), isCalling)
	if documents == r.partner {
		return
	}
	r.partner = documents

	dir := r.project + "-partner"
	r.writeFile(filepath.Join(dir, "writ.yaml"), fmt.Sprintf("{name: partner, namespace: %s}\n", r.namespace))
	r.writeFile(filepath.Join(dir, "partner.yaml"), documents)
	if output, err := r.runWrit(r.t.Context(), "apply", dir, "--yes"); err != nil {
		r.judge.reportf("the apply of the other release fails: %v\n%s", err, output)
	}
}

// scaleUp does what the autoscalers would, if they had metrics.
func (r *trafficRun) scaleUp(p changes.Project) {
	r.scaled = map[int]bool{}
	for _, app := range p.Apps {
		if app.HasAutoscaler {
			r.scaled[app.ID] = true
			r.run(fmt.Sprintf("kubectl scale deployment %s --replicas=%d -n %s", app.Name, changes.ScaledReplicas, r.namespace))
			r.run(fmt.Sprintf("kubectl rollout status deployment %s --timeout=3m -n %s", app.Name, r.namespace))
		}
	}
}

func (r *trafficRun) checkAutoscaled(p changes.Project) {
	for _, app := range p.Apps {
		if !r.scaled[app.ID] {
			continue
		}

		got := r.run(fmt.Sprintf("kubectl get deployment %s -o jsonpath={.spec.replicas} -n %s", app.Name, r.namespace))
		if got != strconv.Itoa(changes.ScaledReplicas) {
			r.judge.reportf("%s has %s replicas, and its autoscaler had chosen %d", app.Name, got, changes.ScaledReplicas)
		}
	}
}
