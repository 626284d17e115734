package registry

import (
	"slices"

	"github.com/writ-dev/writ/cluster/object"
)

// overwrite is what was staged under a key before a later write.
type overwrite struct {
	at  *staged
	was object.Object
}

// attempt runs f, and discards all that it staged unless keep approves its error.
func (t *tx) attempt(f func() error, keep func(error) bool) error {
	order, warnings, overwrites := len(t.order), len(t.warnings), len(t.overwrites)
	t.attempts++
	err := f()
	if t.attempts--; keep(err) {
		return err
	}
	for _, o := range slices.Backward(t.overwrites[overwrites:]) {
		o.at.next = o.was
	}
	for _, k := range t.order[order:] {
		kind := groupKind{k.Group, k.Kind}
		t.orderByKind[kind] = t.orderByKind[kind][:len(t.orderByKind[kind])-1]
		delete(t.staged, k)
	}
	t.order, t.warnings, t.overwrites = t.order[:order], t.warnings[:warnings], t.overwrites[:overwrites]
	return err
}

// try stages all of f or nothing.
func (t *tx) try(f func() error) error {
	return t.attempt(f, func(err error) bool { return err == nil })
}

// probe returns the error of f, and stages nothing.
func (t *tx) probe(f func() error) error {
	return t.attempt(f, func(error) bool { return false })
}
