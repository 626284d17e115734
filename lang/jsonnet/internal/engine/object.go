package engine

import (
	"slices"
	"strings"

	"github.com/google/go-jsonnet/ast"
)

// object is a stack of layers with the values of the fields evaluated so far.
type object struct {
	top *layer
	// from is the origin of self.
	from *origin
	// few holds the first values, and many the rest.
	few       []cachedField
	many      map[fieldKey]value
	isChecked bool
}

// fieldKey is the height of a layer and the index of a member.
type fieldKey struct{ height, index int32 }

type cachedField struct {
	key   fieldKey
	value value
}

// maxFew is the length up to which a linear search beats a map or a binary search.
const maxFew = 8

// layer is one operand of a sum of objects. Sums share the layers of their left operand.
type layer struct {
	*table
	captured []*thunk
	call     *callSite
	below    *layer
	// height counts this layer and those below. traits describe them all.
	height int32
	traits traits
}

type traits uint8

const (
	hasAsserts traits = 1 << iota
	hasStd
	hasMask
)

// table lists the members of a layer. All objects of one literal share it, unless names
// are computed.
type table struct {
	members []member // sorted by name
	asserts []*field
	// masked is not 0 in the layer of std.objectRemoveKey. That layer has no values:
	// its members are the names that remain of so many layers below it.
	masked int32
}

// member is a field of a layer.
type member struct {
	name string
	hide ast.ObjectFieldHide
	// key is where the name is written.
	key *origin
	// ready is a value that does not depend on the object. If it is nil, field computes one.
	ready *thunk
	field *field
	// home has the variables of a member of a comprehension.
	home *layer
}

func compareMembers(a, b member) int { return strings.Compare(a.name, b.name) }

// sortMembers fails on duplicate names.
func sortMembers(members []member) {
	slices.SortFunc(members, compareMembers)
	if i := findDuplicate(members); i >= 0 {
		raise("Duplicate field name: %s", appendQuoted(nil, members[i].name))
	}
}

// findDuplicate returns the index of a repeated name in sorted members, or -1.
func findDuplicate(members []member) int {
	for i := 1; i < len(members); i++ {
		if members[i].name == members[i-1].name {
			return i
		}
	}
	return -1
}

func newObject(members []member) *object {
	sortMembers(members)
	return &object{top: &layer{table: &table{members: members}, height: 1}}
}

// indexOf returns the index of a member, or -1.
func (t *table) indexOf(name string) int {
	low, high := 0, len(t.members)
	for high-low > maxFew {
		if middle := (low + high) / 2; t.members[middle].name > name {
			high = middle
		} else {
			low = middle
		}
	}
	for i := low; i < high; i++ {
		if t.members[i].name == name {
			return i
		}
	}
	return -1
}

// maxHeight bounds a sum. go-jsonnet adds in constant time, so it can double an object
// many times.
const maxHeight = 1 << 20

// extend returns left + right.
func (m *Machine) extend(left, right *object) *object {
	if left.top.height+right.top.height > maxHeight {
		leaveToReference("a sum of more than a million objects")
	}
	layers := make([]layer, right.top.height)
	source, base := right.top, left.top
	if base.traits&hasStd != 0 && m.overridesStd(source) {
		base = m.openStd(base)
	}
	for i := range layers {
		layers[i], source = *source, source.below
		layers[i].height += base.height
		layers[i].traits |= base.traits
		layers[i].below = base
		if i > 0 {
			layers[i-1].below = &layers[i]
		}
	}
	return &object{top: &layers[0]}
}

// removeKey is std.objectRemoveKey.
func (m *Machine) removeKey(o *object, key string) *object {
	below, names := m.openStd(o.top), o.listMembers(true)
	mask := &table{masked: below.height, members: make([]member, 0, len(names))}
	for _, r := range names {
		if r.name() != key {
			mask.members = append(mask.members, member{name: r.name(), hide: r.hide, key: r.member().key})
		}
	}
	return &object{top: &layer{table: mask, below: below, height: below.height + 1, traits: below.traits | hasMask}}
}

// skipMasked returns the first layer that the mask l does not apply to.
func (l *layer) skipMasked() *layer {
	if l.masked+1 == l.height {
		return nil
	}
	for range l.masked + 1 {
		l = l.below
	}
	return l
}

// fieldRef locates a member. layer is nil if there is none.
type fieldRef struct {
	layer *layer
	index int32
	// hide is the visibility in the whole object. Only listMembers sets it.
	hide ast.ObjectFieldHide
}

func (r fieldRef) member() *member { return &r.layer.members[r.index] }
func (r fieldRef) name() string    { return r.member().name }

// find returns the topmost member of a name in l and below. As in go-jsonnet, a mask
// hides a name only if the search starts at it.
func (l *layer) find(name string) fieldRef {
	if l != nil && l.masked != 0 && l.indexOf(name) < 0 {
		l = l.skipMasked()
	}
	for ; l != nil; l = l.below {
		if i := l.indexOf(name); i >= 0 && l.masked == 0 {
			return fieldRef{layer: l, index: int32(i)}
		}
	}
	return fieldRef{}
}

// next returns the next layer that contributes names.
func (l *layer) next() *layer {
	if l.masked != 0 {
		return l.skipMasked()
	}
	return l.below
}

// has is std.objectHasEx.
func (o *object) has(name string, withHidden bool) (found bool) {
	for l := o.top; l != nil; l = l.next() {
		i := l.indexOf(name)
		if i < 0 {
			continue
		}
		if hide := l.members[i].hide; withHidden || hide != ast.ObjectFieldInherit {
			return withHidden || hide == ast.ObjectFieldVisible
		}
		found = true
	}
	return found
}

