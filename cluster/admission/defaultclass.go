package admission

import (
	"cmp"
	"iter"

	"github.com/writ-dev/writ/cluster/object"
)

// FindDefaultClass returns the name of the newest class whose annotation is "true", or "".
func FindDefaultClass(classes iter.Seq[object.Object], annotation string) string {
	var name, created string
	for o := range classes {
		switch m := o.Meta(); {
		case m.Annotations[annotation] != "true":
		case IsBuiltInStorageClass(o):
			name = cmp.Or(name, m.Name) // the built-in class yields to any other default
		case m.CreationTimestamp > created || created == "":
			name, created = m.Name, m.CreationTimestamp
		}
	}
	return name
}
