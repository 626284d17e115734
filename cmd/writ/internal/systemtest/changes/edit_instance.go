package changes

var instanceEditKinds = []editKind{
	{"add instance", (*editor).addInstance},
	{"remove instance", withInstance((*editor).removeInstance)},
	{"parameter", withInstance(changeServer(func(e *editor, s *Server) { s.Version = e.serial }))},
	{editRotate, withInstance(always(func(e *editor, a *App) { a.Instance.Rotation = e.serial }))},
	{"name instance", withData((*editor).nameInstance)},
	{"share instance", withData((*editor).shareWithApp)},
	{"share with hook", withData(always((*editor).shareWithHook))},
	{"remove consumer", withData((*editor).removeConsumer)},
	{"rename consumer", withData((*editor).renameWorkload)},
	{"rename use", withData(always((*editor).renameUse))},
	{"rename instance", withData(changeServer(func(e *editor, s *Server) { s.ID = e.serial }))},
	{"switch instance", withData(always((*editor).switchInstance))},
	{"grow instance", withData(changeServer(func(e *editor, s *Server) { s.Size = firstSize + e.serial }))},
	{"break instance", withData(changeServer(func(_ *editor, s *Server) { s.IsBroken = true }))},
	{"deletion policy", withData(changeServer(func(_ *editor, s *Server) { s.DeletesData = !s.DeletesData }))},
}

// firstSize is the size of a new claim, in MiB.
const firstSize = 10

func withInstance(edit editFunc) editFunc {
	return func(e *editor, a *App) bool { return a.Instance.ID != 0 && edit(e, a) }
}

func withData(edit editFunc) editFunc {
	return func(e *editor, a *App) bool { return a.Instance.hasData() && edit(e, a) }
}

// changeServer changes an app's instance for all its consumers.
func changeServer(change func(*editor, *Server)) editFunc {
	return always(func(e *editor, a *App) {
		for _, consumer := range e.listConsumers(a.Instance.ID) {
			change(e, &consumer.Instance.Server)
		}
	})
}

func (e *editor) buildInstanceWithData() Instance {
	e.serial++
	forms := []Form{formDedicated, formShared, formNamed}
	instance := e.buildUse(Server{ID: e.serial, Form: forms[e.random.IntN(len(forms))], Size: firstSize, DeletesData: e.isLikely(4)})
	if instance.Form == formDedicated {
		instance.Dependency = ""
	}
	return instance
}

func (e *editor) buildUse(s Server) Instance {
	return Instance{Server: s, Dependency: e.name("use"), IsBound: !e.isLikely(3)}
}

func (e *editor) addInstance(a *App) bool {
	if a.Instance.ID != 0 {
		return false
	}

	if e.isLikely(4) {
		e.serial++
		a.Instance = Instance{ID: e.serial, IsBound: !e.isLikely(3)}
	} else {
		a.Instance = e.buildInstanceWithData()
	}
	return true
}

func (e *editor) writesRows(a *App) bool { return e.HasRows && a.ID == e.Apps[0].ID }

func (e *editor) removeInstance(a *App) bool {
	consumers := e.listConsumers(a.Instance.ID)
	if e.writesRows(consumers[0]) {
		return false
	}

	for _, consumer := range consumers {
		consumer.Instance = Instance{}
	}
	return true
}

func (e *editor) removeConsumer(a *App) bool {
	consumers := e.listConsumers(a.Instance.ID)
	removed := consumers[e.random.IntN(len(consumers))]
	if len(consumers) == 1 || e.writesRows(removed) {
		return false
	}

	removed.Instance = Instance{}
	return true
}

func (e *editor) nameInstance(a *App) bool {
	if a.Instance.Form == formNamed {
		return false
	}

	for _, consumer := range e.listConsumers(a.Instance.ID) {
		consumer.Instance.Form = formNamed
	}
	return true
}

// joinInstance returns another use of an app's instance. A dedicated instance needs a name for that.
func (e *editor) joinInstance(a *App) Instance {
	if a.Instance.Form == formDedicated {
		e.nameInstance(a)
	}
	return e.buildUse(a.Instance.Server)
}

func (e *editor) shareWithApp(a *App) bool {
	other := &e.Apps[e.random.IntN(len(e.Apps))]
	if other.Instance.ID != 0 {
		return false
	}

	other.Instance = e.joinInstance(a)
	return true
}

func (e *editor) shareWithHook(a *App) {
	if e.Hook == nil {
		e.Hook = &App{Name: hookName}
	}

	e.Hook.Image = e.serial
	e.Hook.Instance = e.joinInstance(a)
}

// renameUse renames an app's Dependency on its instance. That gives it another dedicated
// instance, unless the same edit names the instance, as the plan advises.
func (e *editor) renameUse(a *App) {
	if a.Instance.hasData() && e.isLikely(3) {
		e.nameInstance(a)
	}

	if a.Instance.Form == formDedicated {
		e.serial++
		a.Instance.ID = e.serial
	} else {
		a.Instance.Dependency = e.name("use")
	}
}

// switchInstance moves one consumer to the instance of another app, or to a new instance.
func (e *editor) switchInstance(a *App) {
	next := e.buildInstanceWithData()
	if other := &e.Apps[e.random.IntN(len(e.Apps))]; other.Instance.hasData() && other.Instance.ID != a.Instance.ID {
		next = e.joinInstance(other)
	}

	if a.Instance.Dependency != "" && next.Form != formDedicated {
		a.Instance.Server = next.Server
	} else {
		a.Instance = next
	}
}
