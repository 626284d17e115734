package server_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/internal/testenv"
)

// Two servers take the addresses of others while the third is off. It returns later at
// an address that the others were never told.
func TestServersExchangeAddresses(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	members, options := startMembers(t, 3)
	create(t, members[0].admin(t), doc(t, `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"kept","namespace":"default"}}`))
	var addresses []string
	for _, m := range members {
		addresses = append(addresses, strings.TrimPrefix(m.URL(), "https://"))
	}
	for _, m := range slices.Backward(members) {
		m.stop(t)
	}
	for i := range options {
		options[i].Servers = addresses[1:]
	}
	// The first is likely to lead, so the second must ask for the third's address.
	options[0].Listen, options[0].ElectionTimeout, options[1].Listen = addresses[1], 0, addresses[2]
	second, err := server.New(options[1])
	expectMessage(t, err, "<nil>")
	done := make(chan error, 1)
	go func() { done <- second.Run(t.Context()) }()
	t.Cleanup(func() { expectMessage(t, <-done, "<nil>") })
	c := startWith(t, options[0]).admin(t)
	awaitAddress := func(member int, want string) {
		for start := time.Now(); ; time.Sleep(50 * time.Millisecond) {
			status, err := c.ClusterStatus(t.Context(), false)
			if err == nil && status.Members[member].Address == want && status.Members[member].Error == "" {
				return
			}
			if time.Since(start) > time.Minute {
				t.Fatalf("got %+v, %v, want server %d at %s", status, err, member, want)
			}
		}
	}
	awaitAddress(1, addresses[2])
	awaitAddress(2, strings.TrimPrefix(startWith(t, options[2]).URL(), "https://"))
	_, err = c.Get(t.Context(), api.ConfigMap.Key("default", "kept"))
	expectMessage(t, err, "<nil>")
}

func TestParseServers(t *testing.T) {
	got, err := server.ParseServers("192.0.2.1, a.example:7,2001:db8::1")
	if want := []string{"192.0.2.1:6443", "a.example:7", "[2001:db8::1]:6443"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v", got, err)
	}
	for list, want := range map[string]string{"https://a:1": "must be a HOST", "a:0": "must be a HOST", "0.0.0.0": "must be a HOST", strings.Repeat("a,", 15): "more than 14"} {
		_, err := server.ParseServers(list)
		expectMessage(t, err, want)
	}
}

func FuzzParseServers(f *testing.F) {
	f.Add("192.0.2.1,[::1]:7 a.example")
	f.Fuzz(func(t *testing.T, list string) {
		first, _ := server.ParseServers(list)
		if second, err := server.ParseServers(strings.Join(first, ",")); err != nil || !slices.Equal(first, second) {
			t.Errorf("%q became %q, %v", first, second, err)
		}
	})
}
