package stdlib_test

import (
	"fmt"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	corev1 "k8s.io/api/core/v1"
	security "k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
)

// renderRestricted returns the pods of a workload with podSecurity, on which both languages must
// agree. options is a part of a JSON object.
func renderRestricted(t *testing.T, definition, function, options string) (pods []*corev1.PodTemplateSpec) {
	t.Helper()

	options = `"image": "x:1", "podSecurity": "restricted", ` + options
	files := fstest.MapFS{
		"main.cue":     {Data: fmt.Appendf(nil, "import \"writ.dev/app\"\nx: app.#%s & {name: \"x\", %s}", definition, options)},
		"main.jsonnet": {Data: fmt.Appendf(nil, "(import 'writ.libsonnet').%s('x', {%s})", function, options)},
	}
	inCUE, err := frontend.Render(t.Context(), render.Options{FS: files, Entry: "main.cue"})
	must(t, err)
	inJsonnet, err := frontend.Render(t.Context(), render.Options{FS: files, Entry: "main.jsonnet"})
	must(t, err)
	if inCUE.Digest != inJsonnet.Digest {
		t.Fatalf("CUE gives\n%s\nand Jsonnet\n%s", inCUE.YAML(), inJsonnet.YAML())
	}

	for _, d := range inCUE.Documents {
		if template, _ := api.PodTemplate(d.Object); template != nil {
			pods = append(pods, template)
		}
	}
	return pods
}

const populatedMount = `"mounts": {"data": {"path": "/data", "emptyDir": {}, "populate": true}}`

func TestPodSecurityPassesRestricted(t *testing.T) {
	evaluator, err := policy.NewEvaluator(policy.DefaultChecks(), nil)
	must(t, err)
	level := security.LevelVersion{Level: security.LevelRestricted, Version: security.LatestVersion()}

	const containers = populatedMount + `, "sidecars": {"log": {"image": "l:1"}}, "initContainers": [{"name": "i", "image": "i:1"}],
		"pod": {"containers": [{"name": "extra", "image": "e:1"}]}, `
	for _, c := range []struct {
		definition, function, options string
		pods                          int
	}{
		{"App", "app", `"migrate": {"command": ["m"]}`, 2},
		{"StatefulApp", "statefulApp", `"securityContext": {"runAsUser": 101, "capabilities": {"add": ["NET_BIND_SERVICE"]}}`, 1},
		{"Worker", "worker", `"container": {"securityContext": {"readOnlyRootFilesystem": true}}`, 1},
		{"Job", "job", ``, 1},
		{"CronJob", "cronJob", `"schedule": "@daily"`, 1},
	} {
		t.Run(c.definition, func(t *testing.T) {
			pods := renderRestricted(t, c.definition, c.function, containers+c.options)
			if len(pods) != c.pods {
				t.Fatalf("got %d pods, want %d", len(pods), c.pods)
			}

			for _, pod := range pods {
				if result := policy.AggregateCheckResults(evaluator.EvaluatePod(level, &pod.ObjectMeta, &pod.Spec)); !result.Allowed {
					t.Error(result.ForbiddenDetail())
				}
			}
		})
	}
}

func TestPodSecurityKeepsOtherOptions(t *testing.T) {
	pod := renderRestricted(t, "Worker", "worker", populatedMount+`, "securityContext": {"runAsUser": 101, "fsGroup": 102, "allowPrivilegeEscalation": true}`)[0].Spec

	main := pod.Containers[0].SecurityContext
	if *main.RunAsUser != 101 || *pod.SecurityContext.FSGroup != 102 || !*main.AllowPrivilegeEscalation {
		t.Errorf("the pod has %v, and its container %v", pod.SecurityContext, main)
	}
	if populate := pod.InitContainers[0].SecurityContext; *populate.RunAsUser != 101 {
		t.Errorf("populate has %v, want the user of the app", populate)
	}
}
