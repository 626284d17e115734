package order

import (
	"maps"
	"math"
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// Stage is one commit.
type Stage struct {
	// Wave is the number of the declared wave, or the next free number after it.
	Wave int
	// Members are the objects of the stage, including those that it leaves as they are. The
	// last stage also has the deletions that no stage lists.
	Members []object.Key
	// Awaited must be ready before the next stage. It is nil if that is all members.
	Awaited []object.Key
	// AwaitsOldPods says that the stopping pods must also have ended by then.
	AwaitsOldPods bool
}

// edge says that a node is not written before another.
type edge struct {
	to *node
	// isStrict makes the node wait until the other is ready, in a later stage.
	isStrict bool
	// isOptional lets a cycle or a declared wave overrule the edge.
	isOptional bool
	// awaitsOldPods makes it wait until the other's old pods have ended too.
	awaitsOldPods bool
}

func (n *node) follow(other *node, e edge) {
	e.to = other
	if other != n && !slices.Contains(n.edges, e) {
		n.edges = append(n.edges, e)
	}
}

// outlast lets the live form of a node stay until a caller's running version has ended.
func (n *node) outlast(caller *node) {
	hasPods := len(caller.running) > 0
	n.follow(caller, edge{isStrict: hasPods, isOptional: true, awaitsOldPods: hasPods})
}

// goWith puts two nodes into one stage.
func (n *node) goWith(other *node) {
	n.follow(other, edge{})
	other.follow(n, edge{})
}

// afterWaves is the wave of the deletions, if waves are declared.
const afterWaves = math.MaxInt

// schedule gives each node the earliest stage that its edges and its wave allow.
func schedule(all, workloads []*node, isUnordered bool) (stages []Stage, overruled []overruledEdge) {
	nodes := slices.DeleteFunc(slices.Clone(all), func(n *node) bool {
		return n.IsProvisioned || n.Desired.IsZero() && (!n.IsWritten || len(n.edges) == 0)
	})
	assignWaves(nodes)
	overruled = breakCycles(nodes, isUnordered)
	relax(nodes, func(n *node, e edge) bool { return raise(&n.Wave, e.to.Wave) })

	byWave := map[int][]*node{}
	for _, n := range nodes {
		byWave[n.Wave] = append(byWave[n.Wave], n)
	}

	for _, wave := range slices.Sorted(maps.Keys(byWave)) {
		stages = appendStages(stages, wave, byWave[wave])
	}
	delayConfig(nodes, workloads)

	isLate := func(n *node) bool { return n.IsWritten && n.Desired.IsZero() && len(n.edges) == 0 }
	return fillStages(stages, nodes, len(byWave) > 1 && slices.ContainsFunc(all, isLate)), overruled
}

// assignWaves moves the rules about pods into the first wave, so that no pod starts before them.
func assignWaves(nodes []*node) {
	first := math.MaxInt
	for _, n := range nodes {
		if !n.Desired.IsZero() {
			first = min(first, n.Wave)
		}
	}

	for _, n := range nodes {
		isRule := n.is(api.NetworkPolicy) || lower.IsPolicy(n.Desired) || n.is(api.Namespace)
		if isRule || n.Desired.IsZero() {
			n.Wave = first // the edges of a deletion give it its wave
		}
	}
}

// overruledEdge is an edge that cannot be kept.
type overruledEdge struct {
	from *node
	edge
}

// breakCycles removes the edges that cannot be kept. The members of a cycle then go together.
func breakCycles(nodes []*node, isUnordered bool) (overruled []overruledEdge) {
	for _, isBroken := range []func(*node, edge) bool{
		func(n *node, e edge) bool {
			return n.isPrepared || isUnordered && e.isStrict || e.isOptional && e.to.Wave > n.Wave
		},
		func(n *node, e edge) bool { return e.isOptional && e.to.reaches(n, map[*node]bool{}) },
		func(n *node, e edge) bool { return e.isStrict && e.to.reaches(n, map[*node]bool{}) },
	} {
		first := len(overruled)
		for _, n := range nodes {
			for _, e := range n.edges {
				if isBroken(n, e) {
					overruled = append(overruled, overruledEdge{n, e})
				}
			}
		}

		for _, o := range overruled[first:] {
			o.from.edges = slices.DeleteFunc(o.from.edges, func(e edge) bool { return e == o.edge })
		}
	}
	return overruled
}

func (n *node) reaches(other *node, seen map[*node]bool) bool {
	if n == other || seen[n] {
		return n == other
	}

	seen[n] = true
	return slices.ContainsFunc(n.edges, func(e edge) bool { return e.to.reaches(other, seen) })
}

// relax applies a rule to all edges until it changes nothing.
func relax(nodes []*node, rule func(*node, edge) (isChanged bool)) {
	for isChanged := true; isChanged; {
		isChanged = false
		for _, n := range nodes {
			for _, e := range n.edges {
				isChanged = rule(n, e) || isChanged
			}
		}
	}
}

func raise(value *int, least int) (isChanged bool) {
	isChanged = *value < least
	*value = max(*value, least)
	return isChanged
}

// appendStages adds as many stages as the nodes of one wave need.
func appendStages(stages []Stage, wave int, nodes []*node) []Stage {
	last := len(stages)
	for _, n := range nodes {
		n.stage = last
	}

	relax(nodes, func(n *node, e edge) bool {
		if e.isStrict {
			return raise(&n.stage, e.to.stage+1)
		}
		return raise(&n.stage, e.to.stage)
	})
	for _, n := range nodes {
		last = max(last, n.stage)
	}

	for len(stages) <= last {
		if count := len(stages); count > 0 {
			wave = max(wave, stages[count-1].Wave+1)
		}
		stages = append(stages, Stage{Wave: wave})
	}
	return stages
}

// delayConfig lets a changed ConfigMap or Secret wait for the first workload that reads it.
func delayConfig(nodes, workloads []*node) {
	if !slices.ContainsFunc(workloads, func(n *node) bool { return n.stage > 0 && len(n.edges) > 0 }) {
		return
	}

	first := map[object.Key]*node{}
	for _, n := range workloads {
		for _, r := range reference.List(n.Desired, reference.Pod) {
			if reader := first[r.Target]; reader == nil || n.stage < reader.stage {
				first[r.Target] = n
			}
		}
	}

	for _, n := range nodes {
		if reader := first[n.Key]; reader != nil && isConfig(n) && !n.Live.IsZero() && len(n.edges) == 0 && n.Wave == reader.Wave {
			n.stage = max(n.stage, reader.stage)
		}
	}
}

// fillStages lists the members of the stages, and leaves out the stages after the last write.
func fillStages(stages []Stage, nodes []*node, hasLateDeletions bool) []Stage {
	last := 0
	for _, n := range nodes {
		stages[n.stage].Members = append(stages[n.stage].Members, n.Key)
		if n.IsWritten && !n.isPrepared {
			last = max(last, n.stage)
		}
	}

	if hasLateDeletions {
		last = len(stages)
		stages = append(stages, Stage{Wave: afterWaves})
	}
	if last == 0 {
		return nil
	}

	for i := range last {
		stages[i].Awaited = listAwaited(nodes, i, stages[i].Members)
		stages[i].AwaitsOldPods = slices.ContainsFunc(nodes, func(n *node) bool {
			return n.stage == i+1 && slices.ContainsFunc(n.edges, func(e edge) bool { return e.awaitsOldPods })
		})
	}
	for _, later := range stages[last+1:] {
		stages[last].Members = append(stages[last].Members, later.Members...)
	}
	return stages[:last+1]
}

// listAwaited returns what the stage after number i waits for, or nil if that is just the members.
func listAwaited(nodes []*node, i int, members []object.Key) []object.Key {
	wave := math.MinInt
	for _, n := range nodes {
		if n.stage <= i {
			wave = max(wave, n.Wave)
		}
	}
	endsWave := !slices.ContainsFunc(nodes, func(n *node) bool { return n.stage > i && n.Wave <= wave })

	isAwaited := map[*node]bool{}
	for _, n := range nodes {
		for _, e := range n.edges {
			isAwaited[e.to] = isAwaited[e.to] || e.isStrict && n.stage == i+1
		}
	}

	awaited := listKeys(nodes, func(n *node) bool { return isAwaited[n] || endsWave && n.Wave == wave })
	if endsWave && slices.Equal(awaited, members) {
		return nil
	}
	return awaited
}
