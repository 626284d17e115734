package apply

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/shellword"
)

// Consent limits what a commit may delete, replace or interrupt. [Apply] and [Run] enforce it
// with [Plan.CheckConsent] before they write anything.
type Consent struct {
	// MaxDeletes limits the number of deletions plus replacements. Zero allows none,
	// and a negative value allows any number. If it is nil, a plan may neither delete
	// the whole release nor destroy more than ten objects that make up more than half
	// of it.
	MaxDeletes *int
	// Replace lists the protected objects that may be replaced, as KIND/NAME or
	// KIND/NAMESPACE/NAME. KIND is spelled as for kubectl. See [FormatSelector].
	Replace []string
	// DeleteData allows deleting claims and volumes, and [Plan.LeftData], in spite of [Plan.ProtectsData].
	DeleteData bool
	// CutOff allows cutting off the callers in [Plan.CutOffs].
	CutOff bool
	// Interrupt allows the [Plan.Interruptions] in spite of [Plan.ProtectsAvailability].
	Interrupt bool
}

// manyDeletes is how many deletions need no consent in a release that survives.
const manyDeletes = 10

// CheckConsent returns a [diag.List] if p deletes, replaces, cuts off or interrupts more than
// c allows, or if an entry of c.Replace is malformed or ambiguous.
func (p *Plan) CheckConsent(c Consent) error {
	if err := p.checkSelectors(c.Replace); err != nil {
		return err
	}
	errs := slices.Concat(p.checkDataLoss(c), p.checkCutOffs(c), p.checkInterruptions(c))
	for _, o := range p.Objects {
		if o.Base != nil {
			errs = append(errs, o.checkProtection(o.Base.Object, c)...)
		}
	}
	if p.ExceedsDeletes(c.MaxDeletes) {
		verb, n := "deletes", p.countDestroyed()
		if p.Count(Replace) > 0 {
			verb = "deletes or replaces"
		}
		errs = append(errs, diag.Diagnostic{
			Code: "DELETES", Message: fmt.Sprintf("the plan %s %d of the %d objects of release %s/%s; nothing was applied", verb, n, max(n, p.Held), p.Namespace, p.Release),
			Hint: fmt.Sprintf("if that is intended, apply with --allow-deletes %d", n),
		})
	}
	return errs.Err()
}

// ExceedsDeletes reports whether p's deletions and replacements exceed limit, which is
// interpreted as [Consent.MaxDeletes].
func (p *Plan) ExceedsDeletes(limit *int) bool {
	n := p.countDestroyed()
	if limit != nil {
		return *limit >= 0 && n > *limit
	}
	if n > 0 && len(p.Keys()) == 0 {
		return true
	}

	// Ending enforcement deletes all generated policies, and nothing that a user wrote.
	generated := 0
	for _, o := range p.Objects {
		if o.Action == Delete && lower.IsPolicy(o.baseObject()) && !order.IsCopy(o.baseObject()) {
			generated++
		}
	}
	return n-generated > manyDeletes && 2*(n-generated) > p.Held-generated
}

// countDestroyed counts deletions and replacements. A Deployment counts for its ReplicaSets.
func (p *Plan) countDestroyed() (n int) {
	for _, o := range p.Objects {
		isLeftBehind := o.LeftBy != "" && hasKind(o.Key, api.ReplicaSet) || order.IsCopy(o.baseObject())
		if o.Action == Delete && !isLeftBehind || o.Action == Replace && !o.onlyGrows() {
			n++
		}
	}
	return n
}

// Guard calls [Plan.CheckConsent] with a deletion limit that is interpreted as
// [CommitOptions.AllowDeletes]: zero selects the default limit.
func (p *Plan) Guard(allowed int) error {
	return p.CheckConsent(CommitOptions{AllowDeletes: allowed}.mergeConsent())
}

func (o CommitOptions) mergeConsent() Consent {
	var c Consent
	if o.Consent != nil {
		c = *o.Consent
	}
	if c.MaxDeletes == nil && o.AllowDeletes != 0 {
		c.MaxDeletes = &o.AllowDeletes
	}
	return c
}

// ExplainProtection returns the reason that replacing the object requires an entry in
// [Consent.Replace], or "" if it does not.
func (o ObjectPlan) ExplainProtection() string {
	if o.Base == nil {
		return ""
	}
	return o.explainProtection(o.Base.Object)
}

