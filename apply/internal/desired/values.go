package desired

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/internal/pathexpr"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/annotation"
)

// Each version of a workload has its own configuration. A workload reads a ConfigMap or Secret
// itself until a value that it reads changes. Its new version then reads a copy with the new
// values. That restarts it, and leaves its old pods, its canary and its hooks their own values.

// versioner points the readers of a bundle at their values.
type versioner struct {
	*builder
	// sources are the ConfigMaps and Secrets that the user wrote, or that the history has.
	sources map[object.Key]render.Document
	// copies are the documents to add.
	copies map[object.Key]render.Document
}

// versionValues adds the copies to p.Bundle.
func (p *builder) versionValues(ctx context.Context) error {
	v := &versioner{p, map[object.Key]render.Document{}, map[object.Key]render.Document{}}
	for _, d := range p.Bundle.Documents {
		spec, _ := hook.Parse(d.Object) // separateHooks validates it
		isGenerated := lower.HasTemplate(d.Object) || lower.IsOfInstance(d.Object) || manifest.IsValuesCopy(d.Object)
		if (api.ConfigMap.Is(d.Object) || api.Secret.Is(d.Object)) && !spec.Runs() && !isGenerated {
			v.sources[d.Object.Key()] = d
		}
	}

	documents := slices.Clone(p.Bundle.Documents)
	for i, d := range documents {
		var err error
		if documents[i].Object, err = v.updateDocument(ctx, d.Object); err != nil {
			return err
		}
	}

	// The history also has the copies that only a rollback to an earlier revision needs.
	isRead := map[object.Key]bool{}
	for _, d := range documents {
		for _, r := range reference.ListDataSources(d.Object) {
			isRead[r.Target] = true
		}
	}
	documents = slices.DeleteFunc(documents, func(d render.Document) bool {
		k := d.Object.Key()
		return !v.copies[k].Object.IsZero() || manifest.IsValuesCopy(d.Object) && !isRead[k]
	})
	p.Bundle = p.Bundle.WithDocuments(slices.AppendSeq(documents, maps.Values(v.copies)))
	return nil
}

func (v *versioner) updateDocument(ctx context.Context, doc object.Object) (object.Object, error) {
	if _, hasPods := reference.FindPodTemplate(doc.Key()); !hasPods {
		return doc, nil
	}
	spec, _ := hook.Parse(doc)
	if !render.RestartsForValues(doc) && !api.CronJob.Is(doc) && !spec.Runs() {
		return doc, nil
	}

	previous, err := v.readPrevious(ctx, doc.Key())
	if err != nil {
		return doc, err
	}
	if v.Repairs > 0 {
		previous = v.Record.Previous[doc.Key()]
	}

	tree := doc.Tree()
	isMoved := false
	findSource := func(k object.Key) object.Object { return v.sources[k].Object }
	for source, references := range manifest.ListValueReferences(doc, findSource) {
		current := findCurrentName(previous, source)
		name, err := v.chooseName(ctx, source, references, current)
		if err != nil {
			return doc, err
		}

		isMoved = isMoved || name != cmp.Or(current, name)
		for _, r := range references {
			setText(tree, r.Path, name)
		}
	}

	if !isMoved {
		keepRestartAnnotations(tree, previous)
	}
	return object.FromTree(tree)
}

// findCurrentName returns the copy of a source that a workload reads, or else the source if it reads that.
func findCurrentName(workload object.Object, source object.Key) (name string) {
	for _, r := range reference.ListDataSources(workload) {
		if r.Target.Kind == source.Kind && (r.Target.Name == source.Name && name == "" || manifest.IsCopyOf(r.Target, source)) {
			name = r.Target.Name
		}
	}
	return name
}

