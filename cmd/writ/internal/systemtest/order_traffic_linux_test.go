package systemtest

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/changes"
	"github.com/writ-dev/writ/internal/testenv"
)

// An edit, in these numbers, is one commit of a sequence. It often has two changes.
const (
	shortTrafficEdits = 3
	fullTrafficEdits  = 100
	editsPerSequence  = 10
	parallelSequences = 5
)

// The first seeds are fixed, so that a run takes a known time.
const (
	shortTrafficSeed = 5149
	fullTrafficSeed  = 317
)

var trafficGenerator = changes.Generator{HasRows: true, HasPartners: true}

// TestOrderUnderTraffic is the traffic test on Writ's own cluster. TestKubeNode runs it on Kubernetes.
func TestOrderUnderTraffic(t *testing.T) {
	testenv.RequireSuite(t, "system")
	if !enterContainerdLab(t) {
		return
	}
	testTraffic(t, startWritTrafficCluster(t))
}

// testTraffic applies generated sequences while their pods call each other. A call may fail
// only if a plan has listed an interruption, and the app may lose sight of a row only with consent.
//
// WRIT_SEED is the seed of the first sequence, and WRIT_EDITS the number of edits in all
// sequences. If WRIT_SHORTEN is set, each failing sequence is shortened.
func testTraffic(t *testing.T, cluster *trafficCluster) {
	seed := readNumber(t, "WRIT_SEED", testenv.ChooseRounds(shortTrafficSeed, fullTrafficSeed))
	edits := int(readNumber(t, "WRIT_EDITS", testenv.ChooseRounds(shortTrafficEdits, fullTrafficEdits)))

	sequences := map[uint64]changes.Sequence{}
	for left := edits; left > 0; left -= editsPerSequence {
		sequences[seed] = trafficGenerator.Generate(seed, min(left, editsPerSequence))
		seed++
	}
	if edits >= fullTrafficEdits {
		checkEditKinds(t, sequences)
	}

	seeds := slices.Sorted(maps.Keys(sequences))
	if cluster.target == apply.Kube && slices.ContainsFunc(seeds, isSynced) {
		stopSync := startKubeSync(t, cluster)
		defer stopSync()
	}

	// The sequences mostly wait, so -parallel does not limit them.
	var running errgroup.Group
	running.SetLimit(parallelSequences)
	for _, seed := range seeds {
		running.Go(func() error {
			t.Run(fmt.Sprint(seed), func(t *testing.T) { testSequence(t, cluster, seed, sequences[seed]) })
			return nil
		})
	}
	must(t, running.Wait())
}

func checkEditKinds(t *testing.T, sequences map[uint64]changes.Sequence) {
	counts := map[string]int{}
	for _, sequence := range sequences {
		sequence.CountEdits(counts)
	}

	for _, kind := range trafficGenerator.ListEditKinds() {
		if counts[kind] == 0 {
			t.Errorf("the edit %q never occurred", kind)
		}
	}
}

func readNumber(t *testing.T, variable string, fallback uint64) uint64 {
	text := os.Getenv(variable)
	if text == "" {
		return fallback
	}

	number, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s is %q; set it to a number", variable, text)
	}
	return number
}

func testSequence(t *testing.T, cluster *trafficCluster, seed uint64, sequence changes.Sequence) {
	settings := fmt.Sprintf("WRIT_SEED=%d WRIT_EDITS=%d", seed, len(sequence)-1)
	t.Logf("%s, by sync: %t", settings, isSynced(seed))

	failure := runTrafficSequence(t, cluster, seed, sequence)
	if failure == "" {
		return
	}

	if os.Getenv("WRIT_SHORTEN") != "" {
		sequence = sequence.Shorten(func(shorter changes.Sequence) bool {
			found := runTrafficSequence(t, cluster, seed, shorter)
			if found != "" {
				failure = found
			}
			return found != ""
		})
	}
	t.Errorf("%s: %s\nThe sequence:\n%s", settings, failure, sequence)
}
