package apply

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
)

// rehearse lets the server do the plan as a dry run, and learns from the
// result what really changes. Fields that cannot be changed in place turn an
// update into a replacement; then it is done anew.
func (p *planner) rehearse(ctx context.Context) error {
	p.revision = p.release.revision
	for {
		ops, items := p.operations()
		if len(ops) == 0 {
			return nil
		}
		res, err := p.client.Transact(ctx, api.Transaction{Operations: ops, DryRun: true})
		if err != nil {
			if again, err := p.replaceImmutable(err, items); err != nil {
				return err
			} else if again {
				continue
			}
			if apierrors.IsConflict(err) {
				return errMoved
			}
			return refusal(err, items)
		}
		p.revision = res.Revision
		return p.learn(res.Objects, items)
	}
}

// learn takes over the results of a dry run.
func (p *planner) learn(results []object.Object, items []*item) error {
	if len(results) != len(items) {
		return fmt.Errorf("plan: the server answered %d operations with %d objects", len(items), len(results))
	}
	for i, it := range items {
		if it.Action == Delete || isDeletion(items, i) {
			continue
		}
		it.result = results[i]
		if it.Action == Create {
			continue
		}
		changes := it.becomes()
		if len(changes) == 0 && it.Action == Update && p.options.Target == Kube && diff.Applied(it.live, api.ManagerApply) != diff.Applied(it.result, api.ManagerApply) {
			it.Why = cmp.Or(it.Why, "stays as it is, and its fields become this release's")
			continue
		}
		if len(changes) == 0 && it.Action == Update {
			it.Action, it.Object = Unchanged, object.Object{}
			if p.release.holds(it.live) {
				it.Why = ""
			}
			continue
		}
		it.Changes = p.changes(it, changes)
		p.claim(it)
		if it.Why == "" && it.Action == Update {
			it.Why = restarts(it)
		}
	}
	return nil
}

// becomes lists what differs between the live object and the result. What is made
// anew has another UID in each dry run; that goes without saying, also where a Job
// selects its pods by it.
func (it *item) becomes() []diff.Change {
	after := it.result.Tree()
	was, is := it.live.Meta().UID, it.result.Meta().UID
	if was != is && was != "" && is != "" {
		if v, err := object.Unmarshal(bytes.ReplaceAll(it.result.JSON(), []byte(is), []byte(was))); err == nil {
			after = v.(map[string]any)
		}
	}
	return diff.Compare(it.kind, own(it.kind, it.live.Tree()), own(it.kind, after))
}

// inPlace ends the reason of a replacement, after the field's path.
const inPlace = " cannot be changed in place"

// restarts tells when a change replaces a workload's pods.
func restarts(it *item) string {
	if !replacesPods(it.kind) {
		return ""
	}
	for _, c := range it.Changes {
		if strings.HasPrefix(c.Path, ".spec.template") {
			return "its pods are replaced"
		}
	}
	return ""
}

// replacesPods says whether a workload of that kind replaces its pods when their
// template changes.
func replacesPods(k api.Kind) bool {
	return slices.Contains([]string{api.Deployment.Kind, api.DaemonSet.Kind, api.StatefulSet.Kind}, k.Kind) && k.Group == api.Deployment.Group
}

// isDeletion reports whether operation i is the first half of a replacement.
func isDeletion(items []*item, i int) bool {
	return items[i].Action == Replace && i+1 < len(items) && items[i+1] == items[i]
}

// changes adds source positions, and takes the values of Secrets out.
func (p *planner) changes(it *item, changes []diff.Change) []FieldChange {
	out := make([]FieldChange, len(changes))
	for i, c := range changes {
		if secret.Is(it.Key) {
			c.Old, c.New = p.sealer.Value(c.Path, c.Old), p.sealer.Value(c.Path, c.New)
		}
		out[i] = FieldChange{Change: c, Pos: it.origin.Field(c.Path)}
	}
	return out
}

// replaceImmutable turns the updates that err refuses, for fields that cannot
// be changed in place, into replacements. It reports whether there are any; what
// else err says, is said again when those are rehearsed.
func (p *planner) replaceImmutable(err error, items []*item) (bool, error) {
	if !apierrors.IsInvalid(err) {
		return false, nil
	}
	why := map[*item]string{}
	for _, c := range causesOf(err) {
		i := c.operation
		if i < 0 || i >= len(items) || items[i].Action != Update || c.code != api.CodeImmutable || !replaceable(items[i].kind) || c.path == "" {
			continue
		}
		if why[items[i]] == "" {
			why[items[i]] = c.path + inPlace
		}
	}
	for it, text := range why {
		it.Action, it.Why, it.Lost = Replace, text, lost(it)
		// What is made anew is the document, without what the old one had grown.
		if it.Object, err = desired(p.options.Target, it.kind, nil, it.doc, object.Object{}); err != nil {
			return false, err
		}
	}
	return len(why) > 0, nil
}

// replaceable says whether an object can be deleted and made anew for a field's
// sake: not where that would take other things with it.
func replaceable(k api.Kind) bool {
	switch k.Kind {
	case api.Namespace.Kind, api.Node.Kind, api.Definition.Kind, api.PersistentVolumeClaim.Kind, api.PersistentVolume.Kind:
		return false
	}
	return !k.System
}
