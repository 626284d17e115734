package systemtest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// The benchmarks of 'make bench-scale'. Each reports the ratio of its last case to
// its first.

// ratios reports figures, and their ratio to the first one of the same unit.
type ratios map[string]float64

func (first ratios) report(b *testing.B, value float64, unit string) {
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(value, unit)
	if base, ok := first[unit]; ok {
		b.ReportMetric(value/base, unit+"-ratio")
	} else {
		first[unit] = value
	}
}

// BenchmarkScaleApply applies the graph to a cluster without nodes, and plans it again, as it is
// and with new images. With WRIT_BASELINE, it also compares those plans with another binary's.
func BenchmarkScaleApply(b *testing.B) {
	growth, plans := ratios{}, ratios{}
	if baseline := os.Getenv("WRIT_BASELINE"); baseline != "" {
		b.Run("baseline/services=1000", func(b *testing.B) {
			c := startScaleCluster(b, baseline)
			c.applyGraph(1000, 2, "1")
			c.waitIdle()
			plans.reportPlans(b, c, c.measurePlan("--exit-code"))
		})
	}
	for _, services := range []int{100, 1000} {
		b.Run(fmt.Sprint("services=", services), func(b *testing.B) {
			c := startScaleCluster(b, "")
			growth.report(b, c.measureCPU(func() { c.applyGraph(services, 2, "1") }), "cpu-s")
			growth.report(b, c.readPeakMiB(), "MiB")
			plan := c.measurePlan("--exit-code")
			growth.report(b, plan.cpu, "plan-cpu-s")
			growth.report(b, plan.peakMiB, "plan-MiB")
			if services == 1000 {
				plans.reportPlans(b, c, plan)
			}
		})
	}
}

// reportPlans reports the plan of the unchanged 1,000 services, and measures the plan of new images.
func (first ratios) reportPlans(b *testing.B, c *scaleCluster, unchanged planCost) {
	first.report(b, unchanged.wall, "plan-s")
	first.report(b, unchanged.cpu, "unchanged-cpu-s")

	c.writeGraph(1000, 2, "2")
	changed := c.measurePlan()
	first.report(b, changed.wall, "changed-s")
	first.report(b, changed.cpu, "changed-cpu-s")
}

// BenchmarkScalePods creates single pods on 250 nodes until all are bound.
func BenchmarkScalePods(b *testing.B) {
	growth := ratios{}
	for _, pods := range []int{500, 5000} {
		b.Run(fmt.Sprint("pods=", pods), func(b *testing.B) {
			c := startScaleCluster(b, "")
			c.addNodes(250, renewLeases)
			growth.report(b, c.measureCPU(func() { c.createUntilBound(generatePods(b, pods), pods) }), "cpu-s")
			growth.report(b, c.readPeakMiB(), "MiB")
		})
	}
}

// BenchmarkScaleBaseline runs each load on the server of WRIT_BASELINE and on this one
// in turn, and reports the median ratio of the wall times.
func BenchmarkScaleBaseline(b *testing.B) {
	baseline := os.Getenv("WRIT_BASELINE")
	if baseline == "" {
		b.Skip("set WRIT_BASELINE to an older writ")
	}
	var configMaps []object.Object
	for i := range 10000 {
		configMaps = append(configMaps, mustParse(b, fmt.Sprintf(
			`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": "default", "name": "c%d"}, "data": {"a": "%01024d"}}`, i, i)))
	}
	schedule := func(objects []object.Object, pods int) func(*scaleCluster) time.Duration {
		return func(c *scaleCluster) time.Duration {
			c.addNodes(250, renewLeases)
			c.waitIdle()
			return c.createUntilBound(objects, pods)
		}
	}
	for name, run := range map[string]func(*scaleCluster) time.Duration{
		"creates=10000": func(c *scaleCluster) time.Duration {
			begin := time.Now()
			c.check(c.createAll(configMaps))
			return time.Since(begin)
		},
		"pods=5000":        schedule(generatePods(b, 5000), 5000),
		"deployments=1000": schedule(generateDeployments(b), 2000),
	} {
		const rounds = 7
		var found []float64
		for round := range rounds {
			var base time.Duration
			b.Run(fmt.Sprint(name, "/", round, "/baseline"), func(b *testing.B) {
				base = run(startScaleCluster(b, baseline))
				b.ReportMetric(float64(base), "ns/op")
			})
			b.Run(fmt.Sprint(name, "/", round, "/current"), func(b *testing.B) {
				own := run(startScaleCluster(b, ""))
				b.ReportMetric(float64(own), "ns/op")
				if found = append(found, float64(own)/float64(base)); len(found) == rounds {
					slices.Sort(found)
					b.ReportMetric(found[rounds/2], "median-ratio")
				}
			})
		}
	}
}

func generateDeployments(b *testing.B) []object.Object {
	return slices.DeleteFunc(generateGraph(b, 1000, 2, "1"), func(o object.Object) bool { return !api.Deployment.Is(o) })
}

