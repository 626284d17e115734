package apply

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/pathexpr"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/annotation"
)

// IgnoreRule selects fields that keep their live values. The documents provide only
// their initial values.
type IgnoreRule struct {
	// Group, Kind, Namespace and Name select objects. An empty value matches any.
	Group, Kind, Namespace, Name string
	// Paths lists field paths in the syntax that plans print. [*] matches every element
	// of a list.
	Paths []string
}

func (r IgnoreRule) matches(k object.Key) bool {
	match := func(want, got string) bool { return want == "" || strings.EqualFold(want, got) }
	return match(r.Group, k.Group) && match(r.Kind, k.Kind) && match(r.Namespace, k.Namespace) && match(r.Name, k.Name)
}

// resolvePath returns the paths, as plans print them, that a user's path names in a
// version of the item's object.
func (it *item) resolvePath(tree map[string]any, steps []pathexpr.Step) []string {
	if api.Secret.Is(it.doc) && steps[0].Text == "stringData" {
		steps = slices.Clone(steps)
		steps[0].Text = "data"
	}
	return expandPath(it.kind, tree, "", steps)
}

// expandPath returns the paths that steps name in a tree.
func expandPath(k api.Kind, tree map[string]any, prefix string, steps []pathexpr.Step) (paths []string) {
	if len(steps) == 0 {
		return []string{diff.Keyed(k, tree, prefix)}
	}
	if steps[0].Kind != pathexpr.Wildcard {
		return expandPath(k, tree, prefix+steps[0].String(), steps[1:])
	}

	v, _ := diff.Get(k, tree, diff.Keyed(k, tree, prefix))
	list, _ := v.([]any)
	for i := range list {
		paths = append(paths, expandPath(k, tree, pathexpr.AppendIndex(prefix, i), steps[1:])...)
	}
	return paths
}

// planIgnoredFields sets it.Ignored, and gives those fields their live values.
func (p *planner) planIgnoredFields(ctx context.Context, it *item) error {
	patterns := annotation.ListIgnoredPaths(it.doc)
	if p.keepsServerImage(it) {
		patterns = append(patterns, ".spec.template.spec.containers[*].image", ".spec.template.spec.initContainers[*].image")
		p.warnOnce(it.Key.String() + " keeps its image, because an earlier one may be unable to open its data; to change it, apply the sources")
	}
	for _, rule := range p.options.IgnoreFields {
		if rule.matches(it.Key) {
			patterns = append(patterns, rule.Paths...)
		}
	}
	for _, pattern := range patterns {
		if _, err := annotation.ParseFieldPath(pattern); err != nil {
			return diag.List{{
				Code: "IGNORE", Pos: it.Pos, Object: it.Key.String(), Message: "ignored fields: " + err.Error(),
				Hint: annotation.FieldPathHint,
			}}
		}

		steps, _ := pathexpr.Parse(pattern) // validated above
		for _, path := range it.resolvePath(it.Object.Tree(), steps) {
			if !it.needsInitialValue(path) {
				it.Ignored = append(it.Ignored, path)
			}
		}
	}

	p.keepRotation(it)
	if err := p.omitFilledPlaceholders(it); err != nil {
		return err
	}
	if err := p.yieldToAutoscaler(ctx, it); err != nil {
		return err
	}
	return it.copyIgnoredValues()
}

// needsInitialValue reports whether an ignored field is written: with its object,
// with its list element, or because it is new in the document.
func (it *item) needsInitialValue(path string) bool {
	if it.live.IsZero() {
		return it.recreation == nil || path != replicasField
	}
	has := func(tree map[string]any, path string) bool { _, ok := diff.Get(it.kind, tree, path); return ok }
	live := it.live.Tree()
	if has(live, path) || !has(it.Object.Tree(), path) {
		return false
	}
	parent, _ := annotation.CutLastStep(path)
	return !has(treeOf(it.previous), path) || strings.HasSuffix(parent, "]") && !has(live, parent)
}

// yieldToAutoscaler ignores the replicas of an autoscaled workload. An autoscaler
// is inactive at zero replicas, so a document may still scale to and from zero.
func (p *planner) yieldToAutoscaler(ctx context.Context, it *item) error {
	const path = ".spec.replicas"
	if !bytes.Contains(it.Object.JSON(), []byte(`"replicas"`)) || it.ignores(path) || p.isForced(it, path) {
		return nil
	}
	if _, err := p.isAutoscaled(ctx, it.Key); err != nil || !p.scaleTargets[it.Key.Namespace][it.Key.Kind+"/"+it.Key.Name] {
		return err
	}
	sent, previous := it.Object.Tree(), treeOf(it.previous)
	isZero := func(tree map[string]any) bool { v, _ := diff.Get(it.kind, tree, path); return fmt.Sprint(v) == "0" }
	owner, _ := diff.OwnersOf(it.live).Of(path)
	if _, set := diff.Get(it.kind, sent, path); !set || isZero(sent) && !isZero(previous) ||
		isZero(treeOf(it.live)) && (isZero(previous) || owner.Manager == "" || isManual(owner.Manager)) {
		return nil
	}
	p.warnings = append(p.warnings, fmt.Sprintf("%s has an autoscaler, so %s is only its initial value; remove the field from the document", it.Key, path))
	if !it.needsInitialValue(path) {
		it.Ignored = append(it.Ignored, path)
	}
	return nil
}

func (o ObjectPlan) ignores(path string) bool {
	return slices.ContainsFunc(o.Ignored, func(ignored string) bool { return diff.Contains(ignored, path) })
}

// copyIgnoredValues replaces the ignored fields of it.Object by the live ones.
// Leaving them out would remove those that only the release owns.
func (it *item) copyIgnoredValues() (err error) {
	if len(it.Ignored) == 0 || it.Object.IsZero() || it.live.IsZero() {
		return nil
	}
	sent, live := it.Object.Tree(), it.live.Tree()
	for _, path := range it.Ignored {
		v, _ := diff.Get(it.kind, live, path)
		replaceValue(it.kind, sent, path, v)
	}
	it.Object, err = object.FromTree(sent)
	return err
}

// replaceValue replaces the value at a path, if there is one. nil removes it.
func replaceValue(k api.Kind, tree map[string]any, path string, v any) {
	old, ok := diff.Get(k, tree, path)
	parent, step := annotation.CutLastStep(path)
	if !ok || step == "" {
		return
	}
	container, _ := diff.Get(k, tree, parent)
	switch c := container.(type) {
	case map[string]any:
		name, _ := annotation.ParseMember(step)
		if c[name] = v; v == nil {
			delete(c, name)
		}
	case []any:
		i, err := strconv.Atoi(strings.Trim(step, "[]"))
		if err != nil {
			i = slices.IndexFunc(c, func(element any) bool { return reflect.DeepEqual(element, old) })
		}
		if i < 0 || i >= len(c) {
			return
		}
		if c[i] = v; v == nil {
			replaceValue(k, tree, parent, slices.Delete(c, i, i+1))
		}
	}
}
