package changes

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// editor changes a project. Its names never repeat.
type editor struct {
	Generator
	*Project
	random *rand.Rand
	// serial is the last number that a name or a version has taken.
	serial int
	// favorsInstances says that most edits change instances.
	favorsInstances bool
}

// editKind is one kind of everyday change.
type editKind struct {
	name string
	run  editFunc
}

// editFunc reports whether the edit was possible.
type editFunc func(e *editor, a *App) bool

const (
	maxApps  = 5
	hookName = "migrate"
)

// The edits that the judges treat specially.
const (
	editDropPort = "drop port"
	editReverse  = "reverse dependency"
	editRotate   = "rotate"

	editPartnerPort = "partner port"
)

var editKinds = []editKind{
	{"image", always(func(e *editor, a *App) { a.Image = e.serial })},
	{"variable", always(func(e *editor, a *App) { a.Variable = e.serial })},
	{"secret", always(func(e *editor, a *App) { a.Secret = e.serial })},
	{"replicas", always(func(_ *editor, a *App) { a.Replicas = 3 - a.Replicas })},
	{"labels", always(func(e *editor, a *App) { a.Track = e.name("track") })},
	{"selector", (*editor).changeSelector},
	{"service port", always(func(e *editor, a *App) { a.Port = 1000 + e.serial })},
	{"container port", always(func(e *editor, a *App) { a.ContainerPort = 8000 + e.serial })},
	{"switch port", (*editor).switchPort},
	{editDropPort, (*editor).dropPort},
	{"rename workload", (*editor).renameWorkload},
	{"rename service", always(func(e *editor, a *App) { a.Service = e.name("service") })},
	{"rename route", (*editor).renameRoute},
	{"rename dependency", (*editor).renameDependency},
	{"add dependency", (*editor).addDependency},
	{"remove dependency", (*editor).removeDependency},
	{"repoint dependency", (*editor).repointDependency},
	{editReverse, (*editor).reverseDependency},
	{"split", (*editor).splitService},
	{"split host", (*editor).splitHost},
	{"merge", (*editor).mergeService},
	{"hook", always((*editor).toggleHook)},
	{"canary", (*editor).addCanary},
	{"break app", always(func(_ *editor, a *App) { a.IsBroken = true })},
	{"break hook", (*editor).breakHook},
	{editPartnerPort, (*editor).movePartner},
}

func always(change func(*editor, *App)) editFunc {
	return func(e *editor, a *App) bool {
		change(e, a)
		return true
	}
}

func (e *editor) name(prefix string) string {
	e.serial++
	return fmt.Sprint(prefix, "-", e.serial)
}

func (e *editor) isLikely(oneIn int) bool { return e.random.IntN(oneIn) == 0 }

// addApp invalidates the pointers to other apps.
func (e *editor) addApp() *App {
	name := e.name("app")
	service := e.name("service")
	e.Apps = append(e.Apps, App{
		ID: e.serial, Name: name, Selector: name, Service: service, Replicas: 1, Port: 80, ContainerPort: 8080, HasOffer: e.isLikely(3),
	})

	app := &e.Apps[len(e.Apps)-1]
	if e.isLikely(2) {
		app.Spare = Port{Name: "rpc", Number: 9090, ContainerPort: 9090}
	}
	return app
}

func (e *editor) buildCall(target int) Call {
	return Call{Name: e.name("call"), Target: target, IsBound: e.isLikely(2), IsByNumber: e.isLikely(3)}
}

// findUncalled returns an app that a does not call yet, or nil.
func (e *editor) findUncalled(a *App) *App {
	for _, i := range e.random.Perm(len(e.Apps)) {
		other := &e.Apps[i]
		if other.ID != a.ID && !slices.ContainsFunc(a.Calls, func(c Call) bool { return c.Target == other.ID }) {
			return other
		}
	}
	return nil
}

// changeSelector leaves out the apps whose replacement needs consent.
func (e *editor) changeSelector(a *App) bool {
	if a.HasCanary || a.IsRecreated {
		return false
	}
	a.Selector = e.name("selector")
	return true
}

// switchPort moves an app's callers to its spare port.
func (e *editor) switchPort(a *App) bool {
	// The policy of another release follows its port to a new number, but not to another port.
	if a.Spare.Name == "" || e.callsPartner(*a) {
		return false
	}

	ports := a.listPorts()
	a.Spare = ports[0]
	a.PortName = ports[1].Name
	a.Port = ports[1].Number
	a.ContainerPort = ports[1].ContainerPort
	return true
}

