// Package undeclared reads the records of undeclared connections, and proposes the
// declarations that would allow them. The records are Events on Writ's cluster, and
// Observations on Kubernetes. Pods choose the names in them, so all are validated.
package undeclared

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// Attempt is access that a workload tried and that is undeclared, lacks consent,
// or is closed by a NetworkPolicy.
type Attempt struct {
	Namespace string    `json:"namespace"`
	Consumer  string    `json:"consumer"`
	Target    string    `json:"target"`
	Attempts  int32     `json:"attempts"`
	Last      time.Time `json:"last"`
	// Origin is the consumer's source position, if a release records it.
	Origin string `json:"origin,omitempty"`
	Fix    string `json:"fix"`
	// NotPublic says why the consumer's Dependency on any public host does not cover the target.
	NotPublic string `json:"notPublic,omitempty"`

	// The other fields are set on Kubernetes only.

	// Reason says why a refused attempt got no answer.
	Reason string `json:"reason,omitempty"`
	// DeniedAt is "egress" or "ingress" if the policies of that end deny it.
	DeniedAt string `json:"deniedAt,omitempty"`
	// Coverage is that of the namespace that recorded the attempt.
	Coverage *access.Coverage `json:"coverage,omitempty"`

	// isPlain says that the consumer is known not to be an app of the standard library.
	isPlain bool
	// isForeign says that the consumer is in another namespace than the record.
	isForeign bool
}

// Identify returns a key that is the same for all attempts of one connection.
func (a Attempt) Identify() [3]string { return [3]string{a.Namespace, a.Consumer, a.Target} }

// Origins maps "namespace/Kind/name" to a source position.
type Origins map[string]string

// ReadOrigins collects the source positions of the objects of all releases, or of those
// in namespace if the caller may not list all.
func ReadOrigins(ctx context.Context, c api.Client, namespace string) (Origins, error) {
	releases, err := listReleases(ctx, c, namespace)
	return collectOrigins(releases), err
}

func listReleases(ctx context.Context, c api.Client, namespace string) ([]*api.Release, error) {
	releases, err := controller.ListMatching[api.Release](ctx, c, api.ReleaseKind, api.ListOptions{})
	if apierrors.IsForbidden(err) && namespace != "" {
		releases, err = controller.ListMatching[api.Release](ctx, c, api.ReleaseKind, api.ListOptions{Namespace: namespace})
	}
	return releases, err
}

func collectOrigins(releases []*api.Release) Origins {
	origins := Origins{}
	for _, r := range releases {
		for _, i := range r.Spec.Inventory {
			origins[i.Namespace+"/"+i.Kind+"/"+i.Name] = i.Origin
		}
	}
	return origins
}

// FromEvent reads an Event about access; ok is false for any other.
func FromEvent(e *corev1.Event, origins Origins) (a Attempt, ok bool) {
	a = Attempt{
		Namespace: e.Namespace, Consumer: e.Annotations[api.AnnotationFrom], Target: e.Annotations[api.AnnotationTo],
		Attempts: e.Count, Last: e.LastTimestamp.Time, NotPublic: terminal.Sanitize(e.Annotations[api.AnnotationNotPublic]),
	}
	if e.Reason != api.ReasonClosed && e.Reason != api.ReasonDenied {
		a.Origin = origins[a.Namespace+"/"+a.Consumer]
		a.Fix = a.describeFix()
	}
	if a.NotPublic != "" {
		a.Fix = a.NotPublic + "; " + a.Fix
	}
	return a, a.Consumer != ""
}

// ErrNoGrants accompanies a list of attempts that could not be compared with the Grants.
var ErrNoGrants = errors.New("you may not list Grants, so the list has attempts that were declared since, and none that a NetworkPolicy closed")

// ListRefused returns the refused attempts in a namespace, or in all if it is
// empty, newest first. It omits what has been declared or opened since.
func ListRefused(ctx context.Context, c api.Client, namespace string) ([]Attempt, error) {
	denials, err := ReadDenials(ctx, c, namespace)
	if err != nil {
		return nil, err
	}
	list, err := listAttempts(ctx, c, namespace, []string{api.ReasonUndeclared, api.ReasonClosed, api.ReasonDenied}, func(a *Attempt, reason string, d *declaration) bool {
		if fix := denials.FindFix(*a); fix != "" || reason == api.ReasonDenied {
			a.Fix = fix
			return fix != ""
		}
		if reason == api.ReasonUndeclared {
			return d == nil || a.Last.After(d.since)
		}
		if d == nil || d.closedBy == "" {
			return false
		}
		a.Fix = "allow it in NetworkPolicy " + d.closedBy
		return true
	})
	slices.SortStableFunc(list, func(a, b Attempt) int { return b.Last.Compare(a.Last) })
	if list != nil && err != nil {
		err = ErrNoGrants
	}
	return list, err
}

// listAttempts merges the Events that keep accepts, by workload and target. If only
// the Grants are forbidden, it returns both a list and that error.
func listAttempts(ctx context.Context, c api.Client, namespace string, reasons []string, keep func(a *Attempt, reason string, d *declaration) bool) ([]Attempt, error) {
	origins, err := ReadOrigins(ctx, c, namespace)
	if err != nil {
		return nil, err
	}
	var incomplete error
	grants, err := controller.ListMatching[api.Grant](ctx, c, api.GrantKind, api.ListOptions{})
	if apierrors.IsForbidden(err) {
		incomplete = err
	} else if err != nil {
		return nil, err
	}
	merged := map[[3]string]Attempt{}
	for _, reason := range reasons {
		events, err := controller.ListMatching[corev1.Event](ctx, c, api.EventKind, api.ListOptions{Namespace: namespace, FieldSelector: "reason=" + reason})
		if err != nil {
			return nil, err
		}
		for _, e := range events {
			a, ok := FromEvent(e, origins)
			if !ok || !keep(&a, reason, findDeclaration(grants, a)) {
				continue
			}
			key := a.Identify()
			a.Attempts += merged[key].Attempts
			if last := merged[key].Last; last.After(a.Last) {
				a.Last = last
			}
			merged[key] = a
		}
	}
	list := slices.AppendSeq([]Attempt{}, maps.Values(merged))
	slices.SortFunc(list, func(a, b Attempt) int {
		return cmp.Or(strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Consumer, b.Consumer), strings.Compare(a.Target, b.Target))
	})
	return list, incomplete
}

// declaration is the grant that covers an attempt.
type declaration struct {
	since time.Time
	// observed says that it comes from observe mode, not from a Dependency.
	observed bool
	// closedBy names the NetworkPolicies that close some or all of it.
	closedBy string
}

// findDeclaration prefers a Dependency's grant. It returns nil if none covers a.
func findDeclaration(grants []*api.Grant, a Attempt) (found *declaration) {
	t, _ := a.readTarget()
	for _, g := range grants {
		if g.Spec.ConsumerNamespace != a.Namespace || g.Spec.Consumer != a.Consumer && !g.Spec.Observed {
			continue
		}
		// Implicit and observed grants declare nothing; they only explain what is closed.
		closedBy, ok := t.findIn(&g.Spec)
		if !ok || g.Spec.Dependency == "" && closedBy == "" {
			continue
		}
		found = &declaration{g.CreationTimestamp.Time, g.Spec.Observed, closedBy}
		if g.Spec.Dependency != "" {
			break
		}
	}
	return found
}
