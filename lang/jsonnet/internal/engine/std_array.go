package engine

import (
	"math"
	"slices"
	"strings"
)

func listArrayBuiltins() map[string]builtinFunc {
	return map[string]builtinFunc{
		"makeArray(sz,func)": (*Machine).generate,
		"range(from,to)": func(m *Machine, a []value, _ *callSite) value {
			from, to := a[0].asInteger(), a[1].asInteger()
			return makeArray(m.checkLength(to-from+1), func(i int) value { return newInteger(from + i) })
		},
		"flatMap(func,arr)": (*Machine).flatMap,
		"$flatMapArray(func,arr)": func(m *Machine, a []value, site *callSite) value {
			as[*array](a[1])
			return m.flatMap(a, site)
		},
		"filter(func,arr)": func(m *Machine, a []value, site *callSite) value {
			fn := as[*function](a[0])
			var items []*thunk
			for _, t := range as[*array](a[1]).items {
				if m.call(fn, site, t).asBoolean() {
					items = append(items, t)
				}
			}
			return newArray(items)
		},
		"foldl(func,arr,init)": func(m *Machine, a []value, site *callSite) value {
			fn, sum := as[*function](a[0]), a[2]
			for _, t := range listElements(a[1]) {
				sum = m.call(fn, site, &thunk{value: sum}, t)
			}
			return sum
		},
		"foldr(func,arr,init)": func(m *Machine, a []value, site *callSite) value {
			fn, sum := as[*function](a[0]), a[2]
			for _, t := range slices.Backward(listElements(a[1])) {
				sum = m.call(fn, site, t, &thunk{value: sum})
			}
			return sum
		},
		"join(sep,arr)": (*Machine).join,
		"reverse(arr)": func(_ *Machine, a []value, _ *callSite) value {
			items := slices.Clone(as[*array](a[0]).items)
			slices.Reverse(items)
			return newArray(items)
		},
		"member(arr,x)": func(m *Machine, a []value, _ *callSite) value { return newBoolean(m.hasMember(a[0], a[1])) },
		"contains(arr,elem)": func(m *Machine, a []value, _ *callSite) value {
			return newBoolean(m.indexElement(as[*array](a[0]), a[1]) >= 0)
		},
		"remove(arr,elem)": func(m *Machine, a []value, _ *callSite) value {
			if i := m.indexElement(as[*array](a[0]), a[1]); i >= 0 {
				return removeElement(as[*array](a[0]), i)
			}
			return a[0]
		},
		"removeAt(arr,i)": func(_ *Machine, a []value, _ *callSite) value {
			return removeElement(as[*array](a[0]), a[1].asInteger())
		},
		"sort(arr,keyF?)":              (*Machine).sort,
		"minArray(arr,keyF?,onEmpty?)": func(m *Machine, a []value, site *callSite) value { return m.findExtreme(a, site, 1) },
		"maxArray(arr,keyF?,onEmpty?)": func(m *Machine, a []value, site *callSite) value { return m.findExtreme(a, site, -1) },
		"sum(arr)":                     func(m *Machine, a []value, _ *callSite) value { return m.sum(as[*array](a[0])) },
		"avg(arr)": func(m *Machine, a []value, _ *callSite) value {
			return newNumber(m.sum(as[*array](a[0])).num / float64(len(as[*array](a[0]).items)))
		},
	}
}

// checkLength returns the length of a generated array. Each element counts as a step.
func (m *Machine) checkLength(n int) int {
	if n > m.maxSteps-m.steps {
		failAtLimit("the program takes too many steps")
	}
	return max(n, 0)
}

func (m *Machine) generate(a []value, site *callSite) value {
	items, fn := make([]*thunk, m.checkLength(a[0].asInteger())), as[*function](a[1])
	for i := range items {
		items[i] = &thunk{code: func(*frame) value { return m.call(fn, site, &thunk{value: newInteger(i)}) }}
	}
	return newArray(items)
}

