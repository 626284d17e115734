package recommend

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/metricstest"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/internal/testenv"
)

// recordWeek gives each series the labels that select it on either target.
func recordWeek(start time.Time) func(time.Time, metricstest.Add) {
	return func(at time.Time, add metricstest.Add) {
		t := at.Sub(start)
		label := func(kind, name, pod, container string, more ...string) []string {
			return append([]string{"namespace", "default", "workload_kind", kind, "workload", name, "pod", name + "-" + pod, "container", container}, more...)
		}
		run := func(l []string, age time.Duration, cores, memory float64) {
			add(alerting.MetricCPU, cores*age.Seconds(), l...)
			add(alerting.MetricMemory, memory*mebibyte, l...)
			add(alerting.MetricRestarts, 0, l...)
		}
		// Pods are replaced every six hours. One start, seven days ago, has a spike in one sample.
		for replica := range 2 {
			pod, memory := fmt.Sprintf("%06d-%05d", t/(6*time.Hour), replica), 100.0
			if t == day && replica == 1 {
				memory = 200
			}
			run(label("Deployment", "web", pod, "main"), t%(6*time.Hour), 0.2, memory)
			run(label("Deployment", "web", pod, "proxy"), t%(6*time.Hour), 0.02, 40)
		}
		if t%(12*time.Hour) < 2*time.Minute {
			run(label("CronJob", "report", fmt.Sprintf("%08d-bcdfg", t/time.Hour), "main"), t%time.Hour, 1, 60)
		}
		if t < 3*day {
			run(label("Deployment", "web-old", "bcdfg-bcdfg", "main"), t, 0.2, 100)
		}
		run(label("DaemonSet", "agent", "bcdfg", "main"), t+30*day, 0.2, 100)
		// The pod is killed before its first sample, and returns under its name with a higher limit.
		if limit := label("StatefulSet", "db", "0", "main", "resource", "memory"); t > 7*day+90*time.Minute {
			add(alerting.MetricLimits, 640*mebibyte, limit...)
		} else if t > 7*day {
			add(alerting.MetricLimits, 512*mebibyte, limit...)
			add(alerting.MetricTerminated, 1, label("StatefulSet", "db", "0", "main", "reason", "OOMKilled")...)
		}
	}
}

func TestRecommendReadsEightDays(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	data, start := t.TempDir(), time.Now().Add(-window)
	if err := metricstest.Record(data, start, time.Minute, recordWeek(start)); err != nil {
		t.Fatal(err)
	}
	s, done := must(server.New(server.Options{Data: data, Listen: "127.0.0.1:0"})), make(chan error, 1)
	go func() { done <- s.Run(t.Context()) }()
	t.Cleanup(func() { <-done })
	<-s.Ready()
	c := must(client.New(must(client.LoadKubeconfig(s.AdminKubeconfig()))))
	defer c.Close()

	const resources = "resources: {requests: {cpu: 500m, memory: 512Mi}, limits: {memory: 512Mi}}"
	const template = "template: {spec: {containers: [{name: main, " + resources + "}]}}"
	parse := func(version, kind, name, spec string) object.Object {
		return must(object.Parse(must(yaml.YAMLToJSON(fmt.Appendf(nil, "{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: default}, spec: {%s}}", version, kind, name, spec)))))
	}
	must(c.Create(t.Context(), parse("autoscaling/v2", "HorizontalPodAutoscaler", "live", "maxReplicas: 2, scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: db}")))
	objects := []object.Object{
		parse("apps/v1", "Deployment", "web", strings.Replace(template, "spec: {", "spec: {initContainers: [{name: proxy, restartPolicy: Always, "+resources+"}], ", 1)),
		parse("batch/v1", "CronJob", "report", "jobTemplate: {spec: {"+template+"}}"),
		parse("apps/v1", "Deployment", "web-old", template),
		parse("apps/v1", "DaemonSet", "agent", template),
		parse("apps/v1", "StatefulSet", "db", template),
		parse("apps/v1", "Deployment", "absent", template),
		parse("autoscaling/v2", "HorizontalPodAutoscaler", "web", "scaleTargetRef: {kind: Deployment, name: web}, metrics: [{containerResource: {name: memory, container: proxy}}]"),
	}
	want := map[string]string{
		"Deployment/web main":     " 230m (540m in 2 pods) 228Mi (568Mi in 2 pods) 228Mi",
		"Deployment/web proxy":    " 23m (954m in 2 pods) autoscaled autoscaled",
		"CronJob/report main":     " 1150m (-650m in 1 pod) 69Mi (443Mi in 1 pod) 69Mi",
		"Deployment/web-old main": " stale stale stale",
		"DaemonSet/agent main":    " 230m (270m in 1 pod) 114Mi (398Mi in 1 pod) unobserved",
		"StatefulSet/db main":     " autoscaled 640Mi (-128Mi in 1 pod) 640Mi",
		"Deployment/absent main":  " no-data no-data no-data",
	}
	for _, isKubernetes := range []bool{false, true} {
		r, got := Recommender{Client: c, Kubernetes: isKubernetes, Now: start.Add(window - time.Minute)}, map[string]string{}
		for _, v := range must(r.decideObjects(t.Context(), objects)) {
			text := v.Proposed
			if v.State != Proposed {
				text = string(v.State)
			} else if v.Saving != 0 {
				text += " (" + v.FormatSaving() + ")"
			}
			got[v.Workload+" "+v.Container] += " " + text
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("Kubernetes %t (-want +got):\n%s", isKubernetes, diff)
		}
	}
	for service, want := range map[string]string{"": "no Prometheus is configured", "default/down:9090": "the recorded usage is unavailable: query Prometheus at default/down:9090"} {
		if _, err := (Recommender{Client: c, Kubernetes: true, Prometheus: client.PrometheusServer{Address: service}}).Recommend(t.Context(), objects); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
