package split

import (
	"cmp"
	"encoding/hex"
	"maps"
	"slices"
	"sync"

	"github.com/writ-dev/writ/lang"
)

// Store keeps results between runs. A session of render/cache is one.
type Store interface {
	Recall(question string) (answer []byte, reads []lang.Read, ok bool)
	Remember(question string, reads []lang.Read, answer ...[]byte)
}

// Cache has the results of parts. The zero value is empty. It is safe for concurrent use.
type Cache struct {
	// Store is optional.
	Store Store

	mu      sync.Mutex
	results map[Key]*Result
	// programs are by entry and inputs.
	programs    map[string]*usage
	evaluations int
}

// usage has the parts of a program's last plan, and of the last one that succeeded.
type usage struct {
	last, good []Part
	entry      string
	evaluation int
}

// maxVariants is for how many sets of inputs Trim keeps the results of one entry.
const maxVariants = 32

// recordPlan marks the parts of a program as current.
func (c *Cache) recordPlan(p lang.Program, plan *Plan, isGood bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.programs == nil {
		c.programs = map[string]*usage{}
	}
	name := p.Entry + " " + lang.DigestReads(nil, plan.Result.Inputs)
	u := cmp.Or(c.programs[name], &usage{entry: p.Entry})
	c.programs[name] = u

	c.evaluations++
	u.evaluation = c.evaluations
	u.last = plan.Parts
	if isGood {
		u.good = plan.Parts
	}
}

// Trim drops from memory the results that belong neither to the last state of a program,
// nor to its last one without errors.
func (c *Cache) Trim() {
	c.mu.Lock()
	defer c.mu.Unlock()

	newestFirst := func(a, b string) int { return c.programs[b].evaluation - c.programs[a].evaluation }
	variants := map[string]int{}
	isCurrent := make(map[Key]bool, len(c.results))

	for _, name := range slices.SortedFunc(maps.Keys(c.programs), newestFirst) {
		u := c.programs[name]
		variants[u.entry]++
		if variants[u.entry] > maxVariants {
			delete(c.programs, name)
			continue
		}

		for _, part := range slices.Concat(u.last, u.good) {
			isCurrent[part.Key] = true
		}
	}
	maps.DeleteFunc(c.results, func(key Key, _ *Result) bool { return !isCurrent[key] })
}

func formatQuestion(key Key) string { return "part " + hex.EncodeToString(key[:]) }

// find returns the result of a part with its current positions, or nil.
func (c *Cache) find(part Part, facts map[string]string) *Result {
	c.mu.Lock()
	r := c.results[part.Key]
	c.mu.Unlock()

	if r == nil {
		r = c.load(part.Key)
	}
	if r == nil || !r.holds(facts) {
		return nil
	}

	r = r.moveTo(part.Lines)
	c.keep(part.Key, r)
	return r
}

func (c *Cache) load(key Key) *Result {
	if c.Store == nil {
		return nil
	}
	data, _, ok := c.Store.Recall(formatQuestion(key))
	if !ok {
		return nil
	}

	r, err := decodeResult(data)
	if err != nil {
		return nil // it is evaluated again
	}
	return r
}

func (c *Cache) add(key Key, data []byte) (*Result, error) {
	r, err := decodeResult(data)
	if err != nil {
		return nil, err
	}

	if c.Store != nil {
		c.Store.Remember(formatQuestion(key), nil, data)
	}
	c.keep(key, r)
	return r, nil
}

func (c *Cache) keep(key Key, r *Result) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.results == nil {
		c.results = map[Key]*Result{}
	}
	c.results[key] = r
}