func (o ObjectPlan) explainProtection(live object.Object) string {
	if o.Action != Replace || o.ReplaceAllowed || o.onlyGrows() {
		return ""
	}
	loss := cmp.Or(describeLoss(live, o.Object), o.Disruption)
	if marker := cmp.Or(protect.FindKeepMarker(live), protect.FindKeepMarker(o.Object)); marker != "" {
		return strings.TrimSuffix("it is marked "+marker+", and "+loss, ", and ")
	}
	if protect.AllowsReplace(o.Object) {
		return ""
	}
	return loss
}

func (o ObjectPlan) checkProtection(live object.Object, c Consent) diag.List {
	if marker := protect.FindKeepMarker(live); marker != "" && o.Action == Delete {
		return diag.List{{Code: "DELETES", Object: o.Key.String(), Message: "is marked " + marker + ", but the plan deletes it; nothing was applied", Hint: "plan again"}}
	}
	why := o.explainProtection(live)
	if why == "" || matchSelectors(c.Replace, o.Key) {
		return nil
	}
	return diag.List{{
		Code: "REPLACE", Pos: o.Pos, Object: o.Key.String(),
		Message: "would be deleted and recreated: " + why + "; nothing was applied",
		Notes:   []diag.Note{{Text: o.Why}},
		Hint:    "undo the change, or accept the loss with " + formatReplaceFlag(o.Key),
	}}
}

func formatReplaceFlag(k object.Key) string {
	return "--allow-replace " + shellword.Quote(k.Kind+"/"+k.Name)
}

// describeLoss says which data is lost when live is replaced by doc, or deleted
// if doc is zero. It returns "" if none is.
func describeLoss(live, doc object.Object) string {
	switch {
	case live.IsZero():
		return ""
	case doc.IsZero() || !api.Secret.Is(live) && !api.ConfigMap.Is(live):
		return protect.DescribeDataLoss(live.Key())
	}
	was, is := live.Tree(), doc.Tree()
	var keys []string
	for _, field := range []string{"data", "binaryData"} {
		old, _ := was[field].(map[string]any)
		next, _ := is[field].(map[string]any)
		for _, key := range slices.Sorted(maps.Keys(old)) {
			if _, kept := next[key]; !kept {
				keys = append(keys, key)
			}
		}
	}
	if len(keys) == 0 {
		return ""
	}
	return "the data under " + some(keys) + " is lost"
}

// checkSelectors rejects selectors that are malformed or name several replacements.
func (p *Plan) checkSelectors(selectors []string) error {
	for _, s := range selectors {
		if parts := strings.Split(s, "/"); len(parts) < 2 || len(parts) > 3 || slices.Contains(parts, "") {
			return diag.List{{Code: "REPLACE", Message: fmt.Sprintf("invalid --allow-replace %q", s), Hint: "write KIND/NAME or KIND/NAMESPACE/NAME"}}
		}
		var matches []string
		for _, o := range p.Objects {
			if o.Action == Replace && matchSelectors([]string{s}, o.Key) {
				matches = append(matches, FormatSelector(o.Key))
			}
		}
		if len(matches) > 1 {
			return diag.List{{Code: "REPLACE", Message: fmt.Sprintf("--allow-replace %s matches %d objects", s, len(matches)), Hint: "name each of them: " + some(matches)}}
		}
	}
	return nil
}

// FormatSelector returns the [Consent.Replace] entry that matches only k.
func FormatSelector(k object.Key) string {
	return path.Join(schema.GroupKind{Group: k.Group, Kind: k.Kind}.String(), k.Namespace, k.Name)
}

func matchSelectors(selectors []string, k object.Key) bool {
	plural, _ := meta.UnsafeGuessKindToResource(schema.GroupVersionKind{Kind: k.Kind})
	known, _ := api.Lookup(k.Group, k.Kind)
	names := append([]string{strings.ToLower(k.Kind), plural.Resource}, known.ShortNames...)
	return slices.ContainsFunc(selectors, func(s string) bool {
		kind, name, _ := strings.Cut(s, "/")
		return (name == k.Name || name == k.Namespace+"/"+k.Name) && slices.Contains(names, strings.TrimSuffix(strings.ToLower(kind), "."+k.Group))
	})
}
