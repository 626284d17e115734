package changes

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang/diag"
)

// buildCanaryVersions returns two versions. In the second, the canary of web serves requests and
// calls api for the first time, while the canary of api never becomes ready.
func buildCanaryVersions() (first, second Project) {
	first = Project{Apps: []App{
		{ID: 1, Name: "api", Selector: "api", Service: "api", Replicas: 1, Port: 80, ContainerPort: 8080},
		{ID: 2, Name: "web", Selector: "web", Service: "web", Replicas: 1, Port: 80, ContainerPort: 8080},
	}}

	second = first.Clone()
	for i := range second.Apps {
		second.Apps[i].Image++
		second.Apps[i].HasCanary = true
	}
	second.Apps[0].IsBroken = true
	second.Apps[1].Calls = []Call{{Name: "web-api", Target: 1, IsBound: true}}
	return first, second
}

// hasAccess reports whether the cluster has a Dependency, or a NetworkPolicy for it.
func (s *session) hasAccess(dependency string) bool {
	for _, o := range listObjects(s.store.View()) {
		if strings.Contains(o.Name(), dependency) {
			return true
		}
	}
	return false
}

// formatError returns an error with its notes.
func formatError(err error) string {
	text := fmt.Sprint(err)
	for _, d := range diag.From(err) {
		for _, note := range d.Notes {
			text += "\n" + note.Text
		}
	}
	return text
}

func TestStoppedCanaryKeepsAccessUntilItsPodsEnd(t *testing.T) {
	testenv.RequireSuite(t, "slow")

	for _, test := range []struct {
		name          string
		isInterrupted bool
		stopDelay     time.Duration
		isAccessKept  bool
		message       string
	}{
		{name: "failed", stopDelay: 3 * time.Second, message: "inconclusive"},
		{name: "failed on a late node", stopDelay: 45 * time.Second, message: "inconclusive"},
		{name: "interrupted", isInterrupted: true, stopDelay: 3 * time.Second, message: "was interrupted"},
		{name: "interrupted with a slow pod", isInterrupted: true, stopDelay: 25 * time.Second, isAccessKept: true, message: "is still stopping"},
	} {
		for seed, target := range []string{"writ", "kube"} { // the seed chooses the target
			t.Run(test.name+"/"+target, func(t *testing.T) {
				t.Parallel()
				first, second := buildCanaryVersions()

				violation, log := runSession(t, uint64(seed), func(ctx context.Context, s *session) {
					s.runCommit(ctx, Commit{Project: first})
					s.setStopDelay(test.stopDelay)
					s.withJudge(func(j *judge) { j.declare(second) })

					applying, interrupt := context.WithCancel(ctx)
					defer interrupt()
					if test.isInterrupted {
						time.AfterFunc(10*time.Second, interrupt)
					}

					err := s.deploy(applying, s.client, &attempt{Project: second})
					if !strings.Contains(formatError(err), test.message) {
						t.Errorf("got the error %s, want %q in it", formatError(err), test.message)
					}
					if got := s.hasAccess("web-api"); got != test.isAccessKept {
						t.Errorf("the canary's access is kept: %t", got)
					}

					s.runCommit(ctx, Commit{Project: first})
					if s.hasAccess("web-api") {
						t.Error("the next apply has left the canary's access")
					}
				})
				if violation != "" {
					t.Errorf("%s\n%s", violation, log)
				}
			})
		}
	}
}
