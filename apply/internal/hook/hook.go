// Package hook decides which hooks an apply runs, stops and prunes, and evaluates their state.
//
// A hook is a document that is run instead of being applied: its object is deleted and created
// again for each run. The package never writes. It reads the cluster only through the
// interfaces that it is given, and returns its decisions for package apply to carry out.
// apply/DESIGN.md has the reasons for the rules.
package hook

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render/annotation"
)

// Phase says when a hook runs. Its values are stored in releases and annotations, and equal
// the values of the corresponding phases of package apply.
type Phase string

// The phases of hooks.
const (
	PreApply   Phase = "pre-apply"
	PostApply  Phase = "post-apply"
	PreDelete  Phase = "pre-delete"
	PostDelete Phase = "post-delete"
)

// IsDisposable reports whether an object may be deleted and recreated for each run.
func IsDisposable(o object.Object) bool {
	if api.Namespace.Is(o) || api.Definition.Is(o) {
		return false
	}
	return protect.DescribeDataLoss(o.Key()) == "" || protect.AllowsReplace(o)
}

// Parse is annotation.ParseHook, but a hook that may hold data does not run. It is an ordinary
// object if it belongs to the installation, and otherwise an error.
func Parse(doc object.Object) (annotation.Hook, error) {
	h, err := annotation.ParseHook(doc)
	switch {
	case !h.Runs() || IsDisposable(doc):
		return h, err
	case slices.Contains(h.Before, annotation.Install):
		return annotation.Hook{Prerequisite: true}, nil
	case slices.Contains(h.After, annotation.Install):
		return annotation.Hook{}, nil
	}

	problem := fmt.Sprintf("a hook is recreated for each run, and a %s may hold data (%s)", doc.Kind(), h.Written)
	return annotation.Hook{Unsupported: problem}, fmt.Errorf("%s; remove the annotation, or add %s: allow", problem, api.AnnotationReplace)
}

// hasPods reports whether a hook is a Job or a Pod. Only these kinds run to completion.
func hasPods(k object.Key) bool {
	return k == api.Job.Key(k.Namespace, k.Name) || k == api.Pod.Key(k.Namespace, k.Name)
}
