package kube

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"strings"
	"time"
	"uuid"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
)

// A record is a Release or a ReleaseRevision, kept as a ConfigMap of another
// name, so that a release and a revision can be called the same. The labels are
// those that Kubernetes recommends.
const (
	labelManager   = "app.kubernetes.io/managed-by"
	labelRecord    = "app.kubernetes.io/component"
	releasePrefix  = record.ReleasePrefix
	revisionPrefix = record.RevisionPrefix
)

// format is the version of a record, under the key "format" of its data. A record
// without that key is read the same way, but may lack its documents.
const format = "writ.dev/release/v2"

// The marks in the data of a release that is being applied, or was not to its
// end.
const (
	// markApplying says since when; it is renewed while the applier lives.
	markApplying = "applying"
	// markApplier says who.
	markApplier = "applier"
	// markIncomplete is what api.AnnotationIncomplete is.
	markIncomplete = "incomplete"
)

// markOutcome in the data of a revision is its api.AnnotationOutcome.
const markOutcome = "outcome"

// The notes of a release's last apply, which are written from its annotations.
const (
	markFacts       = "facts"
	markOrigin      = "origin"
	markUnprotected = "unprotected"
)

// markAnnotations has the annotation that each mark is read as.
var markAnnotations = map[string]string{
	markIncomplete:  api.AnnotationIncomplete,
	markApplier:     record.AnnotationApplier,
	markOutcome:     api.AnnotationOutcome,
	markFacts:       record.AnnotationFacts,
	markOrigin:      record.AnnotationOrigin,
	markUnprotected: record.AnnotationUnprotected,
}

const (
	// maxRecord is what of a ConfigMap's 1 MiB a record may take.
	maxRecord = 1_000_000
	// maxSpec bounds a record when unpacked, in bytes.
	maxSpec = 256 << 20
	// maxExpansion bounds it by its packed size. An inventory compresses about tenfold.
	maxExpansion = 100
)

func isRecord(group, kind string) bool {
	return group == api.Group && (kind == api.ReleaseKind.Kind || kind == api.RevisionKind.Kind)
}

func labelOf(kind string) string {
	if kind == api.RevisionKind.Kind {
		return "release-revision"
	}
	return "release"
}

// configMapOf is where the record with a key is kept.
func configMapOf(k object.Key) object.Key {
	prefix := releasePrefix
	if k.Kind == api.RevisionKind.Kind {
		prefix = revisionPrefix
	}
	return api.ConfigMap.Key(k.Namespace, prefix+k.Name)
}

// configMap is a record as it is kept. version is the resourceVersion that the
// present one must have.
func configMap(record object.Object, marks map[string]string, version string) (object.Object, error) {
	spec, _ := record.Tree()["spec"].(map[string]any)
	packed, err := pack(spec)
	if err != nil {
		return object.Object{}, err
	}
	if len(packed) > maxRecord {
		return object.Object{}, apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("the inventory takes %d bytes compressed, and the limit is %d; split the release", len(packed), maxRecord))
	}
	k := configMapOf(record.Key())
	meta := map[string]any{"name": k.Name, "namespace": k.Namespace, "labels": map[string]any{labelManager: api.ManagerApply, labelRecord: labelOf(record.Kind())}}
	if version != "" {
		meta["resourceVersion"] = version
	}
	// What people look for is legible; what counts is in spec.
	data := map[string]any{"format": format}
	for _, mark := range []string{markFacts, markOrigin, markUnprotected} {
		if note := record.Meta().Annotations[markAnnotations[mark]]; note != "" {
			data[mark] = note
		}
	}
	for name, v := range marks {
		data[name] = v
	}
	for _, name := range []string{"revision", "digest", "appliedAt", "appliedBy", "source"} {
		if v := spec[name]; v != nil && v != "" {
			data[name] = fmt.Sprint(v)
		}
	}
	return object.FromTree(map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta,
		"data": data, "binaryData": map[string]any{"spec": base64.StdEncoding.EncodeToString(packed)},
	})
}

// draftConfigMap is configMap for a dry run, at the size that the record will
// have once its objects have UIDs.
func draftConfigMap(record object.Object) (object.Object, error) {
	tree := record.Tree()
	spec, _ := tree["spec"].(map[string]any)
	inventory, _ := spec["inventory"].([]any)
	for _, entry := range inventory {
		if item, ok := entry.(map[string]any); ok && item["uid"] == nil {
			item["uid"] = uuid.NewV4().String()
		}
	}
	draft, err := object.FromTree(tree)
	if err != nil {
		return draft, err
	}
	return configMap(draft, nil, "")
}

func pack(spec map[string]any) ([]byte, error) {
	text, err := object.Marshal(spec)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	if _, err := w.Write(text); err != nil {
		return nil, err
	}
	err = w.Close()
	return out.Bytes(), err
}

