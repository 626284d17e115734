// Package takeover moves a Helm release into a project. It writes a unit with the release's chart and
// values, proposes Dependencies, and adopts the running objects. It restarts nothing, and can be
// repeated after a refusal: it keeps a unit that it has written.
package takeover

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/source/declare"
	"github.com/writ-dev/writ/cmd/writ/internal/source/fetch"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/chartaccess"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/lint"
	"github.com/writ-dev/writ/render/project"
)

// Options say what is taken over.
type Options struct {
	// Release is the name of the Helm release, and Namespace that of its records.
	Release, Namespace string
	// Dir is the project's directory, which need not exist.
	Dir string
	// Chart is a repository's URL, a directory or an archive. Without it, the chart comes from Helm's record.
	Chart string
	// Config opens the project.
	Config project.Config
	Fetch  fetch.Options
	Apply  deploy.Options
}

// takeover is one call of Run.
type takeover struct {
	Options
	writer
	cluster *deploy.Cluster
	helm    *release
}

// Run takes a release over. Helm no longer lists it afterwards.
func Run(ctx context.Context, connector deploy.Connector, o Options) (err error) {
	t := &takeover{Options: o, ui: connector.UI}
	if t.cluster, err = connector.ConnectToNamespace(ctx, &t.Namespace); err != nil {
		return err
	}
	defer t.cluster.Close()

	if t.helm, err = readRelease(ctx, t.cluster, t.Namespace, t.Release); err != nil {
		return err
	}
	if err := t.checkFlux(ctx); err != nil {
		return err
	}

	isKubernetes, err := inspect.IsKubernetes(ctx, t.cluster.Direct)
	if err != nil {
		return err
	}
	if isKubernetes {
		connector.DefaultTarget = check.Kubernetes
	}

	if err := t.writeProject(ctx, isKubernetes); err != nil {
		return err
	}
	if err := t.adopt(ctx, connector); err != nil {
		return err
	}

	if err := t.helm.retire(ctx, t.cluster); err != nil {
		return err
	}
	t.ui.Step("note", "Helm no longer lists %s; its records are the Secrets with the label owner=%s", t.Release, retiredOwner)
	return nil
}

// checkFlux refuses a release that Flux would install again.
func (t *takeover) checkFlux(ctx context.Context) error {
	if len(t.helm.objects) == 0 {
		return nil
	}

	const group = "helm.toolkit.fluxcd.io"
	labels := t.helm.objects[0].Meta().Labels
	k := object.Key{Group: group, Kind: "HelmRelease", Namespace: labels[group+"/namespace"], Name: labels[group+"/name"]}
	if k.Name == "" {
		return nil
	}

	owner, err := t.cluster.Get(ctx, k)
	if err != nil || (reference.Node{Value: owner.Tree()}).IsTrue("spec.suspend") {
		return nil // the plan warns of Flux in any case
	}
	return newError(fmt.Sprintf("run 'flux suspend helmrelease %s -n %s' first", k.Name, k.Namespace), "Flux still manages the Helm release %s", t.Release)
}

func (t *takeover) open() (*project.Project, error) {
	t.Config.Path = t.Dir
	return project.Open(t.Config)
}

// writeProject adds the unit, unless the project has it.
func (t *takeover) writeProject(ctx context.Context, isKubernetes bool) (err error) {
	isNew, err := t.checkProject()
	if err != nil || !isNew {
		return err
	}

	if err := os.MkdirAll(t.Dir, 0o755); err != nil {
		return err
	}
	if t.root, err = os.OpenRoot(t.Dir); err != nil {
		return err
	}
	defer t.root.Close()

	u, err := t.describeCluster(ctx, isKubernetes)
	if err != nil {
		return err
	}
	if err := t.writeChart(t.helm, t.Chart, &u); err != nil {
		return err
	}
	if err := t.writeValues(ctx, t.helm, &u); err != nil {
		return err
	}

	if _, err := t.root.Stat(render.ProjectFile); err != nil {
		if err := t.create(render.ProjectFile, fmt.Appendf(nil, "name: %s\nnamespace: %s\n", declare.QuoteYAML(t.Release), declare.QuoteYAML(t.helm.Namespace)), 0o644); err != nil {
			return err
		}
	}
	if err := t.setField(u, "units", t.Release); err != nil {
		return err
	}
	t.ui.Step("wrote", "the unit %s in %s", t.Release, render.ProjectFile)

	if err := t.fetchCharts(ctx); err != nil {
		return err
	}
	return t.proposeDependencies(ctx, isKubernetes)
}

// checkProject reports whether the unit is yet to be written, and refuses a project that cannot take it.
func (t *takeover) checkProject() (isNew bool, _ error) {
	if _, err := os.Stat(filepath.Join(t.Dir, render.ProjectFile)); err == nil {
		p, err := t.open()
		if err != nil || slices.ContainsFunc(p.File.Units, func(u render.Unit) bool { return u.Name == t.Release }) {
			return false, err
		}
		if len(p.File.Units) == 0 || len(p.File.Environments) > 0 || p.File.Namespace != t.helm.Namespace {
			return false, newError("choose a new directory; its unit can move into this project later",
				"the project in %s can take the release only if it has units, no environments, and the namespace %s", t.Dir, t.helm.Namespace)
		}
	}

	if t.Chart == "" && t.helm.hasSubcharts() {
		return false, newError("pass the URL of its repository, or its directory or archive, with --chart",
			"the chart %s %s has subcharts, which Helm does not record", t.helm.readChartField("name"), t.helm.readChartField("version"))
	}
	return true, nil
}

