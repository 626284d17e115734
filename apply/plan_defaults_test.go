package apply_test

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
)

func TestDefaultsJoinTheNextRealChange(t *testing.T) {
	t.Parallel()
	const reads = `,"envFrom":[{"configMapRef":{"name":"settings"}},{"secretRef":{"name":"token"}}]`
	type version struct {
		image, key, value, token string
		replicas                 string
	}
	first := version{image: "web:1", key: "k", value: "1", token: "first", replicas: "2"}

	build := func(v version, edit func(workload string) string) *render.Bundle {
		web := strings.Replace(deployment("web", v.image, reads), `"replicas":2`, `"replicas":`+v.replicas, 1)
		return bundle(t, service("web"), configMap("settings", v.key, v.value), formatToken(v.token), edit(web))
	}
	skipAll := func(doc string) string {
		return annotateDocument(doc, api.AnnotationSkipDefaults, "drain, readiness, restart")
	}
	asWritten := func(doc string) string { return doc }

	for name, c := range map[string]struct {
		edit     func(*version)
		restarts bool
	}{
		"nothing":      {func(*version) {}, false},
		"replicas":     {func(v *version) { v.replicas = "3" }, false},
		"image":        {func(v *version) { v.image = "web:2" }, true},
		"value":        {func(v *version) { v.value = "2" }, true},
		"key":          {func(v *version) { v.key = "other" }, true},
		"Secret value": {func(v *version) { v.token = "second" }, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.apply(build(first, skipAll))

			next := first
			c.edit(&next)
			w.apply(build(next, asWritten))
			w.expectSettled(build(next, asWritten))

			template, _ := api.PodTemplate(w.get(api.Deployment.Key("default", "web")))
			main := template.Spec.Containers[0]
			for what, isSet := range map[string]bool{
				"drain": main.Lifecycle != nil, "readiness": main.ReadinessProbe != nil,
			} {
				if isSet != c.restarts {
					t.Errorf("it has the default %s: %t, want %t", what, isSet, c.restarts)
				}
			}
		})
	}
}

func TestWorkloadKeepsDefaultsThatNoLongerApply(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.apply(bundle(t, service("web"), deployment("web", "web:1", "")))

	expectRestarts(t, w.apply(bundle(t, deployment("web", "web:1", ""))))
	expectRestarts(t, w.plan(bundle(t, annotateDocument(deployment("web", "web:1", ""), api.AnnotationSkipDefaults, "readiness"))), "web")
}

func TestWrittenProbeIsARealChange(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.apply(bundle(t, deployment("web", "web:1", "")))

	likeDefault := `,"readinessProbe":{"tcpSocket":{"port":8080},"periodSeconds":2}`
	expectRestarts(t, w.plan(bundle(t, service("web"), deployment("web", "web:1", likeDefault))), "web")
}

func TestAdoptionAddsNoDefault(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.create(deployment("web", "web:1", ""))

	p, err := apply.Compute(t.Context(), w.user, bundle(t, service("web"), deployment("web", "web:1", "")), apply.Options{Release: "app", Adopt: true})
	w.check(err)
	expectRestarts(t, p)
}
