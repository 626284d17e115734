package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/kube"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/render"
)

func TestKubeRevertsAdditions(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	ctx, kubeconfig := t.Context(), harness.StartKubernetes(t)
	c, err := kube.Connect(kubeconfig, "")
	if err != nil {
		t.Fatal(err)
	}
	web, err := object.Parse([]byte(`{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"web","namespace":"default"},"spec":{"replicas":0,
		"selector":{"matchLabels":{"app":"web"}},"template":{"metadata":{"labels":{"app":"web"}},"spec":{"containers":[{"name":"c","image":"web:1"}]}}}}`))
	if err != nil {
		t.Fatal(err)
	}
	sync := func() *apply.Plan {
		p, err := apply.Compute(ctx, c, render.FromObjects([]object.Object{web}), apply.Options{Release: "app", Target: apply.Kube, RevertAdditions: true})
		if err == nil {
			_, err = apply.Apply(ctx, c, p, apply.CommitOptions{NoWait: true})
		}
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	sync()
	for _, edit := range []string{"set env deploy/web DEBUG=1", "label deploy/web DEBUG=1", "set resources deploy/web --limits=cpu=1", "rollout restart deploy/web"} {
		if out, err := exec.Command(testenv.RequireKubectl(t), append(strings.Fields(edit), "--kubeconfig", kubeconfig, "--cache-dir", t.TempDir())...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", edit, err, out)
		}
	}
	if p := sync(); p.Record == nil || !p.Record.Amends {
		t.Errorf("got record %+v, want a correction", p.Record)
	}
	p := sync()
	if live := string(p.Objects[len(p.Objects)-1].Base.Object.JSON()); p.Record != nil || strings.Contains(live, "DEBUG") || strings.Contains(live, "cpu") || !strings.Contains(live, "restartedAt") {
		t.Errorf("after the correction: record %+v, object %s", p.Record, live)
	}
}