// listFields is listMembers with the members that have the values.
func (o *object) listFields(withHidden bool) []fieldRef {
	fields := o.listMembers(withHidden)
	if o.top.traits&hasMask != 0 {
		for i, r := range fields {
			found := o.top.find(r.name())
			fields[i].layer, fields[i].index = found.layer, found.index
		}
	}
	return fields
}

// listMembers returns the topmost member of each name, sorted by name. It may be that of a mask.
func (o *object) listMembers(withHidden bool) []fieldRef {
	n := 0
	for l := o.top; l != nil; l = l.next() {
		n += len(l.members)
	}
	all := make([]fieldRef, 0, n)
	for l := o.top; l != nil; l = l.next() {
		for i := range l.members {
			all = append(all, fieldRef{l, int32(i), l.members[i].hide})
		}
	}
	if o.top.next() != nil {
		slices.SortFunc(all, func(a, b fieldRef) int {
			if order := strings.Compare(a.name(), b.name()); order != 0 {
				return order
			}
			return int(b.layer.height - a.layer.height)
		})
	}
	fields := all[:0]
	for i := 0; i < len(all); {
		r := all[i]
		for i++; i < len(all) && all[i].name() == r.name(); i++ {
			if r.hide == ast.ObjectFieldInherit {
				r.hide = all[i].hide
			}
		}
		if withHidden || r.hide != ast.ObjectFieldHidden {
			fields = append(fields, r)
		}
	}
	return fields
}

func (o *object) listNames(withHidden bool) []string {
	var names []string
	for _, r := range o.listMembers(withHidden) {
		names = append(names, r.name())
	}
	return names
}

// getField returns the field of o that is found from the layer l on.
func (m *Machine) getField(o *object, l *layer, name string) value {
	m.checkAsserts(o)
	if l == nil {
		raise("Attempt to use super when there is no super class.")
	}

	r := l.find(name)
	if r.layer == nil {
		panic(&Failure{Message: "Field does not exist: " + name, IsCertain: true, Missing: name, Fields: o.listNames(true)})
	}
	return m.readField(o, r)
}

// checkAsserts evaluates the assertions of o once. They may read o.
func (m *Machine) checkAsserts(o *object) {
	if o.top.traits&hasAsserts != 0 && !o.isChecked {
		m.evaluateAsserts(o)
	}
}

func (m *Machine) evaluateAsserts(o *object) {
	if m.debugging != nil {
		m.debugging.rememberObject(o)
	}
	o.isChecked = true
	if m.explaining {
		return // the program is valid, and an explanation also reads overridden fields
	}
	for l := o.top; l != nil; l = l.below {
		for _, assert := range l.asserts {
			m.evaluateField(assert, o, l, l)
		}
	}
}

// readChecked checks the assertions of o, and returns the value of a member.
func (m *Machine) readChecked(o *object, r fieldRef) value {
	m.checkAsserts(o)
	return m.readField(o, r)
}

// readField returns the value of a member of o, whose assertions are checked.
func (m *Machine) readField(o *object, r fieldRef) value {
	member := r.member()
	if member.ready != nil {
		return m.force(member.ready)
	}
	key := fieldKey{r.layer.height, r.index}
	for i := range o.few {
		if o.few[i].key == key {
			return o.few[i].value
		}
	}
	if v, ok := o.many[key]; ok {
		return v
	}
	v := m.evaluateMember(o, r)
	if m.debugging != nil {
		m.debugging.rememberObject(o)
	}
	switch {
	case o.few == nil:
		o.few = append(make([]cachedField, 0, min(len(r.layer.members)+int(o.top.height)-1, maxFew)), cachedField{key, v})
	case len(o.few) < maxFew:
		o.few = append(o.few, cachedField{key, v})
	case o.many == nil:
		o.many = map[fieldKey]value{key: v}
	default:
		o.many[key] = v
	}
	return v
}

func (m *Machine) evaluateMember(o *object, r fieldRef) value {
	member, home := r.member(), r.layer
	if member.home != nil {
		home = member.home
	}
	var v, own, inherited value
	if member.field.node.PlusSuper {
		m.enter()
		m.beginOperation(member.field.sum)
		own = m.evaluateField(member.field, o, r.layer, home)
		v = own
		if super := r.layer.below.find(member.name); super.layer != nil {
			inherited = m.readField(o, super)
			v = m.add(inherited, own, member.field.site)
		}
		m.endOperation()
		m.depth--
	} else {
		v = m.evaluateField(member.field, o, r.layer, home)
	}
	if m.explaining {
		return deriveField(v, own, inherited, ownedField{o, r}, home.call)
	}
	return v
}

// evaluateField runs a field or an assertion of the layer l, with the variables of home.
func (m *Machine) evaluateField(field *field, o *object, l, home *layer) value {
	if field.code == nil {
		field.compile()
	}
	f := newFrame(field.size)
	f.closure = closure{captured: home.captured, self: o, layer: l, call: home.call}
	for _, local := range field.locals {
		f.slots[local] = field.object.locals[local].newThunk(f)
	}
	m.enter()
	v := field.code(f)
	m.depth--
	return v
}

// mergeComprehension makes one layer of the objects that a comprehension yields.
func (m *Machine) mergeComprehension(items []*thunk) *object {
	members := make([]member, 0, len(items))
	for _, item := range items {
		l := as[*object](m.force(item)).top
		for _, member := range l.members {
			if l.height > 1 || member.field != nil && len(member.field.object.node.Locals) > 0 {
				leaveToReference("calling std.$objectFlatMerge")
			}
			if member.home == nil {
				member.home = l
			}
			members = append(members, member)
		}
	}
	return newObject(members)
}