// chooseName returns the object from which a workload gets the values that it reads of a source.
// It prefers current, so that only a new value restarts the workload.
func (v *versioner) chooseName(ctx context.Context, source object.Key, references []reference.Reference, current string) (string, error) {
	live := v.Cluster.Recall(source)
	wanted, foreign := v.predictValues(source)
	if v.Repairs > 0 && current != "" && current != source.Name {
		return current, v.addCopy(source, current, wanted)
	}

	isNew := live.IsZero() && (current == "" || v.Record.UIDs[source] == "")
	if isNew || v.Repairs > 0 || current == source.Name && v.isOnlyEdited(source, references, wanted) || len(foreign.Select(references)) > 0 {
		return source.Name, nil
	}

	candidates := []string{current, source.Name}
	for _, k := range slices.SortedFunc(maps.Keys(v.Record.UIDs), manifest.CompareKeys) {
		if manifest.IsCopyOf(k, source) {
			candidates = append(candidates, k.Name)
		}
	}

	for _, name := range slices.DeleteFunc(candidates, func(name string) bool { return name == "" }) {
		k := source
		k.Name = name
		o, err := v.Cluster.Get(ctx, k)
		if err != nil {
			return "", err
		}

		values := manifest.ReadValues(o)
		isUsable := !o.IsZero() && o.Meta().DeletionTimestamp == "" && (k == source || manifest.IsValuesCopy(o))
		if !isUsable || !maps.Equal(values.Select(references), wanted.Select(references)) {
			continue
		}
		if k == source && (current != name || v.hasStartedWith(source, references)) {
			return name, nil
		}
		if k == source {
			continue
		}
		return name, cmp.Or(v.addCopy(source, name, values), v.keepFormerValues(source, current))
	}

	name, err := v.findFreeName(ctx, source)
	return name, cmp.Or(err, v.addCopy(source, name, wanted), v.keepFormerValues(source, current))
}

// isOnlyEdited reports whether the values that a workload reads of a ConfigMap differ from the wanted
// ones because of a user's edit alone. Correcting that is no new version.
func (v *versioner) isOnlyEdited(source object.Key, references []reference.Reference, wanted manifest.Values) bool {
	live, recorded := v.Cluster.Recall(source), v.Record.Previous[source]
	if secret.Is(source) || live.IsZero() || !v.Record.Holds(live) {
		return false
	}

	started := manifest.ReadValues(cmp.Or(recorded, live))
	for k := range started {
		if recorded.IsZero() && manifest.FindForeignOwner(diff.OwnersOf(live), pathexpr.AppendField("."+k.Field, k.Key)) != nil {
			started[k] = wanted[k]
		}
	}
	return maps.Equal(started.Select(references), wanted.Select(references))
}

// hasStartedWith reports whether the pods that read a source itself can have its live values. An apply that
// has stopped may have written the source before its readers, and a user may have edited it.
func (v *versioner) hasStartedWith(source object.Key, references []reference.Reference) bool {
	earlier := v.Record.Previous[source]
	if secret.Is(source) {
		earlier = v.Cluster.Recall(nameFormerValues(source, v.Record.Spec.Revision))
	}

	if earlier.IsZero() {
		_, isAttempted := v.Record.UIDs[nameFormerValues(source, v.Record.Spec.Revision)]
		return !isAttempted
	}

	// A value that the document still has may differ because it is ignored.
	live := manifest.ReadValues(v.Cluster.Recall(source))
	for k, value := range manifest.ReadValues(earlier).Select(references) {
		if live[k] != value && manifest.ReadValues(v.sources[source].Object)[k] != value {
			return false
		}
	}
	return true
}

// predictValues returns the values that a source is to have, and those among them that a
// controller maintains. A copy would not follow these.
func (v *versioner) predictValues(source object.Key) (wanted, foreign manifest.Values) {
	doc, live := v.sources[source].Object, v.Cluster.Recall(source)
	wanted, foreign = manifest.ReadValues(doc), manifest.Values{}
	present := manifest.ReadValues(live)

	if v.Rollback > 0 && secret.Is(source) && secret.Blank(doc) {
		former := v.findFormerValues(source)
		for k := range wanted {
			wanted[k] = cmp.Or(former[k], present[k])
		}
	}
	if live.IsZero() || !v.Record.Holds(live) {
		return wanted, foreign
	}

	owners := diff.OwnersOf(live)
	ignored := strings.ReplaceAll(strings.Join(annotation.ListIgnoredPaths(doc), " "), ".stringData", ".data")
	for k, value := range present {
		path := pathexpr.AppendField("."+k.Field, k.Key)
		isIgnored := slices.ContainsFunc(strings.Fields(ignored), func(pattern string) bool { return diff.Contains(pattern, path) })
		owner := manifest.FindForeignOwner(owners, path)
		if !isIgnored && (owner == nil || wanted[k] != "") {
			continue
		}

		wanted[k] = value
		if owner != nil && diff.IsControllerManager(owner.Manager) {
			foreign[k] = value
		}
	}
	return wanted, foreign
}