// listElements returns the elements of an array, or the characters of a string.
func listElements(v value) []*thunk {
	if t, ok := v.data.(*text); ok {
		v = splitCharacters(t)
	}
	return as[*array](v).items
}

func (m *Machine) flatMap(a []value, site *callSite) value {
	fn, elements := as[*function](a[0]), listElements(a[1])
	if is[*text](a[1]) {
		var joined strings.Builder
		for _, t := range elements {
			joined.WriteString(m.call(fn, site, t).asString())
		}
		return newString(joined.String())
	}
	site = site.asLoop(fn)
	items := make([]*thunk, 0, len(elements))
	for _, t := range elements {
		items = append(items, as[*array](m.call(fn, site, t)).items...)
	}
	if len(items) < cap(items)/2 {
		items = slices.Clone(items)
	}
	return newArray(items)
}

func (m *Machine) join(a []value, _ *callSite) value {
	elements, isFirst := as[*array](a[1]).items, true
	if separator, ok := a[0].data.(*array); ok {
		var items []*thunk
		for _, t := range elements {
			if v := m.force(t); !is[null](v) {
				if !isFirst {
					items = append(items, separator.items...)
				}
				items, isFirst = append(items, as[*array](v).items...), false
			}
		}
		return newArray(items)
	}
	separator, parts := a[0].asString(), make([]string, 0, len(elements))
	for _, t := range elements {
		if v := m.force(t); !is[null](v) {
			parts = append(parts, v.asString())
		}
	}
	return newString(strings.Join(parts, separator))
}

func (m *Machine) hasMember(container, v value) bool {
	if t, ok := container.data.(*text); ok {
		return strings.Contains(t.String(), v.asString())
	}
	return m.indexElement(as[*array](container), v) >= 0
}

func (m *Machine) indexElement(a *array, v value) int {
	return slices.IndexFunc(a.items, func(t *thunk) bool { return m.equal(m.force(t), v) })
}

func removeElement(a *array, i int) value {
	if i < 0 || i >= len(a.items) {
		fail("index %d is out of bounds", i)
	}
	return newArray(slices.Concat(a.items[:i], a.items[i+1:]))
}

// newKeyFunction returns the function that the optional argument keyF stands for.
func (m *Machine) newKeyFunction(keyF value, site *callSite) func(*thunk) value {
	if keyF.data == nil {
		return m.force
	}
	fn := as[*function](keyF)
	return func(t *thunk) value { return m.call(fn, site, t) }
}

func (m *Machine) sort(a []value, site *callSite) value {
	type keyed struct {
		item *thunk
		key  value
	}
	items, computeKey := slices.Clone(as[*array](a[0]).items), m.newKeyFunction(a[1], site)
	all := make([]keyed, len(items))
	for i, t := range items {
		all[i] = keyed{t, computeKey(t)}
	}
	slices.SortStableFunc(all, func(x, y keyed) int { return m.compare(x.key, y.key) })
	for i := range all {
		items[i] = all[i].item
	}
	return newArray(items)
}

// findExtreme returns the first least element if sign is 1, and the first greatest if it is -1.
func (m *Machine) findExtreme(a []value, site *callSite, sign int) value {
	items, computeKey := as[*array](a[0]).items, m.newKeyFunction(a[1], site)
	best, bestKey := a[2], value{}
	for i, t := range items {
		if v, key := m.force(t), computeKey(t); i == 0 || m.compare(bestKey, key) == sign {
			best, bestKey = v, key
		}
	}
	if best.data == nil {
		fail("the array is empty")
	}
	return best
}

func (m *Machine) sum(a *array) value {
	total := 0.0
	for _, t := range a.items {
		total += m.force(t).asNumber()
	}
	if math.IsInf(total, 0) {
		leaveToReference("an infinite sum") // go-jsonnet goes on with it
	}
	return newNumber(total)
}
