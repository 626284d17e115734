package apply_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
)

func TestPodWithoutProbeMustKeepRunning(t *testing.T) {
	formatRunning := func(age time.Duration) string {
		return fmt.Sprintf(`{"running":{"startedAt":%q}}`, time.Now().Add(-age).UTC().Format(time.RFC3339))
	}

	for name, c := range map[string]struct {
		probe, state string
		want         error
	}{
		"settled":            {state: formatRunning(time.Minute)},
		"node's clock ahead": {state: formatRunning(-time.Hour), want: context.DeadlineExceeded},
		"crashed later before": {
			state: formatRunning(10*time.Second) + `,"lastState":{"terminated":{"exitCode":1,"startedAt":"2026-01-01T00:00:00Z","finishedAt":"2026-01-01T00:00:59Z"}}`,
			want:  context.DeadlineExceeded,
		},
		"exited":           {state: `{"terminated":{"exitCode":1}}`, want: context.DeadlineExceeded},
		"new with a probe": {state: formatRunning(0), probe: `,"readinessProbe":{"tcpSocket":{"port":80}}`},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.create(`{"apiVersion":"v1","kind":"ServiceAccount","metadata":{"name":"default"}}`)
			b := bundle(t, `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"a"},"spec":{"containers":[{"name":"main","image":"a:1"`+c.probe+`}]}}`)
			w.apply(b)
			w.status(api.Pod.Key("default", "a"), `{"phase":"Running","conditions":[{"type":"Ready","status":"True"}],
				"containerStatuses":[{"name":"main","image":"a:1","imageID":"","ready":true,"restartCount":0,"state":`+c.state+`}]}`)

			if err := apply.NewRun(w.user, w.plan(b), apply.RunOptions{Poll: true}).Execute(t.Context()); !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}