// record is decodeRecord for one's own release. One that was not applied to its end
// lists objects without a UID: those that are there by its applier get theirs.
func (c *Cluster) record(ctx context.Context, o object.Object) (object.Object, error) {
	r, err := decodeRecord(o)
	if err != nil || r.Meta().Annotations[api.AnnotationIncomplete] == "" {
		return r, err
	}
	tree := r.Tree()
	spec, _ := tree["spec"].(map[string]any)
	if err := c.identify(ctx, r.Key(), spec); err != nil {
		return object.Object{}, err
	}
	return object.FromTree(tree)
}

// describeDamage returns an empty Release for a ConfigMap that cannot be read.
func describeDamage(o object.Object, cause error) (object.Object, error) {
	return api.Encode(api.ReleaseKind, &api.Release{
		Namespace: o.Namespace(), Name: strings.TrimPrefix(o.Name(), releasePrefix), Annotations: map[string]string{record.AnnotationDamaged: cause.Error()}})
}

// decodeRecord reads what configMap wrote.
func decodeRecord(o object.Object) (object.Object, error) {
	tree := o.Tree()
	marks, _ := tree["data"].(map[string]any)
	if v, marked := marks["format"]; marked && v != format {
		return object.Object{}, fmt.Errorf("read %s: it has format %q, and this version of Writ reads %q; upgrade Writ", o.Key(), v, format)
	}
	binary, _ := tree["binaryData"].(map[string]any)
	text, _ := binary["spec"].(string)
	spec, err := unpack(text)
	if err != nil {
		return object.Object{}, fmt.Errorf("read %s: the record is damaged (%w); delete this ConfigMap and, if it is the release's, apply again with --adopt", o.Key(), err)
	}
	meta, _ := tree["metadata"].(map[string]any)
	kind, name := api.ReleaseKind, strings.TrimPrefix(o.Name(), releasePrefix)
	if rest, ok := strings.CutPrefix(o.Name(), revisionPrefix); ok {
		kind, name = api.RevisionKind, rest
	}
	meta["name"] = name
	delete(meta, "managedFields")
	delete(meta, "labels")
	delete(meta, "annotations")

	annotations := map[string]string{}
	for mark, annotation := range markAnnotations {
		if value, ok := marks[mark].(string); ok {
			annotations[annotation] = value
		}
	}
	if len(annotations) > 0 {
		meta["annotations"] = annotations
	}

	r, err := object.FromTree(map[string]any{"apiVersion": kind.APIVersion(), "kind": kind.Kind, "metadata": meta, "spec": spec})
	if err == nil && kind.Kind == api.ReleaseKind.Kind {
		_, err = api.Decode[api.Release](r)
	}
	return r, err
}

func unpack(text string) (map[string]any, error) {
	packed, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil, err
	}
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	limit := min(maxSpec, maxRecord+maxExpansion*len(packed))
	b, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if err != nil {
		return nil, err
	}
	if len(b) > limit {
		return nil, fmt.Errorf("more than %d bytes", limit)
	}
	v, err := object.Unmarshal(b)
	if err != nil {
		return nil, err
	}
	spec, ok := v.(map[string]any)
	if !ok {
		return nil, fmt.Errorf("not a release")
	}
	return spec, nil
}

// identify finds the UIDs that an inventory lacks. Nobody else applies by the
// name of this program, and the inventory named the object before it was made.
// What the record's editors cannot change must also carry the release's mark.
func (c *Cluster) identify(ctx context.Context, release object.Key, spec map[string]any) error {
	inventory, _ := spec["inventory"].([]any)
	return each(len(inventory), func(i int) error {
		item, _ := inventory[i].(map[string]any)
		if uid, _ := item["uid"].(string); item == nil || uid != "" {
			return nil
		}
		live, err := c.Client.Get(ctx, keyOf(item))
		if absent(err) || apierrors.IsForbidden(err) {
			return nil
		}
		if err == nil && (record.IsMarkedBy(live, release.Namespace+"/"+release.Name) ||
			record.IsEditable(live.Key(), release.Namespace) && mayBeApplied(live)) {
			item["uid"] = live.Meta().UID
		}
		return err
	})
}

// mayBeApplied reports whether Writ may have created an object. One with nothing but a
// name has no field manager.
func mayBeApplied(live object.Object) bool {
	entries, err := ownership.ReadEntries(live)
	return err == nil && len(entries) == 0 || diff.Applied(live, api.ManagerApply) != ""
}

func keyOf(item map[string]any) object.Key {
	text := func(name string) string { s, _ := item[name].(string); return s }
	return object.Key{Group: text("group"), Kind: text("kind"), Namespace: text("namespace"), Name: text("name")}
}

const (
	// patience is how long is waited for what should come soon.
	patience = 30 * time.Second
	// silence is how long an applier that shows no sign of life keeps others out.
	silence = 10 * time.Second
)