// dropPort also removes the port that they have called.
func (e *editor) dropPort(a *App) bool {
	if !e.switchPort(a) {
		return false
	}

	a.Spare = Port{}
	a.HasDroppedPort = true
	return true
}

// renameWorkload also renames the Dependency on an instance, as the library does.
func (e *editor) renameWorkload(a *App) bool {
	if a.Instance.ID != 0 {
		e.renameUse(a)
	}

	a.Name = e.name("app")
	if !e.isLikely(3) {
		a.Selector = a.Name
	}

	for i := range a.Calls {
		if e.isLikely(2) {
			a.Calls[i].Name = e.name("call")
		}
	}
	return true
}

func (e *editor) renameRoute(a *App) bool {
	if a.Route == "" {
		return false
	}
	a.Route = e.name("route")
	return true
}

func (e *editor) renameDependency(a *App) bool {
	if len(a.Calls) == 0 {
		return false
	}
	a.Calls[0].Name = e.name("call")
	return true
}

func (e *editor) addDependency(a *App) bool {
	target := e.findUncalled(a)
	if target == nil {
		return false
	}
	a.Calls = append(a.Calls, e.buildCall(target.ID))
	return true
}

func (e *editor) removeDependency(a *App) bool {
	if len(a.Calls) == 0 {
		return false
	}
	a.Calls = a.Calls[1:]
	return true
}

func (e *editor) repointDependency(a *App) bool {
	target := e.findUncalled(a)
	if target == nil || len(a.Calls) == 0 {
		return false
	}
	a.Calls[0].Target = target.ID
	return true
}

// reverseDependency lets a provider call its consumer instead.
func (e *editor) reverseDependency(a *App) bool {
	if len(a.Calls) == 0 {
		return false
	}

	provider := e.Find(a.Calls[0].Target)
	if slices.ContainsFunc(provider.Calls, func(c Call) bool { return c.Target == a.ID }) {
		return false
	}

	a.Calls = a.Calls[1:]
	provider.Calls = append(provider.Calls, e.buildCall(a.ID))
	return true
}

// splitHost gives a path of the first app's host to a new app that starts slowly.
func (e *editor) splitHost(*App) bool {
	if len(e.Apps) == maxApps {
		return false
	}

	part := e.addApp()
	part.IsSlow = true
	part.Route = e.name("route")
	part.HostID = e.Apps[0].ID
	return true
}

// splitService gives an app a new provider that starts slowly, and may hand it a call.
func (e *editor) splitService(a *App) bool {
	if len(e.Apps) == maxApps {
		return false
	}

	id := a.ID
	part := e.addApp()
	part.IsSlow = true
	if e.isLikely(3) {
		part.IsSlow = !e.addInstance(part) // the instance is the slow part
	}

	a = e.Find(id)
	if len(a.Calls) > 0 && e.isLikely(2) {
		part.Calls = []Call{e.buildCall(a.Calls[0].Target)}
		a.Calls = a.Calls[1:]
	}
	a.Calls = append(a.Calls, e.buildCall(part.ID))
	return true
}

// mergeService removes an app without a host of its own, and all calls to it.
func (e *editor) mergeService(a *App) bool {
	if a.Route != "" && a.HostID == 0 {
		return false
	}

	id := a.ID
	e.Apps = slices.DeleteFunc(e.Apps, func(other App) bool { return other.ID == id })
	for _, caller := range e.listCallers() {
		caller.Calls = slices.DeleteFunc(caller.Calls, func(c Call) bool { return c.Target == id })
	}
	return true
}

func (e *editor) toggleHook(a *App) {
	if e.Hook != nil && e.isLikely(2) {
		e.Hook = nil
		return
	}

	e.Hook = &App{Name: hookName, Image: e.serial, Calls: []Call{e.buildCall(a.ID)}}
}

func (e *editor) addCanary(a *App) bool {
	if a.IsRecreated || a.HasNumericTarget {
		return false
	}
	a.HasCanary = true
	a.Image = e.serial
	return true
}

func (e *editor) breakHook(*App) bool {
	if e.Hook == nil {
		return false
	}
	e.Hook.IsBroken = true
	return true
}

func (e *editor) movePartner(*App) bool {
	if e.Partner == nil {
		return false
	}
	e.Partner.ContainerPort = 8000 + e.serial
	return true
}
