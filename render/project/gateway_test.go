package project_test

import (
	"os"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// Plans, writ sync and writ up validate for one type of cluster, whatever writ.yaml names.
func TestGatewayFollowsTheValidatedTarget(t *testing.T) {
	const settings = "kubernetes: {gateway: edge/public}\nenvironments: {prod: {target: kube}}\n"
	const program = "(import 'writ.libsonnet').app('web', {image: 'web:1', ports: {http: {port: 80}}, ingress: {host: ''}})"
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{"writ.yaml": {Data: []byte(settings)}, "main.jsonnet": {Data: []byte(program)}}); err != nil {
		t.Fatal(err)
	}

	for target, want := range map[check.Target]string{"": "Ingress", check.Writ: "Ingress", check.Kubernetes: "HTTPRoute"} {
		c := project.Config{Path: dir, Check: check.Options{Target: target},
			Environments: []string{"prod"}}
		r, err := project.Load(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}

		documents := r.Environments[0].Documents
		if got := documents[len(documents)-1].Object.Kind(); got != want {
			t.Errorf("the target %q gets a %s, want a %s", target, got, want)
		}
	}
}