// findFreeName returns a name that no revision has given to other values.
func (v *versioner) findFreeName(ctx context.Context, source object.Key) (string, error) {
	for attempt := 0; ; attempt++ {
		k := source
		k.Name = manifest.NameValuesCopy(source.Name, fmt.Sprint(v.Record.Spec.Revision+1, ".", attempt))
		if taken, err := v.Cluster.Get(ctx, k); err != nil || taken.IsZero() {
			return k.Name, err
		}
	}
}

func nameFormerValues(source object.Key, revision int64) object.Key {
	source.Name = manifest.NameValuesCopy(source.Name, fmt.Sprint("until ", revision))
	return source
}

// keepFormerValues copies a Secret that a workload has read itself until now. The history has no
// Secret values, so a rollback finds them only there.
func (v *versioner) keepFormerValues(source object.Key, current string) error {
	former := nameFormerValues(source, v.Record.Spec.Revision)
	live := v.Cluster.Recall(source)
	if !secret.Is(source) || current != source.Name || live.IsZero() || v.Record.Spec.Revision == 0 {
		return nil
	}
	if kept := v.Cluster.Recall(former); !kept.IsZero() {
		live = kept // an earlier attempt has made it
	}
	v.FormerValues = append(v.FormerValues, former)
	return v.addCopy(source, former.Name, manifest.ReadValues(live))
}

// findFormerValues returns what a Secret had at the restored revision, if it has changed since.
func (v *versioner) findFormerValues(source object.Key) manifest.Values {
	for revision := v.Rollback; revision > 0 && revision <= v.Record.Spec.Revision; revision++ {
		if k := nameFormerValues(source, revision); v.Record.UIDs[k] != "" {
			return manifest.ReadValues(v.Cluster.Recall(k))
		}
	}
	return nil
}

func (v *versioner) addCopy(source object.Key, name string, values manifest.Values) error {
	root := reference.Node{Value: map[string]any{"apiVersion": "v1", "kind": source.Kind, "immutable": true}}
	meta := root.EnsureMap("metadata")
	meta.SetText("namespace", source.Namespace)
	meta.SetText("name", name)
	meta.EnsureMap("annotations").SetText(api.AnnotationImplied, api.ImpliedByValues)
	for k, value := range values {
		root.EnsureMap(k.Field).SetText(k.Key, value)
	}

	o, err := object.FromTree(root.Value.(map[string]any))
	if err != nil {
		return fmt.Errorf("copy %s: %w", source, err)
	}
	v.copies[o.Key()] = render.Document{Object: o, Origin: render.Origin{Pos: v.sources[source].Origin.Pos}}
	return nil
}

// setText replaces the text at a path of fields and indexes.
func setText(tree map[string]any, path, text string) {
	parent, field := annotation.CutLastStep(path)
	value, _ := diff.Get(api.Kind{}, tree, parent)
	reference.Node{Value: value}.SetText(strings.TrimPrefix(field, "."), text)
}

// keepRestartAnnotations gives a workload those that an export or an earlier release has given its
// pods. Removing them would restart it.
func keepRestartAnnotations(workload map[string]any, previous object.Object) {
	former := reference.Node{Value: manifest.TreeOf(previous)}.Get("spec.template.metadata.annotations").TextMap()
	for _, name := range []string{api.AnnotationValuesDigest, api.AnnotationSecretVersions} {
		if value := former[name]; value != "" {
			reference.Node{Value: workload}.Get("spec.template").EnsureMap("metadata").EnsureMap("annotations").SetText(name, value)
		}
	}
}
