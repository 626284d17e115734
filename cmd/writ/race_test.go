package main

import (
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

// TestRacingApplies has two processes apply different plans of one release at
// once: one of them wins entirely, and the other is told by whom it was beaten.
func TestRacingApplies(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	k := newKilling(t)
	const rounds = 5
	for round := range rounds {
		racers := make([]*exec.Cmd, 2)
		said := make([]strings.Builder, len(racers))
		for i := range racers {
			version := round*len(racers) + i
			k.write(version)
			file := strconv.Itoa(version) + ".json"
			if out, err := k.writ("plan", "app", "--out", file).CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			racers[i] = k.writ("apply", file, "--yes", "--no-wait")
			racers[i].Env = append(racers[i].Env, "USER=racer")
			racers[i].Stdout, racers[i].Stderr = &said[i], &said[i]
		}
		// Neither always has the start.
		for i := range racers {
			if err := racers[(i+round)%len(racers)].Start(); err != nil {
				t.Fatal(err)
			}
		}
		var won []string
		for i, r := range racers {
			if r.Wait() == nil {
				won = append(won, strconv.Itoa(round*len(racers)+i))
			} else if text := said[i].String(); !strings.Contains(text, "was applied again by ") || !strings.Contains(text, "nothing was applied [STALE]") {
				t.Errorf("round %d: the loser is told\n%s", round, text)
			}
		}
		if got := k.versions(); len(won) != 1 || len(got) != killedObjects || !slices.Equal(slices.Compact(got), won) {
			t.Fatalf("round %d: %q won, and the versions are %q\n%s\n%s", round, won, got, &said[0], &said[1])
		}
	}
}
