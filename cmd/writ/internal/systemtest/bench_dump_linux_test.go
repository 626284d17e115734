package systemtest

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

const dumpProject = `package bench

import (
	"writ.dev/app"
	"writ.dev/blueprint"
)

postgres: blueprint.#Postgres
db: app.#Instance & {name: "db", class: "postgres", params: storage: "10Gi"}
`

// dumpRows makes a table whose dump has a little over 1 GB.
const dumpRows = `SET ROLE app;
CREATE UNLOGGED TABLE orders AS SELECT i AS id, md5(i::text)::uuid AS customer, timestamptz '2020-01-01' + i * interval '1s' AS placed,
  (i % 100000 / 100.0)::numeric(10, 2) AS total, repeat('a note. ', 9) AS note FROM generate_series(1, 7000000) i`

// BenchmarkDump compares the whole of writ dump with pg_dump in the server's pod. Both write a file and sync it.
func BenchmarkDump(b *testing.B) {
	archive := testenv.RequireInstalled(b, "databases/postgres-17.tar")
	if !harness.EnterIsolatedNetwork(b) {
		return
	}
	loopback, err := netlink.LinkByName("lo")
	must(b, err)
	must(b, netlink.LinkSetUp(loopback))

	home := b.TempDir()
	must(b, os.Chmod(filepath.Dir(home), 0o755))
	runWrit := func(args ...string) *syscall.Rusage {
		cmd := buildHomeCommand(home, args...)
		if out, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("writ %s: %v\n%s", args[0], err, out)
		}
		return cmd.ProcessState.SysUsage().(*syscall.Rusage)
	}
	runWrit("image", "load", archive)
	kubeconfig := startEmptyUp(b, home)

	project := filepath.Join(home, "bench")
	must(b, os.Mkdir(project, 0o755))
	must(b, os.WriteFile(filepath.Join(project, "db.cue"), []byte(dumpProject), 0o644))
	runWrit("apply", project, "--yes", "--kubeconfig", kubeconfig)

	c, err := client.FromKubeconfig(kubeconfig)
	must(b, err)
	defer c.Close()
	runInPod := func(command ...string) {
		_, err := c.ReadOutput(b.Context(), "default", "db-0", "postgres", append(command, "-h", "/tmp", "app")...)
		must(b, err)
	}
	runInPod("psql", "-c", dumpRows, "-c", "VACUUM FREEZE orders")

	file := filepath.Join(home, "db.sql")
	var ratios []float64
	var peakMB float64
	for range 3 {
		began := time.Now()
		runInPod("pg_dump", "-f", "/data/db.sql")
		reference := time.Since(began)

		began = time.Now()
		usage := runWrit("dump", "db", project, "--out", file, "--kubeconfig", kubeconfig)
		elapsed := time.Since(began)

		b.Logf("pg_dump took %s, and writ dump %s", reference, elapsed)
		ratios = append(ratios, elapsed.Seconds()/reference.Seconds())
		peakMB = max(peakMB, float64(usage.Maxrss)*1024/1e6)
	}

	info, err := os.Stat(file)
	must(b, err)
	slices.Sort(ratios)
	b.ReportMetric(ratios[1], "x-pg_dump")
	b.ReportMetric(peakMB, "client-MB")
	if info.Size() < 1e9 || ratios[1] > 1.3 || peakMB >= 200 {
		b.Errorf("%d bytes took %.2f times as long as pg_dump, with %.0f MB; want 1 GB, at most 1.3 times and under 200 MB", info.Size(), ratios[1], peakMB)
	}
}
