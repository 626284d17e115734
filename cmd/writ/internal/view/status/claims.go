package status

import (
	"context"
	"fmt"
	"io"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/object"
)

// listUnusedClaims returns the claims that nothing mounts. They are no problem, but take up space.
func listUnusedClaims(ctx context.Context, c api.Client, namespace string, findings *health.Findings) (keys []object.Key) {
	ctx, cancel := context.WithTimeout(ctx, health.ReadTimeout)
	defer cancel()

	claims, err := diagnose.ListUnusedClaims(ctx, c, namespace)
	if err != nil {
		findings.AddUnchecked(health.Volumes, "unused claims", health.DescribeError(err))
	}
	for _, claim := range claims {
		keys = append(keys, claim.Key())
	}
	return keys
}

func printUnusedClaims(w io.Writer, claims []object.Key) {
	if len(claims) > 0 {
		fmt.Fprintln(w, "\nUnused claims ('writ delete --claim NAME -n NAMESPACE' deletes one with its data):")
	}
	for _, k := range claims {
		fmt.Fprintf(w, "  %s/%s\n", k.Namespace, k.Name)
	}
}
