// Package indexset holds sets of a Job's completion indexes, written as "1,3-5".
package indexset

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
)

// span is the indexes from start up to, but not including, end.
type span struct{ start, end int }

// Set is a set of indexes. The zero value is empty.
type Set struct {
	// spans are in ascending order, with gaps between them.
	spans []span
}

// Parse reads indexes and ranges in ascending order. With an error, it returns
// the indexes before it.
func Parse(text string) (Set, error) {
	var s Set
	if text == "" {
		return s, nil
	}
	for part := range strings.SplitSeq(text, ",") {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}
		first, err1 := strconv.ParseUint(from, 10, 31)
		last, err2 := strconv.ParseUint(to, 10, 31)
		switch {
		case err1 != nil || err2 != nil:
			return s, fmt.Errorf("%q is not an index or a range", part)
		case isRange && last <= first || int(first) < s.End():
			return s, fmt.Errorf("%q is not in ascending order", part)
		}
		s.insert(len(s.spans), span{int(first), int(last) + 1})
	}
	return s, nil
}

// insert puts a span at position i and joins it with neighbours that it touches.
func (s *Set) insert(i int, n span) {
	from, to := i, i
	if i > 0 && s.spans[i-1].end == n.start {
		from, n.start = i-1, s.spans[i-1].start
	}
	if i < len(s.spans) && s.spans[i].start == n.end {
		to, n.end = i+1, s.spans[i].end
	}
	s.spans = slices.Replace(s.spans, from, to, n)
}

// search returns the position of the first span that ends after index, and whether it holds it.
func (s *Set) search(index int) (int, bool) {
	i, _ := slices.BinarySearchFunc(s.spans, index+1, func(n span, end int) int { return n.end - end })
	return i, i < len(s.spans) && s.spans[i].start <= index
}

// Add adds an index.
func (s *Set) Add(index int) {
	if i, found := s.search(index); !found {
		s.insert(i, span{index, index + 1})
	}
}

// Has reports whether the set holds an index.
func (s *Set) Has(index int) bool {
	_, found := s.search(index)
	return found
}

// Truncate removes the indexes from end on.
func (s *Set) Truncate(end int) {
	i, found := s.search(end - 1)
	if found {
		s.spans[i].end = end
		i++
	}
	s.spans = s.spans[:i]
}

// End returns the highest index plus one, or 0.
func (s *Set) End() int {
	if len(s.spans) == 0 {
		return 0
	}
	return s.spans[len(s.spans)-1].end
}

// Len returns the number of indexes.
func (s *Set) Len() (n int) {
	for _, x := range s.spans {
		n += x.end - x.start
	}
	return n
}

// CountCommon returns the number of indexes that both sets hold.
func (s *Set) CountCommon(other *Set) (n int) {
	for _, x := range s.spans {
		for i, _ := other.search(x.start); i < len(other.spans) && other.spans[i].start < x.end; i++ {
			n += min(x.end, other.spans[i].end) - max(x.start, other.spans[i].start)
		}
	}
	return n
}

// Missing yields the indexes below end that the set lacks, in ascending order.
func (s *Set) Missing(end int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for index := 0; index < end; index++ {
			if i, found := s.search(index); found {
				index = s.spans[i].end - 1
			} else if !yield(index) {
				return
			}
		}
	}
}

// String writes three or more consecutive indexes as a range, as Kubernetes does.
func (s *Set) String() string {
	parts := make([]string, len(s.spans))
	for i, x := range s.spans {
		switch parts[i] = strconv.Itoa(x.start); {
		case x.end-x.start == 2:
			parts[i] += "," + strconv.Itoa(x.end-1)
		case x.end-x.start > 2:
			parts[i] += "-" + strconv.Itoa(x.end-1)
		}
	}
	return strings.Join(parts, ",")
}
