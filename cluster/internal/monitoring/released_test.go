package monitoring

import (
	"os"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/series"
)

// releasedTenant is the UID of the fixture's namespace.
const releasedTenant = "e41917cd-ff5b-4f1a-8708-425240752ff2"

// openReleased opens a copy of the metrics directory that a server of the released commit
// 9bdf54c wrote while it scraped one pod for a minute. Its journal had been seeded with one
// sample from two hours earlier, so that it cut a block halfway. No round runs here, so
// nothing expires. The fixture is never regenerated.
func openReleased(t *testing.T) *Service {
	t.Helper()

	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/released")); err != nil {
		t.Fatal(err)
	}

	s, err := Open(Options{Store: series.Options{Dir: dir}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)

	if err := s.store.Err(); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestReleasedMetrics(t *testing.T) {
	s := openReleased(t)
	view := series.View{Store: s.store, Tenants: []string{releasedTenant}}
	at := time.Unix(1798522391, 0)

	for expr, want := range map[string]float64{
		`orders_total{fruit="apple",workload="db"}`:           3,
		`orders_total{fruit="apple"} offset 40s`:              3, // in the block
		`count_over_time(orders_total[1h])`:                   24,
		`writ_dependency_bytes_total{dependency="report-db"}`: 931,
		`count(last_over_time({namespace="store"}[1h]))`:      40,
	} {
		query, err := s.queryEngine.NewInstantQuery(t.Context(), view, nil, expr, at)
		if err != nil {
			t.Fatal(err)
		}

		got, err := query.Exec(t.Context()).Vector()
		if err != nil || len(got) != 1 || got[0].F != want {
			t.Errorf("%s: got %v, %v; want %v", expr, got, err, want)
		}
		query.Close()
	}
}

func TestReleasedAlertKeepsFiring(t *testing.T) {
	alerts := openReleased(t).alerts.list([]string{releasedTenant}, api.AlertResolved)
	if len(alerts) != 1 {
		t.Fatalf("got %+v, want one alert", alerts)
	}

	alert := alerts[0]
	if alert.Name != "ManyOrders" || alert.Summary != "3 orders" || alert.Labels["fruit"] != "apple" {
		t.Errorf("got %+v, want ManyOrders for 3 orders of apples", alert)
	}

	firedAt := time.Date(2026, 12, 29, 5, 32, 24, 0, time.UTC)
	if alert.State != api.AlertFiring || !alert.FiredAt.Equal(firedAt) {
		t.Errorf("got %s since %v, want firing since %v", alert.State, alert.FiredAt, firedAt)
	}
}
