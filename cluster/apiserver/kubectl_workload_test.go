package apiserver_test

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

const anImage = "registry.example/tidy@sha256:0000000000000000000000000000000000000000000000000000000000000000"

func TestKubectlCronJob(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	k := start(t).kubectl(t)
	k.run(t, "", "create", "cronjob", "tidy", "--image="+anImage, "--schedule=30 4 * * *", "--", "/tidy")
	if got := strings.Fields(k.run(t, "", "get", "cj", "--no-headers")); strings.Join(got[:8], " ") != "tidy 30 4 * * * <none> False" || got[8] != "0" || got[9] != "<none>" {
		t.Errorf("get: %q", got)
	}
	contains(t, "by hand", k.run(t, "", "create", "job", "now", "--from=cronjob/tidy"), "job.batch/now created")

	// What acts for the CronJob may only be what that says.
	forged := k.run(t, "", "create", "job", "other", "--from=cronjob/tidy", "--dry-run=client", "-o", "yaml")
	k.run(t, strings.Replace(forged, "/tidy\n", "/other\n", 1), "create", "-f", "-")
	if got := k.run(t, "", "get", "jobs", "-l", "writ.dev/adopted", "-o", "name"); strings.TrimSpace(got) != "job.batch/other" {
		t.Errorf("Jobs that do not act for the CronJob: %q", got)
	}
	contains(t, "labelled", k.fails(t, strings.Replace(forged, "name: other", "name: other\n  labels: {writ.dev/x: mine}", 1), "create", "-f", "-"), "writ.dev/ is reserved for the cluster")
}
