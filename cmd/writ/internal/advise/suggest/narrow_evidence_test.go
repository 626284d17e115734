package suggest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
)

func TestNarrowHostsNeedsCompleteCounts(t *testing.T) {
	anyPort := &api.ExternalTarget{Host: "*", AllPorts: true}
	web := &api.ExternalTarget{Host: "*", Ports: []int32{80, 443}}
	count := func(target, via string, connections uint64) api.AccessCount {
		return api.AccessCount{Target: target, Via: via, Connections: connections}
	}

	few := []api.AccessCount{count("*:*", "", 3), count("a.example:443", "*:*", 1), count("a.example:80", "*:*", 1), count("192.0.2.1:25", "*:*", 1)}
	var many []api.AccessCount
	for i := range maxNamedHosts + 1 {
		many = append(many, count(fmt.Sprintf("h%d.example:443", i), "*:*", 1))
	}
	truncated := []api.AccessCount{count("*:80", "", 0), count("*:443", "", 2), count("a.example:443", "*:443", 1), count(api.OtherHosts, "*:443", 1)}

	for _, c := range []struct {
		name   string
		target *api.ExternalTarget
		counts []api.AccessCount
		total  uint64
		want   string // empty if the Dependency is kept
	}{
		{"few hosts", anyPort, few, 3, "192.0.2.1:25 a.example:80,443"},
		{"many hosts", anyPort, many, maxNamedHosts + 1, "*:443"},
		{"hosts of an earlier pod are lost", anyPort, few, 4, ""},
		{"all hosts are lost", anyPort, nil, 1, ""},
		{"other hosts have unknown ports", anyPort, append(few, count(api.OtherHosts, "*:*", 1)), 3, ""},
		{"other hosts have declared ports", web, truncated, 2, "*:443"},
		{"ports of an earlier pod are lost", web, truncated, 3, ""},
		{"another protocol", &api.ExternalTarget{Host: "*", AllPorts: true, Protocol: "UDP"}, append(few, count("t.example:123/UDP", "*:*/UDP", 1)), 1, "t.example:123/UDP"},
	} {
		references, err := narrowHosts(c.target, c.counts, c.total)
		if got := strings.Join(references, " "); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: got %q and %v, want %q", c.name, got, err, c.want)
		}
	}
}
