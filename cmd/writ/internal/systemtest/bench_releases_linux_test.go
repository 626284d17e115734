package systemtest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
)

// servicesPerRelease is the size of each release that fills a cluster.
const servicesPerRelease = 250

// BenchmarkScaleReleases applies 4 and then 40 releases, each in its own namespace, to a
// cluster without nodes. Their pods stay pending.
func BenchmarkScaleReleases(b *testing.B) {
	for _, replicas := range []int{0, 2} {
		b.Run(fmt.Sprint("replicas=", replicas), func(b *testing.B) {
			c := startScaleCluster(b, "")
			few := c.measureCPU(func() { c.applyReleases(0, 4, replicas, "") })
			many := few + c.measureCPU(func() { c.applyReleases(4, 40, replicas, "") })

			b.ReportMetric(0, "ns/op")
			b.ReportMetric(few, "4-cpu-s")
			b.ReportMetric(many, "40-cpu-s")
			b.ReportMetric(many/few, "cpu-ratio")
			b.ReportMetric(c.readPeakMiB(), "MiB")
		})
	}
}

// BenchmarkScaleUnrelated plans five new services in an empty cluster, and beside 1,500
// services of six other namespaces.
func BenchmarkScaleUnrelated(b *testing.B) {
	b.Run("writ", func(b *testing.B) {
		c := startScaleCluster(b, "")
		c.compareSmallPlans("")
	})

	b.Run("kubernetes", func(b *testing.B) {
		c := &scaleCluster{b: b, binary: filepath.Join(harness.BinDir, "writ"), kubeconfig: harness.StartKubernetes(b)}
		c.connect()
		c.compareSmallPlans("target: kube, kubernetes: {dependencies: enforce}")
	})
}

// compareSmallPlans reports the plans of a release of five services: its first, and one that
// adds the fifth service to four that exist. settings are those of each environment.
func (c *scaleCluster) compareSmallPlans(settings string) {
	first := c.writeRelease("first", 5, 2, settings)
	c.runWrit("apply", c.writeRelease("grown", 4, 2, settings), "--env", "bench", "--yes", "--no-wait")
	grown := c.writeRelease("grown", 5, 2, settings)

	firstAlone, grownAlone := c.measurePlanCPU(first), c.measurePlanCPU(grown)
	c.applyReleases(0, 6, 2, settings)
	firstBeside, grownBeside := c.measurePlanCPU(first), c.measurePlanCPU(grown)

	c.b.ReportMetric(0, "ns/op")
	c.b.ReportMetric(firstAlone*1000, "first-alone-cpu-ms")
	c.b.ReportMetric(firstBeside/firstAlone, "first-ratio")
	c.b.ReportMetric(grownAlone*1000, "grown-alone-cpu-ms")
	c.b.ReportMetric(grownBeside/grownAlone, "grown-ratio")
}

// measurePlanCPU returns the mean CPU time of a plan, for the client and Writ's server.
func (c *scaleCluster) measurePlanCPU(project string) float64 {
	const runs = 20
	var client time.Duration
	plan := func() {
		for range runs {
			usage := c.runWrit("plan", project, "--env", "bench")
			client += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
		}
	}

	c.runWrit("plan", project, "--env", "bench") // This fills the cache.
	var server float64
	if c.pid == 0 {
		plan()
	} else {
		server = c.measureCPU(plan)
	}
	return (client.Seconds() + server) / runs
}

// applyReleases applies the large releases with the numbers from begin up to end.
func (c *scaleCluster) applyReleases(begin, end, replicas int, settings string) {
	for i := begin; i < end; i++ {
		c.runWrit("apply", c.writeRelease(fmt.Sprint("team", i), servicesPerRelease, replicas, settings), "--env", "bench", "--yes", "--no-wait")
	}
}

// writeRelease returns a project with a namespace of the same name and a graph in it.
func (c *scaleCluster) writeRelease(name string, services, replicas int, settings string) (dir string) {
	dir = c.b.TempDir()
	namespace := mustParse(c.b, fmt.Sprintf(`{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": %q}}`, name))
	if _, err := c.client.Get(c.b.Context(), namespace.Key()); err != nil {
		_, err = c.client.Create(c.b.Context(), namespace)
		c.check(err)
	}

	config := fmt.Sprintf("name: %s\nenvironments:\n  bench: {namespace: %[1]s, %s}\n", name, settings)
	c.check(os.WriteFile(filepath.Join(dir, "writ.yaml"), []byte(config), 0o644))
	c.writeObjects(dir, generateGraphIn(c.b, name, services, replicas, "1"))
	return dir
}
