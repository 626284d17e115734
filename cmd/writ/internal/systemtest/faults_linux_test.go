package systemtest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

const faultsPerRound = 10

// TestFaults injects random faults into clusters of three and five servers under
// load; see README.md.
func TestFaults(t *testing.T) {
	testenv.RequireSuite(t, "faults")
	budget := cmp.Or(os.Getenv("WRIT_FAULTS"), "2m")
	count, _ := strconv.Atoi(budget)
	duration, _ := time.ParseDuration(budget)
	if count <= 0 && duration <= 0 {
		t.Fatalf("WRIT_FAULTS must be a positive duration or number, got %q", budget)
	}
	if !harness.EnterIsolatedNetwork(t) {
		return
	}
	seed := uint64(rand.Uint32())
	if text := os.Getenv("WRIT_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("WRIT_SEED must be a number, got %q", text)
		}
	}
	fmt.Printf("WRIT_SEED=%d\n", seed) // also if the test times out
	l := newLab(t, t.TempDir())
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			c, random, start := newFaultCluster(t, l, size), rand.New(rand.NewPCG(seed, uint64(size))), time.Now()
			c.formCluster()
			for c.counts["fault"] == 0 || 2*c.counts["fault"] < count || 2*time.Since(start) < duration {
				c.runRound(random.Uint64(), func() {
					for range faultsPerRound {
						c.injectFault(random)
					}
				})
			}
			c.stopServers(syscall.SIGTERM, c.servers...)
			t.Logf("no violations: %v", c.counts)
			if c.counts["snapshot"] == 0 {
				t.Error("no snapshot was installed")
			}
			for _, name := range []string{"create", "get", "update", "delete", "list", "transaction", "resume", "event"} {
				if c.counts[name] < c.counts["round"] {
					t.Errorf("too few operations succeeded: %d of type %s in %d rounds", c.counts[name], name, c.counts["round"])
				}
			}
		})
	}
}

// fault is one disturbance. Its victims are a minority.
type fault struct {
	*faultCluster
	victims, others []*faultServer
	duration        time.Duration
	// failover extends it until the others have committed a write.
	failover bool
}

// faultKinds each undo their fault before they return.
var faultKinds = []struct {
	name   string
	weight int
	inject func(fault)
}{
	{"kill", 4, func(f fault) { f.restartVictims(syscall.SIGKILL) }},
	{"stop", 3, func(f fault) { f.restartVictims(syscall.SIGTERM) }},
	{"kill all", 1, func(f fault) {
		f.stopServers(syscall.SIGKILL, f.servers...)
		f.startServers(f.servers...)
	}},
	{"pause", 4, func(f fault) { f.pauseVictims(func() {}) }},
	{"pause and partition", 3, func(f fault) {
		f.failover = true // a leader resumes with stale state, and nobody tells it
		f.pauseVictims(f.isolateVictims)
		time.Sleep(faultElectionTimeout / 2)
		f.healNetwork()
	}},
	{"partition", 3, func(f fault) {
		f.isolateVictims()
		f.hold()
		f.healNetwork()
	}},
	{"drop packets from", 1, func(f fault) { f.cutOneWay(f.victims, f.others, "") }},
	{"drop packets to", 1, func(f fault) { f.cutOneWay(f.others, f.victims, "") }},
	// TCP needs both directions, so only these leave Raft working one way.
	{"drop requests from", 1, func(f fault) { f.cutOneWay(f.victims, f.others, "tcp dport 6443") }},
	{"drop requests to", 1, func(f fault) { f.cutOneWay(f.others, f.victims, "tcp dport 6443") }},
	{"cut one link of", 1, func(f fault) { f.cutOneWay(f.victims, f.others[:1], "") }},
	{"compact the log without", 1, fault.compactOthers},
	{"replace", 1, func(f fault) {
		f.stopServers(syscall.SIGKILL, f.victims[0])
		f.replaceServer(f.victims[0])
	}},
}

// injectFault draws the same numbers whatever the cluster does, so a seed fixes
// the schedule.
func (c *faultCluster) injectFault(random *rand.Rand) {
	var choices []int
	for i, kind := range faultKinds {
		choices = append(choices, slices.Repeat([]int{i}, kind.weight)...)
	}
	kind, order, minority := faultKinds[choices[random.IntN(len(choices))]], slices.Clone(c.servers), 1+random.IntN(len(c.servers)/2)
	random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	name := fmt.Sprint("server ", order[0].index)
	if random.IntN(2) == 0 {
		i := slices.Index(order, c.findLeader())
		order[0], order[i], name = order[i], order[0], fmt.Sprint("leader ", order[i].index)
	}
	for _, s := range order[1:minority] {
		name += fmt.Sprint(" and server ", s.index)
	}
	f := fault{c, order[:minority], order[minority:], time.Duration(random.Int64N(int64(3 * faultElectionTimeout))), random.IntN(2) == 0}
	if random.IntN(200) == 0 {
		f.duration = 11 * time.Second // longer than the timeouts of connections
	}
	c.counts["fault"]++
	c.t.Logf("%s fault %d: %s %s", time.Now().Format("15:04:05.000"), c.counts["fault"], kind.name, name)
	kind.inject(f)
	// Unless it waits for all servers, the next fault may hit the recovery.
	healed, majority := time.Now(), len(c.servers)/2+1
	c.awaitWrites([]int{0, majority, majority, len(c.servers)}[random.IntN(4)])
	if took := time.Since(healed); took > 2*time.Second {
		c.t.Logf("recovery took %.1fs", took.Seconds())
	}
}

func (f fault) hold() {
	time.Sleep(f.duration)
	if f.failover {
		f.awaitWrites(1)
	}
}

func (f fault) restartVictims(signal syscall.Signal) {
	f.stopServers(signal, f.victims...)
	f.hold()
	f.startServers(f.victims...)
}

func (f fault) pauseVictims(meanwhile func()) {
	f.signalServers(syscall.SIGSTOP, f.victims...)
	meanwhile()
	f.hold()
	f.round.QueueReads(f.t.Context(), f.victims[0].index)
	time.Sleep(10 * time.Millisecond)
	f.signalServers(syscall.SIGCONT, f.victims...)
}

func (f fault) isolateVictims() {
	f.dropPackets(f.others, f.victims, "")
	f.dropPackets(f.victims, f.others, "")
}

// compactOthers leaves the victims in need of a snapshot, a leader among them with
// entries that were never committed.
func (f fault) compactOthers() {
	f.isolateVictims()
	f.compactLog(f.others[0])
	f.healNetwork()
}

func (f fault) cutOneWay(from, to []*faultServer, match string) {
	f.dropPackets(from, to, match)
	f.hold()
	f.healNetwork()
}