// BenchmarkScaleRollout runs the graph on 50 nodes. It measures one pod becoming
// ready, and a rolling update of all services.
func BenchmarkScaleRollout(b *testing.B) {
	growth := ratios{}
	for _, services := range []int{100, 1000} {
		b.Run(fmt.Sprint("services=", services), func(b *testing.B) {
			c := startScaleCluster(b, "")
			c.addNodes(50, applyGrants)
			c.rollOut(services, 2, "1")
			growth.report(b, c.measureReadiness(services)*1000, "ready-cpu-ms")
			growth.report(b, c.measureCPU(func() { c.rollOut(services, 2, "2") }), "cpu-s")
			growth.report(b, c.readPeakMiB(), "MiB")
		})
	}
}

// BenchmarkScaleSteadyRollouts replaces all pods of 20 services on three nodes 120 times.
// It reports the server's mean resident memory in each third of that, which shows a leak.
func BenchmarkScaleSteadyRollouts(b *testing.B) {
	const rollouts = 40
	c := startScaleCluster(b, "")
	c.addNodes(3, applyGrants)

	for _, third := range []string{"early", "middle", "late"} {
		var sumKiB float64
		for i := range rollouts {
			c.rollOut(20, 2, fmt.Sprint(third, i))
			sumKiB += c.readProc("status", "VmRSS:", 0)
		}
		b.ReportMetric(sumKiB/rollouts/1024, third+"-MiB")
	}

	b.ReportMetric(c.readPeakMiB(), "peak-MiB")
	b.ReportMetric(0, "ns/op")
}

// measureReadiness returns the CPU time for one pod becoming ready, as the mean over
// pods of 100 evenly spread services. Nodes renew their leases meanwhile.
func (c *scaleCluster) measureReadiness(services int) (seconds float64) {
	const samples = 100
	setAll := func(ready corev1.ConditionStatus, pause time.Duration) {
		for i := range samples {
			pods, err := c.client.List(c.b.Context(), api.Pod, api.ListOptions{Namespace: "default", LabelSelector: fmt.Sprint("app=s", i*services/samples)})
			c.check(err)
			c.check(reportReady(c.b.Context(), c.client, pods.Items[0], ready))
			time.Sleep(pause)
		}
	}
	setAll(corev1.ConditionFalse, 0)
	// With the pause, the controllers cannot merge the changes.
	return c.measureCPU(func() { setAll(corev1.ConditionTrue, 200*time.Millisecond) }) / samples
}

// BenchmarkScaleKubernetes measures the time from the first create until all pods
// are bound to 250 nodes. The control plane needs kube-scheduler and a current etcd.
func BenchmarkScaleKubernetes(b *testing.B) {
	for _, load := range []struct {
		name    string
		objects []object.Object
		pods    int
	}{{"deployments=1000", generateDeployments(b), 2000}, {"pods=5000", generatePods(b, 5000), 5000}} {
		times := ratios{}
		measure := func(b *testing.B, c *scaleCluster) {
			c.addNodes(250, renewLeases)
			time.Sleep(10 * time.Second) // for controllers to start and to untaint the nodes
			times.report(b, c.createUntilBound(load.objects, load.pods).Seconds(), "s")
		}
		b.Run(load.name+"/writ", func(b *testing.B) { measure(b, startScaleCluster(b, "")) })
		b.Run(load.name+"/kubernetes", func(b *testing.B) { measure(b, startScaleKubernetes(b)) })
	}
}

func startScaleKubernetes(b *testing.B) *scaleCluster {
	bin := testenv.RequireInstalled(b, "control-plane")
	kubeconfig := harness.StartBareKubernetes(b, bin, "--watch-cache=true", "--disable-admission-plugins", "TaintNodesByCondition")
	common := []string{"--kubeconfig", kubeconfig, "--secure-port", "0", "--leader-elect=false", "--kube-api-qps", "5000", "--kube-api-burst", "5000"}
	dir := filepath.Dir(kubeconfig)
	harness.Serve(b, dir, filepath.Join(bin, "kube-scheduler"), common...)
	harness.Serve(b, dir, filepath.Join(bin, "kube-controller-manager"), append(common, "--service-account-private-key-file", "accounts.pem", "--flex-volume-plugin-dir", "plugins")...)
	c := &scaleCluster{b: b, kubeconfig: kubeconfig}
	c.connect()
	return c
}

// BenchmarkScaleNodes starts 30,000 pods of the graph on 1,000 nodes and replaces
// them all. It fails if a node is marked as lost.
func BenchmarkScaleNodes(b *testing.B) {
	c := startScaleCluster(b, "", "--pod-cidr", "10.64.0.0/14")
	c.addNodes(1000, runPods)
	before, err := c.client.List(b.Context(), api.Node, api.ListOptions{})
	c.check(err)
	for _, phase := range []string{"start", "rollout"} {
		begin := time.Now()
		b.ReportMetric(c.measureCPU(func() { c.rollOut(1000, 30, phase) }), phase+"-cpu-s")
		b.ReportMetric(time.Since(begin).Seconds(), phase+"-s")
	}
	after, err := c.client.List(b.Context(), api.Node, api.ListOptions{})
	c.check(err)
	lost := 0
	for i, node := range after.Items {
		// Only the node controller writes them.
		if node.Meta().ResourceVersion != before.Items[i].Meta().ResourceVersion {
			lost++
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(c.readPeakMiB(), "MiB")
	b.ReportMetric(float64(lost), "lost-nodes")
	if lost > 0 {
		b.Errorf("%d nodes were marked as lost", lost)
	}
}
