package admission

import (
	"fmt"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Default returns o as the API server would store it: with Kubernetes'
// defaults for k filled in, null fields removed (null means absent), and a
// Secret's stringData merged into its data. It is idempotent, and changes no
// value that the author wrote. Values of the wrong type are left alone: Strict
// reports them.
func Default(k api.Kind, o object.Object) (object.Object, error) {
	if k.Custom {
		return o, nil // its schema has them
	}
	t := o.Tree()
	DefaultTree(k, t)
	out, err := object.FromTree(t)
	if err != nil {
		return object.Object{}, fmt.Errorf("default %s: %w", o.Key(), err)
	}
	return out, nil
}

// DefaultTree is Default for a decoded document of a built-in kind, in place.
func DefaultTree(k api.Kind, t tree) {
	object.DropNulls(map[string]any(t))
	if s := findStrategy(k); s.defaults != nil {
		s.defaults(t)
	}
}
