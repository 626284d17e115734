package nodeagent

import (
	"maps"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

// An agent of the released commit 9bdf54c wrote the file, after a pod had sent one request
// to a Service and one to an external address. The fixture is never regenerated.
func TestReleasedTrafficCounts(t *testing.T) {
	l := &ledger{path: "testdata/released/traffic.json"}
	if err := l.load(); err != nil {
		t.Fatal(err)
	}

	since := time.Date(2026, 12, 29, 5, 32, 13, 236511213, time.UTC)
	if !l.since.Equal(since) {
		t.Errorf("got counts since %v, want since %v", l.since, since)
	}

	used := time.Date(2026, 12, 29, 5, 32, 50, 19847792, time.UTC)
	want := map[string]api.Traffic{
		"e2a13b44-f9fc-436c-838c-0dd7eec3f1d0": {Packets: 12, Bytes: 931, LastUsed: used},
		"9dab1064-bc94-4dfa-a60c-696b082c01cf": {Connections: 1, Bytes: 311, LastUsed: used},
	}
	if !maps.Equal(l.accounts, want) {
		t.Errorf("got %v, want %v", l.accounts, want)
	}
}
