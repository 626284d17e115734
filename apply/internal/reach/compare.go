package reach

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// CompareDocuments returns the connections that only after allows (opened) and those that
// only before allows (closed). The documents may contain either Dependencies or the
// policies compiled from them. It does not contact a cluster.
func CompareDocuments(before, after []render.Document) (opened, closed []plan.Access, err error) {
	c := newComparison(before, after)
	if lower.IsCompiled(slices.Concat(before, after)) {
		opened, closed = c.compareCompiled()
		return opened, closed, nil
	}
	return c.compareDeclared(func(service object.Key) bool {
		k := api.OfferKind.Key(service.Namespace, service.Name)
		return c.before[k].IsZero() && c.after[k].IsZero()
	})
}

// comparison has the objects before and after a change.
type comparison struct {
	before, after map[object.Key]object.Object
	origins       map[object.Key]render.Origin
	// provisioned are the objects that were predicted from classes.
	provisioned map[object.Key]bool
	// foreign are the live objects that a plan does not manage.
	foreign map[object.Key]bool
	// hidesDependencies, if set, says of a namespace that its Dependencies are missing.
	hidesDependencies func(namespace string) bool
}

func newComparison(before, after []render.Document) *comparison {
	c := &comparison{
		before: map[object.Key]object.Object{}, after: map[object.Key]object.Object{},
		origins: map[object.Key]render.Origin{}, provisioned: map[object.Key]bool{}, foreign: map[object.Key]bool{},
	}
	for _, d := range before {
		c.before[d.Object.Key()] = d.Object
	}
	for _, d := range after {
		c.after[d.Object.Key()], c.origins[d.Object.Key()] = d.Object, d.Origin
	}
	return c
}

func buildState(objects map[object.Key]object.Object) access.State {
	return access.NewObjects(slices.Collect(maps.Values(objects)))
}

// compareDeclared compares what Dependencies allow. isHidden is as in access.ListConnections.
func (c *comparison) compareDeclared(isHidden func(object.Key) bool) (opened, closed []plan.Access, err error) {
	c.addInstances()
	earlier := buildState(c.before)
	if err := c.carryConsent(earlier); err != nil {
		return nil, nil, err
	}
	if err := c.restoreConsent(); err != nil {
		return nil, nil, err
	}
	resolve := func(s access.State) access.Snapshot {
		connections := access.ListConnections(s, isHidden)
		if c.hidesDependencies != nil {
			connections = append(connections, access.ListOffered(s, c.hidesDependencies)...)
		}
		return access.Snapshot{State: s, Connections: connections}
	}
	opened, closed = c.compare(resolve(earlier), resolve(buildState(c.after)))
	for k, o := range c.after {
		if !manifest.HasKind(k, api.Namespace) {
			continue
		}
		switch was, is := (access.Options{}).Observes(c.before[k]), (access.Options{}).Observes(o); {
		case is && !was:
			opened = append(opened, describeUndeclared(k.Name, true))
		case was && !is:
			closed = append(closed, describeUndeclared(k.Name, true))
		}
	}
	return sortAccesses(opened), sortAccesses(closed), nil
}

// addInstances replaces the provisioned objects on both sides by what the classes
// of each side make of them. An existing Offer stays, because consent refers to it.
func (c *comparison) addInstances() {
	// An instance that is no longer declared keeps running while a Dependency uses it.
	for _, o := range c.after {
		if k := access.ReadInstanceKey(o); c.after[k].IsZero() && !c.before[k].IsZero() {
			c.after[k] = c.before[k]
		}
	}

	live := maps.Clone(c.before)
	for _, side := range []map[object.Key]object.Object{c.before, c.after} {
		for k := range c.provisioned {
			if side[k] == live[k] {
				delete(side, k)
			}
		}
		instances, _ := access.ExpandInstances(buildState(side)) // the rest has no known backend
		for _, o := range instances {
			if c.provisioned[o.Key()] = true; api.OfferKind.Is(o) && !live[o.Key()].IsZero() {
				o = live[o.Key()]
			}
			side[o.Key()] = o
		}
	}
}

// carryConsent gives documents the record of consent that the server would keep for
// them, so that deleting an Offer ends the access that it gave.
func (c *comparison) carryConsent(earlier access.State) error {
	for k, o := range c.after {
		if !api.DependencyKind.Is(o) {
			continue
		}
		d, err := api.Decode[api.Dependency](o)
		if err != nil {
			return err
		}
		if d.Status.Consent != nil || c.before[k].IsZero() || len(access.ListForeignServices(earlier, d)) == 0 {
			continue
		}
		d = d.DeepCopy()
		d.Status.Consent, _ = access.DecideConsent(earlier, d)
		if c.after[k], err = api.Encode(api.DependencyKind, d); err != nil {
			return err
		}
	}
	return nil
}

// restoreConsent predicts the access that returns with an Offer.
func (c *comparison) restoreConsent() (err error) {
	created := map[object.Key]bool{}
	for k, o := range c.after {
		isNew := c.before[k].IsZero() || c.before[k].Meta().UID != o.Meta().UID
		if manifest.HasKind(k, api.OfferKind) && isNew && !c.provisioned[k] {
			created[k] = true
		}
	}
	if len(created) == 0 {
		return nil
	}

	state := buildState(c.after)
	for o := range state.List(api.Group, api.DependencyKind.Kind, "") {
		d := access.RestoreConsent(state, o, created)
		if d == nil {
			continue
		}
		if c.after[o.Key()], err = api.Encode(api.DependencyKind, d); err != nil {
			return err
		}
	}
	return nil
}

