package changes

import "slices"

// History is the last version that succeeded, and the versions that were applied after it. The
// cluster may have parts of each. From the IDs alone, it says what an apply of its newest
// version may do to instances, so the judges share no rule with the planner.
type History []Project

// Consent says whether an apply must ask before it leaves data behind or deletes it.
type Consent int

const (
	// ConsentUnneeded says that every consumer keeps its data.
	ConsentUnneeded Consent = iota
	// ConsentPossible says that the answer depends on how far a failed apply came, or that
	// the documents cannot tell the change from a move.
	ConsentPossible
	// ConsentRequired says that data is deleted, or that a consumer moves to other data.
	ConsentRequired
)

// JudgeConsent returns the consent that the newest version needs. isRunning reports whether a
// consumer is known to use the instance that a failed apply has given it.
func (h History) JudgeConsent(isRunning func(*App) bool) Consent {
	earlier, next := h[:len(h)-1], h[len(h)-1]
	consent := ConsentUnneeded
	for i, version := range earlier {
		for _, app := range version.listCallers() {
			if !app.Instance.hasData() {
				continue
			}

			isRemoved := next.findServer(app.Instance.ID).ID == 0
			isLeft := next.movesConsumer(app) || (isRemoved && earlier.alwaysDeletes(app.Instance.ID))
			if isLeft && earlier.keepsUse(app) && (i == 0 || isRunning(app)) {
				return ConsentRequired
			}
			if isLeft || (isRemoved && h.MayDelete(app.Instance.ID)) || earlier.resemblesMove(app, next) {
				consent = ConsentPossible
			}
		}
	}
	return consent
}

// findUse returns the instance of an app or of the hook, or the zero Instance.
func (p Project) findUse(consumer int) Instance {
	for _, app := range p.listCallers() {
		if app.ID == consumer {
			return app.Instance
		}
	}
	return Instance{}
}

// movesConsumer reports whether p gives an earlier consumer other data.
func (p Project) movesConsumer(old *App) bool {
	use := p.findUse(old.ID)
	return use.hasData() && use.ID != old.Instance.ID
}

// alwaysDeletes reports whether every version that has an instance gives it the deletionPolicy delete.
func (h History) alwaysDeletes(instance int) bool {
	return !slices.ContainsFunc(h, func(p Project) bool {
		server := p.findServer(instance)
		return server.ID != 0 && !server.DeletesData
	})
}

// keepsUse reports whether a consumer has had its instance in every version since it got it.
func (h History) keepsUse(app *App) bool {
	hasUse := func(p Project) bool { return p.findUse(app.ID).ID == app.Instance.ID }
	return !slices.ContainsFunc(h[slices.IndexFunc(h, hasUse):], func(p Project) bool { return !hasUse(p) })
}

// resemblesMove reports whether a consumer goes while a workload with a new name uses other data.
func (h History) resemblesMove(old *App, next Project) bool {
	if next.hasWorkload(old.Name) || next.findUse(old.ID).ID == old.Instance.ID {
		return false
	}

	return slices.ContainsFunc(next.listCallers(), func(a *App) bool {
		return a.Instance.hasData() && a.Instance.ID != old.Instance.ID && h.isNewWorkload(a.Name)
	})
}

func (p Project) hasWorkload(name string) bool {
	return slices.ContainsFunc(p.listCallers(), func(a *App) bool { return a.Name == name })
}

func (h History) isNewWorkload(name string) bool {
	return slices.ContainsFunc(h, func(p Project) bool { return !p.hasWorkload(name) })
}

func (h History) lacksInstance(id int) bool {
	return slices.ContainsFunc(h, func(p Project) bool { return p.findServer(id).ID == 0 })
}

// MayDelete reports whether one version lacks an instance that has the deletionPolicy delete in another.
func (h History) MayDelete(instance int) bool {
	return h.lacksInstance(instance) && slices.ContainsFunc(h, func(p Project) bool { return p.findServer(instance).DeletesData })
}

func (h History) restartsServer(s Server) bool {
	return slices.ContainsFunc(h, func(p Project) bool {
		other := p.findServer(s.ID)
		return other.ID != 0 && (other.Version != s.Version || other.IsBroken != s.IsBroken)
	})
}

// HasRestart reports whether the newest version changes a parameter that restarts a server.
func (h History) HasRestart() bool {
	return slices.ContainsFunc(h[len(h)-1].listServers(), h.restartsServer)
}

// ListSteadyInstances names the instances with data whose servers must keep running.
func (h History) ListSteadyInstances(classSuffix string) (names []string) {
	for _, s := range h[0].listServers() {
		if s.hasData() && !h.lacksInstance(s.ID) && !h.restartsServer(s) {
			names = append(names, s.formatName(classSuffix))
		}
	}
	return names
}

// HasEarlySuccessor reports whether a renamed workload declares a new instance by a shorthand.
// On Writ's cluster, that Dependency cannot precede its consumer.
func (h History) HasEarlySuccessor() bool {
	return slices.ContainsFunc(h[len(h)-1].Apps, func(a App) bool {
		return a.Instance.ID != 0 && a.Instance.Form != formNamed && h.isNewWorkload(a.Name) && h.lacksInstance(a.Instance.ID)
	})
}

// RedirectsDependency reports whether the newest version points an app's Dependency at another
// instance. On Writ's cluster, the login of the old pods ends with that write.
func (h History) RedirectsDependency() bool {
	for _, app := range h[len(h)-1].Apps {
		for _, p := range h {
			old := p.findUse(app.ID)
			if old.Dependency != "" && old.Dependency == app.Instance.Dependency && old.ID != app.Instance.ID {
				return true
			}
		}
	}
	return false
}

// RenamesRelease reports whether the newest version needs --adopt.
func (h History) RenamesRelease() bool { return h[0].Name != h[len(h)-1].Name }
