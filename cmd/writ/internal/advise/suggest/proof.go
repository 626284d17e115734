package suggest

import (
	"errors"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/advise/proof"
)

// checkEffect returns an error unless exactly the intended documents of an environment differ
// in after, and after fails no new check. Other environments may get the same documents, in
// their own namespaces.
func checkEffect(before, after *proof.Draft, environment string, intended []object.Key) error {
	changed := map[object.Key]bool{}
	for _, change := range before.ListChanges(after) {
		k := change.Key
		isSelected := change.Environment == environment
		isIntended := slices.ContainsFunc(intended, func(x object.Key) bool {
			return x == k || (!isSelected && x.Kind == k.Kind && x.Name == k.Name)
		})

		if after.Bundles[change.Environment] == nil {
			return fmt.Errorf("environment %s would not render", change.Environment)
		}
		if !isIntended {
			return fmt.Errorf("the edit would also change %s", k)
		}
		if isSelected {
			changed[k] = true
		}
	}

	if len(changed) != len(intended) {
		return errors.New("the edit would not add it")
	}
	return before.CheckProblems(after)
}
