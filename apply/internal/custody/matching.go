package custody

import "slices"

// matching says what the uses of one version have become in the next. Documents do not declare
// renames, so a new use of the same kind may continue a removed use.
type matching struct {
	old, next *version
	// continued has the uses that keep their Dependency or their store.
	continued map[Use]Use
	// unexplained are the new uses that continue none of these.
	unexplained []Use
}

func matchUses(old, next, early *version) *matching {
	m := &matching{old: old, next: next, continued: map[Use]Use{}}
	m.unexplained = selectUses(next.uses, func(u Use) bool {
		_, existed := old.byDependency[u.Dependency]
		return !existed
	})

	var removed []Use
	for _, use := range old.uses {
		if same, stays := next.byDependency[use.Dependency]; stays {
			m.continued[use] = same
		} else {
			removed = append(removed, use)
		}
	}

	// A new Job that uses the old store must not hide the move of a renamed Deployment, so
	// only workloads of the same kind are paired.
	for _, use := range removed {
		candidates := slices.Concat(m.listEarlyCandidates(use, early), m.listCandidates(use))
		i := slices.IndexFunc(candidates, func(u Use) bool { return u.Store.id == use.Store.id && u.consumer.Kind == use.consumer.Kind })
		if i >= 0 {
			m.continued[use] = candidates[i]
			m.unexplained = selectUses(m.unexplained, func(u Use) bool { return u != candidates[i] })
			delete(early.byDependency, candidates[i].Dependency)
		}
	}
	return m
}

// listEarlyCandidates returns the uses that were candidates before an unfinished apply added them.
func (m *matching) listEarlyCandidates(use Use, early *version) []Use {
	if _, isEarly := early.byDependency[use.Dependency]; isEarly {
		return nil
	}

	return selectUses(m.next.uses, func(u Use) bool {
		_, isEarly := early.byDependency[u.Dependency]
		isSuccessor := u.consumer == use.consumer || !m.next.workloads[use.consumer] && early.workloads[u.consumer]
		return isEarly && isSuccessor
	})
}

// listCandidates returns the unexplained uses of the same workload, or of the new workloads if that is gone.
func (m *matching) listCandidates(use Use) []Use {
	return selectUses(m.unexplained, func(u Use) bool {
		if u.kind != use.kind {
			return false
		}
		if m.next.workloads[use.consumer] {
			return u.consumer == use.consumer
		}
		return !m.old.workloads[u.consumer]
	})
}

// listContinuations returns the closest matches of a use.
func (m *matching) listContinuations(use Use) []Use {
	if next, isKnown := m.continued[use]; isKnown {
		return []Use{next}
	}

	candidates := m.listCandidates(use)
	for _, isClose := range []func(Use) bool{
		func(u Use) bool { return u.consumer.Kind == use.consumer.Kind },
		func(u Use) bool { return u.Store.id == use.Store.id },
		func(u Use) bool { return u.Dependency.Name == use.Dependency.Name },
		func(u Use) bool { return u.nameRole() == use.nameRole() },
	} {
		if closer := selectUses(candidates, isClose); len(closer) > 0 {
			candidates = closer
		}
	}
	return candidates
}

// listSuccessors returns the uses that continue the uses of a store elsewhere.
func (m *matching) listSuccessors(store *Store) (successors []Use) {
	for _, use := range store.uses {
		for _, s := range m.listContinuations(use) {
			if s.Store.id != store.id && !slices.Contains(successors, s) {
				successors = append(successors, s)
			}
		}
	}
	return successors
}

func selectUses(uses []Use, matches func(Use) bool) []Use {
	return slices.DeleteFunc(slices.Clone(uses), func(u Use) bool { return !matches(u) })
}