func (t *takeover) fetchCharts(ctx context.Context) error {
	t.Config.Path = t.Dir
	return fetch.Missing(ctx, t.Config, []string{t.Dir}, t.Fetch)
}

// describeCluster returns a unit with the capabilities that Helm has rendered the chart for.
func (t *takeover) describeCluster(ctx context.Context, isKubernetes bool) (u unit, _ error) {
	for _, o := range t.helm.objects {
		if _, isBuiltIn := api.Lookup(o.Group(), o.Kind()); !isBuiltIn && strings.Contains(o.Group(), ".") && !strings.HasSuffix(o.Group(), "authorization.k8s.io") {
			u.Helm.APIVersions = append(u.Helm.APIVersions, o.APIVersion(), o.APIVersion()+"/"+o.Kind())
		}
	}
	slices.Sort(u.Helm.APIVersions)
	u.Helm.APIVersions = slices.Compact(u.Helm.APIVersions)

	version, err := t.cluster.Version(ctx)
	if isKubernetes {
		u.Helm.KubeVersion = version.Major + "." + strings.TrimSuffix(version.Minor, "+")
	}
	return u, err
}

// proposeDependencies declares the addresses in the chart's settings that lead out of it.
func (t *takeover) proposeDependencies(ctx context.Context, isKubernetes bool) error {
	p, err := t.open()
	if err != nil {
		return err
	}
	p.Mode = project.SkipChecks
	result, err := p.Load(ctx)
	if err != nil {
		return err
	}

	services, err := t.cluster.List(ctx, api.Service, api.ListOptions{})
	if apierrors.IsForbidden(err) {
		services, err = t.cluster.List(ctx, api.Service, api.ListOptions{Namespace: t.helm.Namespace})
	}
	if err != nil {
		return err
	}

	b := chartaccess.Predict(result.Environments[0].Bundle)
	known := slices.Concat(render.FromObjects(services.Items).Documents, b.Documents)

	var text strings.Builder
	namesHosts := false
	for _, u := range lint.ListAddresses(known) {
		label := strings.NewReplacer(".", "-").Replace(cmp.Or(u.External, u.Service.Name))
		text.WriteString(declare.Dependency{Consumer: u.Consumer, Label: fmt.Sprint(label, "-", u.Port), Target: "{" + u.Target + "}"}.FormatDocument())
		namesHosts = namesHosts || strings.Contains(u.Target, "host: ")
		t.ui.Step("proposed", "%s/%s may reach %s:%d", u.Consumer.Kind, u.Consumer.Name, cmp.Or(u.External, u.Service.Namespace+"/"+u.Service.Name), u.Port)
	}
	if text.Len() == 0 {
		return nil
	}

	name := t.Release + ".dependencies.yaml"
	if err := cmp.Or(t.create(name, []byte(text.String()), 0o644), t.setField(unit{Entry: name}, "units", t.Release+"-dependencies")); err != nil {
		return err
	}
	t.ui.Step("wrote", "%s", name)

	if namesHosts && isKubernetes {
		return t.setField(render.HostsAnyAddress, "kubernetes", "hosts")
	}
	return nil
}

// adopt applies the project, unless that would differ from what Helm has installed.
func (t *takeover) adopt(ctx context.Context, connector deploy.Connector) error {
	if err := t.fetchCharts(ctx); err != nil {
		return err
	}
	p, err := t.open()
	if err != nil {
		return err
	}

	t.Apply.Adopt = true
	change, err := connector.Prepare(ctx, p, nil, t.Apply.Options)
	if err != nil {
		return err
	}
	defer change.Close()

	hint := fmt.Sprintf("see 'writ plan %s --adopt%s', and correct the unit; or apply with --adopt instead", shellword.Quote(t.Dir), change.FormatTargetFlag())
	for _, r := range change.Plan.Rollouts {
		if r.Stops > 0 && r.Path != "" {
			return newError(hint, "the takeover would restart %s, because %s differs from what runs", r.Key, r.Path)
		}
	}
	for _, o := range t.helm.objects {
		isAdopted := func(planned apply.ObjectPlan) bool {
			return planned.Key.Kind == o.Kind() && planned.Key.Name == o.Name()
		}
		if !slices.ContainsFunc(change.Plan.Objects, isAdopted) {
			return newError(hint, "the chart no longer renders %s %s, which Helm has installed", o.Kind(), o.Name())
		}
	}

	isAboutRecords := func(warning string) bool {
		return strings.HasPrefix(warning, "Helm release "+t.helm.Namespace+"/"+t.Release+" ")
	}
	change.Plan.Warnings = slices.DeleteFunc(change.Plan.Warnings, isAboutRecords)
	return change.Apply(ctx, t.Apply)
}
