package change

import (
	"github.com/writ-dev/writ/apply/internal/custody"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/object"
)

// CompareProviders returns the change of provider between two versions of a Dependency,
// or of the Secret that it is compiled to for Kubernetes. It is nil if there is none.
func CompareProviders(before, after object.Object) *plan.ProviderChange {
	old, next := custody.DescribeProvider(before), custody.DescribeProvider(after)
	if old == "" || next == "" || old == next {
		return nil
	}

	change := &plan.ProviderChange{Dependency: after.Namespace() + "/" + lower.TrimBindingPrefix(after), Old: old, New: next}
	if was := manifest.FindDependency(before); was != nil {
		change.DeletesData = was.Spec.DeletionPolicy == "delete" && !keepsOldData(before, after)
	}
	return change
}

// keepsOldData is access.KeepsOldData for any two objects, which may be zero.
func keepsOldData(before, after object.Object) bool {
	return access.KeepsOldData(manifest.FindDependency(before), manifest.FindDependency(after))
}
