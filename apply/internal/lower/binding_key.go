package lower

import (
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// FindBindingKey returns the key of the Secret that has the binding of a Dependency.
func FindBindingKey(d *api.Dependency) object.Key {
	return api.Secret.Key(d.Namespace, buildBindingMeta(d).Name)
}
