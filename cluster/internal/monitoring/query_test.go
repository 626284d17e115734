package monitoring

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
)

func TestQueriesSeeOnlyPermittedNamespaces(t *testing.T) {
	f := newFixture(t)
	f.addPod("a", "web", "")
	f.addPod("b", "secret", `Always: {expr: up}`)
	f.serve("b/secret", "hidden 5\n")
	f.runRounds(1)
	f.expectQuery("b", "hidden", "5")
	f.expectQuery("a", `hidden or {namespace=~"b"}`, "")
	f.expectQuery("a", `hidden{namespace="b"}`, "forbidden")
	f.expectQuery("nobody", "up", "forbidden")
	f.expectAlerts("a")
	for user, isVisible := range map[string]bool{"a": false, "b": true} {
		if status, body := f.get(user, "rules", nil); status != 200 || strings.Contains(body, `"health":"ok"`) != isVisible {
			t.Errorf("the rules of %s: got %d %s", user, status, body)
		}
	}
	for _, path := range []string{"series", "labels", "label/pod/values", "label/__name__/values"} {
		status, body := f.get("a", path, url.Values{"match[]": {`{__name__=~".+"}`}})
		if status != 200 || len(body) < 35 || strings.Contains(body, "secret") || strings.Contains(body, "hidden") || strings.Contains(body, "tenant") {
			t.Errorf("%s: got %d %s", path, status, body)
		}
	}
}

func TestRecreatedNamespaceInheritsNothing(t *testing.T) {
	f := newFixture(t)
	f.addPod("a", "web", `Always: {expr: up}`)
	f.runRounds(1)
	f.expectAlerts("a", "Always Pod/web firing")
	other := newFixture(t) // has a namespace a with another UID
	f.o.State = other.o.State
	f.expectQuery("a", "last_over_time(up[1h])", "")
	f.expectAlerts("a")
	f.runRounds(1)
	if sent := f.alerts.list(f.alerts.listTenants(), api.AlertPending); len(sent) != 1 || sent[0].State != api.AlertResolved {
		t.Errorf("receivers would get %v, want the resolved alert", sent)
	}
}

func TestCostlyQueriesAreRefused(t *testing.T) {
	f := newFixture(t)
	f.addPod("a", "web", "")
	f.runRounds(1)
	doubled := "up"
	for range 4 {
		doubled = fmt.Sprintf(`label_join(%s, "pod", "", "pod", "pod")`, doubled)
	}
	f.expectQuery("a", doubled, "too large")
	f.expectQuery("a", `label_replace(up, "x", "$1$1$1$1$1$1$1$1$1", "pod", "(.*)")`, "too large")
	f.expectQuery("a", `label_replace(up, "x", "$1-$2", "pod", "(.)(.*)")`, "1")
	f.expectQuery("a", "sum_over_time(vector(1)[8d:1ms])", "a subquery has 691200000 steps")
	f.expectQuery("a", "max_over_time(quantile_over_time(0.5, vector(1)[4d:15s])[4d:15s])", "samples of each series")
	f.expectQuery("a", "count_over_time(up[8d]) + count_over_time(vector(1)[8d:]) * 0", "")
	f.expectQuery("a", strings.Repeat("up+", 2000)+"up", "over 4096 bytes")
	for _, query := range []string{"start=0&end=1e9&step=1", "start=5&end=1&step=1", "start=0&end=1&step=0", "start=NaN&end=1&step=1", "end=1&step=1", "start=0&end=1&step=NaN"} {
		form, _ := url.ParseQuery("query=up&" + query)
		if status, body := f.get("a", "query_range", form); status != 400 {
			t.Errorf("%s: got %d %s", query, status, body)
		}
	}
}
