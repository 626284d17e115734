package follow

import (
	"math"
	"regexp"
	"slices"
	"strconv"

	"github.com/writ-dev/writ/lang"
)

// readReleaseValues adds valuesFrom in order, and then the inline values. helm applies
// parameters last, so a targetPath is left out if later values replace it.
func (r *resolution) readReleaseValues(c *chart) {
	o := &c.overrides
	inline := r.spec.Get("values")

	var earlier []lang.Value // what Flux has merged so far
	var firstLater []int     // for each parameter, the first of o.Values that can replace it
	for _, ref := range r.spec.Get("valuesFrom").Items {
		count := len(o.Values)
		r.readValuesReference(c, ref)
		earlier = append(earlier, o.Values[count:]...)
		if len(o.Parameters) == len(firstLater) {
			continue
		}

		if parseTargetPath(ref.Get("targetPath").Text).writesInto(inline, earlier) {
			count = math.MaxInt
		}
		firstLater = append(firstLater, count)
		earlier = append(earlier, inline)
	}
	if inline.Kind == lang.Object {
		o.Values = append(o.Values, inline)
	}

	var kept []lang.Parameter
	for i, p := range o.Parameters {
		later := o.Values[min(firstLater[i], len(o.Values)):]
		if !slices.ContainsFunc(later, parseTargetPath(p.Name).isReplacedBy) {
			kept = append(kept, p)
		}
	}
	o.Parameters = kept
}

// targetPath is a path in the syntax of helm's --set, up to its first list.
type targetPath struct {
	keys  []string
	index int // in that list, or -1
}

var (
	targetKey        = regexp.MustCompile(`((?:\\.|[^.[\\])+)(?:\[(\d+)\])?`)
	escapedCharacter = regexp.MustCompile(`\\(.)`)
)

func parseTargetPath(text string) targetPath {
	p := targetPath{index: -1}
	for _, m := range targetKey.FindAllStringSubmatch(text, -1) {
		p.keys = append(p.keys, escapedCharacter.ReplaceAllString(m[1], "$1"))
		if index, err := strconv.Atoi(m[2]); err == nil {
			p.index = index
			break
		}
	}
	return p
}

func (p targetPath) isReplacedBy(values lang.Value) (ok bool) {
	for _, key := range p.keys {
		if values, ok = values.Field(key); values.Kind != lang.Object {
			break
		}
	}
	return ok
}

// writesInto reports whether setting the path changes the inline values themselves, so
// that it wins in the end. Flux merges them in before it sets a path, and that merge
// copies only the maps that the earlier values have too.
func (p targetPath) writesInto(inline lang.Value, earlier []lang.Value) bool {
	for depth := 1; depth < len(p.keys); depth++ {
		hasMap := func(v lang.Value) bool { return v.Get(p.keys[:depth]...).Kind == lang.Object }
		if hasMap(inline) && !slices.ContainsFunc(earlier, hasMap) {
			return true
		}
	}
	return p.index >= 0 && p.index < len(inline.Get(p.keys...).Items)
}
