// Package hook decides which hooks can run. It is pure.
package hook

import (
	"fmt"

	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render/annotation"
)

// IsDisposable reports whether an object may be deleted and recreated for each run.
func IsDisposable(o object.Object) bool {
	return !api.Namespace.Is(o) && !api.Definition.Is(o) && protect.DescribeDataLoss(o.Key()) == ""
}

// Parse is annotation.ParseHook, but a hook that may hold data does not run.
func Parse(doc object.Object) (annotation.Hook, error) {
	h, err := annotation.ParseHook(doc)
	if h.Runs() && !IsDisposable(doc) {
		return annotation.Hook{Unsupported: fmt.Sprintf("a hook is recreated for each run, and a %s may hold data (%s)", doc.Kind(), h.Written)}, nil
	}
	return h, err
}
