package change

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/internal/pathexpr"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/annotation"
)

// ignorer finds the fields that keep their live values.
type ignorer struct{ *Set }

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
func (it *Item) resolvePath(tree map[string]any, steps []pathexpr.Step) []string {
	if api.Secret.Is(it.Document) && steps[0].Text == "stringData" {
		steps = slices.Clone(steps)
		steps[0].Text = "data"
	}
	return expandPath(it.Kind, tree, "", steps)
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
func (p *ignorer) planIgnoredFields(ctx context.Context, it *Item) error {
	patterns := annotation.ListIgnoredPaths(it.Document)
	if p.keepsServerImage(it) {
		patterns = append(patterns, ".spec.template.spec.containers[*].image", ".spec.template.spec.initContainers[*].image")
		p.Warnings.Add(it.Key.String() + " keeps its image, because an earlier one may be unable to open its data; to change it, apply the sources")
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

	it.IsScaledByOthers = it.lacksReplicas()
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
func (it *Item) needsInitialValue(path string) bool {
	if it.Live.IsZero() {
		return it.recreation == nil || path != replicasField
	}
	has := func(tree map[string]any, path string) bool { _, ok := diff.Get(it.Kind, tree, path); return ok }
	live := it.Live.Tree()
	if has(live, path) || !has(it.Object.Tree(), path) {
		return false
	}
	parent, _ := annotation.CutLastStep(path)
	return !has(manifest.TreeOf(it.Previous), path) || strings.HasSuffix(parent, "]") && !has(live, parent)
}

// lacksReplicas reports whether a workload has replicas that neither its document nor its previous one sets.
func (it *Item) lacksReplicas() bool {
	if !manifest.HasKind(it.Key, api.Deployment) && !manifest.HasKind(it.Key, api.StatefulSet) {
		return false
	}

	return !it.Previous.IsZero() && !setsReplicas(it.Previous) && !setsReplicas(it.Document)
}

// yieldToAutoscaler ignores the replicas of an autoscaled workload. An autoscaler
// is inactive at zero replicas, so a document may still scale to and from zero.
func (p *ignorer) yieldToAutoscaler(ctx context.Context, it *Item) error {
	const path = ".spec.replicas"
	if !bytes.Contains(it.Object.JSON(), []byte(`"replicas"`)) || it.Ignores(path) || p.isForced(it, path) {
		return nil
	}
	if _, err := p.isAutoscaled(ctx, it.Key); err != nil || !p.scaleTargets[it.Key.Namespace][it.Key.Kind+"/"+it.Key.Name] {
		return err
	}
	sent, previous := it.Object.Tree(), manifest.TreeOf(it.Previous)
	isZero := func(tree map[string]any) bool { v, _ := diff.Get(it.Kind, tree, path); return fmt.Sprint(v) == "0" }
	owner, _ := diff.OwnersOf(it.Live).Of(path)
	if _, set := diff.Get(it.Kind, sent, path); !set || isZero(sent) && !isZero(previous) ||
		isZero(manifest.TreeOf(it.Live)) && (isZero(previous) || owner.Manager == "" || isManual(owner.Manager)) {
		return nil
	}
	p.Warnings.Add(fmt.Sprintf("%s has an autoscaler, so %s is only its initial value; remove the field from the document", it.Key, path))
	if !it.needsInitialValue(path) {
		it.Ignored = append(it.Ignored, path)
	}
	return nil
}

// keepsServerImage reports whether restored documents would change the image of a running
// instance whose data has a version. On Kubernetes, the history lacks the class, which alone
// says what can open that data.
func (p *ignorer) keepsServerImage(it *Item) bool {
	if !p.IsFromHistory() || it.Live.IsZero() || !lower.IsOfInstance(it.Document) || !access.IsRolledOut(it.Live) {
		return false
	}

	hasVersion := func(k object.Key) bool {
		claim := p.Cluster.Recall(k)
		return !claim.IsZero() && claim.Meta().Annotations[api.AnnotationDataVersion] != ""
	}
	listImages := func(o object.Object) []string {
		return reference.Node{Value: o.Tree()}.Texts("spec.template.spec.containers.image")
	}
	return slices.ContainsFunc(workload.ListClaims(it.Live), hasVersion) && !slices.Equal(listImages(it.Document), listImages(it.Live))
}

// keepRotation leaves a Dependency's request for a rotation as it is, unless its source
// has changed it. Undoing what 'writ rotate' or a later revision wrote would rotate again.
func (p *ignorer) keepRotation(it *Item) {
	if !manifest.HasKind(it.Key, api.DependencyKind) {
		return
	}

	wanted, live := ReadRotation(it.Document), ReadRotation(it.Live)
	isRequested := wanted != ReadRotation(it.Previous) && p.Rollback == 0
	if wanted != "" && live != "" && wanted != live && !isRequested {
		it.Ignored = append(it.Ignored, api.FieldPath(".metadata.annotations", api.AnnotationRotate))
	}
}

// ReadRotation returns a Dependency's request for a rotation, or "".
func ReadRotation(dependency object.Object) string {
	if dependency.IsZero() {
		return ""
	}
	return dependency.Meta().Annotations[api.AnnotationRotate]
}

// blankBundle is a newline in base64, which generators write because older servers
// rejected an empty caBundle.
const blankBundle = "Cg=="

// omitFilledPlaceholders leaves out the fields that are empty in the document and
// that a controller has filled, such as the caBundle of a webhook.
func (p *ignorer) omitFilledPlaceholders(it *Item) error {
	text := it.Object.JSON()
	if it.Live.IsZero() || !bytes.Contains(text, []byte(`:""`)) && !bytes.Contains(text, []byte(`:[]`)) && !bytes.Contains(text, []byte(blankBundle)) {
		return nil
	}
	entries, err := ownership.ReadEntries(it.Live)
	entries = slices.DeleteFunc(entries, func(e ownership.Entry) bool { return e.Subresource != "" || !mayFill(e.Manager) })
	if err != nil || len(entries) == 0 {
		return err
	}
	sent := it.Object.Tree()
	live := it.Live.Tree()
	previous := manifest.TreeOf(it.Previous)
	omitted := false
	for _, e := range entries {
		e.Fields.Leaves().Iterate(func(path fieldpath.Path) {
			want, wanted := ownership.FindValue(sent, path)
			have, _ := ownership.FindValue(live, path)
			was, _ := ownership.FindValue(previous, path)
			name := path[len(path)-1].FieldName
			switch {
			case !wanted || name == nil || manifest.Equal(want, have) || !isFilled(want, have, e.Manager):
			case was != nil && (!isFilled(was, have, e.Manager) || manifest.Equal(was, have)): // the document clears the field
			case p.isForced(it, diff.FormatPath(path)):
			case secret.Is(it.Key): // a saved plan reads a Secret's document again
				it.Ignored = append(it.Ignored, diff.FormatPath(path))
			default:
				parent, _ := ownership.FindValue(sent, path[:len(path)-1])
				delete(parent.(map[string]any), *name)
				omitted = true
			}
		})
	}
	if omitted {
		it.Object, err = object.FromTree(sent)
	}
	return err
}

// mayFill reports whether a field manager is neither a person nor a deployment tool.
func mayFill(manager string) bool {
	return manager != api.ManagerApply && manager != "before-first-apply" && !isManual(manager) && !slices.Contains(deployers, manager)
}

// isFilled reports whether have differs from want only where that is empty.
// An empty list is often meant, as in a policy that allows nothing, so only a
// controller may fill one.
func isFilled(want, have any, manager string) bool {
	switch w := want.(type) {
	case map[string]any:
		h, ok := have.(map[string]any)
		for name, v := range w {
			ok = ok && isFilled(v, h[name], manager)
		}
		return ok && len(h) == len(w)
	case []any:
		h, ok := have.([]any)
		return ok && (len(w) == 0 && diff.IsControllerManager(manager) || slices.EqualFunc(w, h, func(a, b any) bool { return isFilled(a, b, manager) }))
	}
	return want == "" || want == blankBundle || want == have
}

func (it *Item) copyIgnoredValues() (err error) {
	it.Object, err = manifest.CopyFields(it.Kind, it.Object, it.Live, it.Ignored)
	return err
}

// keepGrownSizes ignores the sizes that are below the live ones, unless the user has just
// lowered them. An instance keeps its size even then, as on Writ's cluster.
func (p *ignorer) keepGrownSizes(it *Item) {
	isLowered := it.Previous.IsZero() || len(listLarger(it.Previous, it.Document)) > 0
	if isLowered && p.Rollback == 0 && !p.options.KeepData && !lower.IsOfInstance(it.Document) {
		return
	}

	for _, grown := range listLarger(it.Live, it.Document) {
		isInPlace := func(v volumeSize) bool { return v.name == grown.name && v.path == grown.path }
		if slices.ContainsFunc(listSizes(it.Document), isInPlace) {
			it.Ignored = append(it.Ignored, grown.path)
			p.Warnings.Add(fmt.Sprintf("%s keeps the size %s for %s, because volumes cannot shrink", it.Key, grown.size, grown.name))
		}
	}
}
