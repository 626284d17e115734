package main

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/metricstest"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestRecommend gives its scripts a server directory with two days of usage of shop/api and shop/web.
func TestRecommend(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	params := harness.ConfigureScripts(t, "testdata/recommend", nil)
	setup, start := params.Setup, time.Now().Add(-48*time.Hour)
	params.Setup = func(e *testscript.Env) error {
		if err := setup(e); err != nil {
			return err
		}
		return metricstest.Record(filepath.Join(e.WorkDir, "data"), start, time.Minute, func(at time.Time, add metricstest.Add) {
			for _, name := range []string{"api", "web"} {
				labels := []string{"namespace", "shop", "workload_kind", "Deployment", "workload", name, "pod", name + "-1", "container", name}
				add(alerting.MetricCPU, 0.2*at.Sub(start).Seconds(), labels...)
				add(alerting.MetricMemory, 200<<20, labels...)
			}
		})
	}
	testscript.Run(t, params)
}
