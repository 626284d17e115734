package nodeagent

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

func TestLedgerSurvivesRestart(t *testing.T) {
	path, first := filepath.Join(t.TempDir(), "traffic.json"), time.Unix(1000, 0)
	restart := func(now time.Time) (map[string]api.Traffic, time.Time, error) {
		l := &ledger{
			readEdges:    func() (map[network.Edge]network.Count, error) { return nil, nil },
			readExternal: func() map[string]api.Traffic { return map[string]api.Traffic{"d": {Bytes: 5}} },
			owners:       edgeOwners{}, since: now, accounts: map[string]api.Traffic{}, path: path,
		}
		err := l.load()
		totals, since, _ := l.collect(now)
		return totals, since, err
	}
	_, _, _ = restart(first)
	if totals, since, err := restart(first.Add(time.Hour)); err != nil || totals["d"].Bytes != 10 || !since.Equal(first) {
		t.Errorf("got %v since %v, %v; want 10 bytes since the first run", totals, since, err)
	}
	if err := os.WriteFile(path, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if totals, since, err := restart(first.Add(time.Hour)); err == nil || totals["d"].Bytes != 5 || since.Equal(first) {
		t.Errorf("with a damaged file got %v since %v, %v; want an error and a new period", totals, since, err)
	}
}