// minMergedConsumers is how many entries are worth replacing by one.
const minMergedConsumers = 4

// mergeConsumers replaces the entries by which a custom policy connects all other
// workloads of a namespace to one backend by a single entry for the consumer "*".
func mergeConsumers(list []plan.Access, objects map[object.Key]object.Object) []plan.Access {
	workloads := map[string]int{}
	for k, o := range objects {
		if access.IsWorkload(o) {
			workloads[k.Namespace]++
		}
	}
	group := func(a plan.Access) plan.Access {
		return plan.Access{Namespace: a.Namespace, Consumer: "*", Target: a.Target, Protocol: a.Protocol, Indirect: true}
	}
	list, sizes := sortAccesses(list), map[plan.Access]int{}
	for _, a := range list {
		if a.Indirect && strings.Count(a.Target, "/") == 2 { // a workload instead of a Service
			sizes[group(a)]++
		}
	}
	for i, a := range list {
		others := workloads[a.Namespace]
		if strings.HasPrefix(a.Target, a.Namespace+"/") {
			others--
		}
		if n := sizes[group(a)]; n >= minMergedConsumers && n == others {
			list[i].Consumer = "*"
		}
	}
	return list
}

// listIsolated returns the namespaces of the workloads that both sides have, and that only one isolates.
func listIsolated(side, other map[object.Key]object.Object) (namespaces []string) {
	for k, o := range side {
		if other[k].IsZero() || !access.IsWorkload(o) {
			continue
		}
		if !lower.FindDefaultPolicy(side, o).IsZero() && lower.FindDefaultPolicy(other, other[k]).IsZero() {
			namespaces = append(namespaces, k.Namespace)
		}
	}
	return manifest.CompactNamespaces(namespaces)
}

func describeUndeclared(namespace string, indirect bool) plan.Access {
	return plan.Access{Namespace: namespace, Consumer: "*", Target: "everything undeclared", Indirect: indirect}
}

func (c *comparison) compare(before, after access.Snapshot) (opened, closed []plan.Access) {
	for _, d := range after.Subtract(before) {
		a := c.describe(d)
		if !a.Pos.IsValid() {
			a.Pos = c.origins[d.Source].Field(".spec.target")
		}
		opened = append(opened, a)
	}
	for _, d := range before.Subtract(after) {
		a := c.describe(d)
		policy, _, _ := strings.Cut(d.BlockedBy, ", ")
		if namespace, name, ok := strings.Cut(policy, "/"); ok {
			a.Pos = cmp.Or(c.findChange(api.NetworkPolicy.Key(namespace, name)), a.Pos)
		}
		closed = append(closed, a)
	}
	return opened, closed
}

func (c *comparison) describe(d access.Difference) plan.Access {
	a := plan.Access{Namespace: d.Namespace, Consumer: d.Consumer, Indirect: d.Indirect || c.provisioned[d.Source]}
	if namespace, name, ok := strings.Cut(d.OpenedBy, "/"); ok {
		a.Target = strings.TrimSuffix(d.Backend.Namespace+"/"+d.Backend.Kind+"/"+d.Backend.Name+":"+d.FormatTargetPorts(), ":")
		if d.Protocol != "TCP" || d.TargetPort == 0 {
			a.Protocol = d.Protocol
		}
		a.Pos = cmp.Or(c.findChange(api.NetworkPolicy.Key(namespace, name)), c.findChange(d.FindConsumer()), c.findChange(d.Backend))
		return a
	}
	port := string(d.Declared)
	if port == "" && d.Port != 0 && (d.Indirect || d.Partial) {
		port = strconv.Itoa(int(d.Port)) // not all ports change
	}
	switch {
	case d.Class != "":
		a.Target = "any " + d.Class
	case d.External != "" && !d.IsAPI():
		if a.Target = d.External; d.Port != 0 {
			a.Target = api.FormatDestination(d.External, d.Port, d.Protocol)
		} else if d.Protocol != "TCP" {
			a.Protocol = d.Protocol
		}
	default:
		a.Target = strings.TrimSuffix(d.Service.Namespace+"/"+d.Service.Name+":"+port, ":")
		if d.Protocol != "TCP" {
			a.Protocol = d.Protocol
		}
	}
	if d.Backend.Name != "" {
		a.Backend, a.Port = d.Backend.Kind+"/"+d.Backend.Name, d.TargetPort
	}
	if d.Indirect {
		a.Pos = cmp.Or(c.findChange(d.Service), c.findChange(d.Backend))
	}
	return a
}

// findChange returns the position of an object, if it changes.
func (c *comparison) findChange(k object.Key) diag.Position {
	if was, is := c.before[k], c.after[k]; is.IsZero() || !was.IsZero() && bytes.Equal(was.JSON(), is.JSON()) {
		return diag.Position{}
	}
	return c.origins[k].Pos
}

func sortAccesses(list []plan.Access) []plan.Access {
	slices.SortStableFunc(list, compareAccesses)
	return slices.CompactFunc(list, func(a, b plan.Access) bool { return compareAccesses(a, b) == 0 })
}

func compareAccesses(a, b plan.Access) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Consumer, b.Consumer), cmp.Compare(a.Target, b.Target),
		cmp.Compare(a.Backend, b.Backend), cmp.Compare(a.Port, b.Port), cmp.Compare(a.Protocol, b.Protocol))
}
