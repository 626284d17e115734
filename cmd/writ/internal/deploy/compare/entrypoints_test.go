package compare

import (
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

func parseYAMLObject(t *testing.T, text string) object.Object {
	t.Helper()
	data, err := yaml.YAMLToJSON([]byte(text))
	if err != nil {
		t.Fatal(err)
	}

	o, err := object.Parse(data)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func formatKustomization(spec string) string {
	return "{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: apps}, spec: {" + spec + "}}"
}

func formatApplication(metadata, spec string) string {
	return "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: apps, " + metadata + "}, spec: {" + spec + "}}"
}

const helmRelease = "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: apps}}"

// listBuildsOf returns the build of an entry point, or none if entryPoint is empty.
func listBuildsOf(t *testing.T, entryPoint string, objects ...object.Object) []project.Build {
	t.Helper()
	if entryPoint == "" {
		return nil
	}

	b := project.Build{EntryPoint: parseYAMLObject(t, entryPoint),
		Bundle: render.FromObjects(objects)}
	return []project.Build{b}
}

// The expected values follow the documentation of Flux for prune and deletionPolicy.
func TestRemovedObjectIsDeletedOrOrphaned(t *testing.T) {
	claim := parseYAMLObject(t, "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {namespace: shop, name: data}}")
	prunes := formatKustomization("prune: true")
	keeps := formatKustomization("prune: false")

	for _, c := range []struct {
		name, before, after string
		isDeleted           bool
	}{
		{"it prunes", prunes, prunes, true},
		{"it does not prune", keeps, keeps, false},
		{"the change turns pruning on", keeps, prunes, true},
		{"the change turns pruning off", prunes, keeps, false},
		{"another field has a wrong type", prunes, formatKustomization("prune: true, force: [1]"), true},
		{"a deleted entry point prunes", prunes, "", true},
		{"a deleted entry point does not prune", keeps, "", false},
		{"the policy Orphan", formatKustomization("prune: true, deletionPolicy: Orphan"), "", false},
		{"the policy Delete", formatKustomization("prune: false, deletionPolicy: Delete"), "", true},
		{"the policy MirrorPrune", formatKustomization("prune: false, deletionPolicy: MirrorPrune"), "", false},
		{"the policy applies only to a deletion", prunes, formatKustomization("prune: true, deletionPolicy: Orphan"), true},
		{"a HelmRelease", helmRelease, helmRelease, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := &part{before: listBuildsOf(t, c.before, claim), after: listBuildsOf(t, c.after)}
			risk := review.Risk{Category: review.Deletion,
				Key: claim.Key()}

			p.adjustRisk(&risk)

			want := review.Orphaned
			if c.isDeleted {
				want = review.Deletion
			}
			if risk.Category != want {
				t.Errorf("got the category %v, want %v", risk.Category, want)
			}
		})
	}
}

func TestImmutableFieldNeedsForce(t *testing.T) {
	for _, c := range []struct {
		name, entryPoint, annotations string
		isRefused                     bool
	}{
		{"Flux", formatKustomization(""), "", true},
		{"Flux with force", formatKustomization("force: true"), "", false},
		{"Flux with an annotation", formatKustomization(""), "kustomize.toolkit.fluxcd.io/force: Enabled", false},
		{"Helm", helmRelease, "kustomize.toolkit.fluxcd.io/force: enabled", true},
		{"Argo CD", formatApplication("", ""), "", true},
		{"Argo CD with only Replace", formatApplication("", "syncPolicy: {syncOptions: [Replace=true]}"), "", true},
		{"Argo CD with an annotation", formatApplication("", ""), "argocd.argoproj.io/sync-options: 'Force=true,Replace=true'", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			job := parseYAMLObject(t, "{apiVersion: batch/v1, kind: Job, metadata: {namespace: shop, name: a, annotations: {"+c.annotations+"}}}")
			p := &part{after: listBuildsOf(t, c.entryPoint, job)}
			risk := review.Risk{Category: review.Replacement, Field: ".spec.template",
				Key: job.Key()}

			p.adjustRisk(&risk)

			if (risk.Gate != "") != c.isRefused {
				t.Errorf("got the refusal %q, want one: %t", risk.Gate, c.isRefused)
			}
		})
	}
}

func TestDeletionOfApplicationCascades(t *testing.T) {
	for _, c := range []struct {
		name, finalizer string
		want            bool
	}{
		{"no finalizer", "", false},
		{"the finalizer", "resources-finalizer.argocd.argoproj.io", true},
		{"in the background", "resources-finalizer.argocd.argoproj.io/background", true},
		{"another finalizer", "post-delete-finalizer.argocd.argoproj.io", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			application := parseYAMLObject(t, formatApplication("finalizers: ["+c.finalizer+"]", ""))
			if got := deletesOwnObjects(application); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}
