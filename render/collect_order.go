package render

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// This file deduplicates, orders and digests the documents of a bundle.

// Unite orders documents that are of one application and leaves out what is there
// twice. Of those that are not alike it keeps the first, and reports the others.
func Unite(docs []Document) ([]Document, error) {
	c := collector{docs: docs}
	c.unite()
	return c.docs, c.errs.Err()
}

// unite orders the documents, leaves out those that are there already, such as
// those that a program also lists in one place, and reports those that have the
// identity of another one and differ.
func (c *collector) unite() {
	all := order(c.docs)
	c.docs = all[:0]
	for _, d := range all {
		if len(c.docs) == 0 || c.docs[len(c.docs)-1].Object.Key() != d.Object.Key() {
			c.docs = append(c.docs, d)
			continue
		}
		if first := c.docs[len(c.docs)-1]; !bytes.Equal(d.Object.JSON(), first.Object.JSON()) {
			c.errs = append(c.errs, describeDuplicate(first, d))
		}
	}
}

// order sorts documents canonically: apply order first, so that what others
// need comes before them. Those of one key stay as they are.
func order(docs []Document) []Document {
	keys, ranks, at := make([]object.Key, len(docs)), make([]int, len(docs)), make([]int, len(docs))
	of := map[object.Key]int{} // of kinds
	for i, d := range docs {
		keys[i], at[i] = d.Object.Key(), i
		kind := object.Key{Group: keys[i].Group, Kind: keys[i].Kind}
		n, ok := of[kind]
		if !ok {
			n = rank(kind)
			of[kind] = n
		}
		ranks[i] = n
	}
	slices.SortFunc(at, func(i, j int) int {
		if ranks[i] != ranks[j] {
			return ranks[i] - ranks[j]
		}
		a, b := &keys[i], &keys[j]
		for _, of := range [...][2]*string{{&a.Group, &b.Group}, {&a.Kind, &b.Kind}, {&a.Namespace, &b.Namespace}, {&a.Name, &b.Name}} {
			if c := strings.Compare(*of[0], *of[1]); c != 0 {
				return c
			}
		}
		return i - j
	})
	sorted := make([]Document, len(docs))
	for i, from := range at {
		sorted[i] = docs[from]
	}
	return sorted
}

// rank is a kind's place in the order of application. Definitions come first,
// and what they define, like all that is not known, last.
func rank(k object.Key) int {
	if k.Group == api.Definition.Group && k.Kind == api.Definition.Kind {
		return -1
	}
	is := func(s api.Kind) bool { return s.Group == k.Group && s.Kind == k.Kind }
	i := slices.IndexFunc(api.Kinds, is)
	if i < 0 || slices.ContainsFunc(unranked, is) {
		return len(api.Kinds)
	}
	return i
}

// unranked are served kinds that keep the place of unknown ones, which they had
// in a release: users' snapshots and the digests of saved plans depend on it.
var unranked = []api.Kind{api.StorageClass, api.PersistentVolume, api.PersistentVolumeClaim, api.IngressClass, api.Ingress, api.PodTemplateKind, api.Endpoints, api.MonitorKind, api.WorkflowKind, api.LoginKind}

// digest is over the canonical documents, one a line, without the values of
// Secrets: a digest is shown to many, and a short value could be guessed by it.
func digest(docs []Document) string {
	h := sha256.New()
	for _, d := range docs {
		text := d.Object.JSON()
		if api.Secret.Is(d.Object) {
			text = withoutSecrets(d.Object)
		}
		h.Write(text)
		h.Write([]byte{'\n'})
	}
	return "sha256:" + hex.EncodeToString(h.Sum(nil))
}

// withoutSecrets is a Secret of whose data there are only the keys, without the copy
// that kubectl leaves.
func withoutSecrets(o object.Object) []byte {
	tree := o.Tree()
	for _, name := range []string{"data", "stringData"} {
		values, _ := tree[name].(map[string]any)
		for key := range values {
			values[key] = ""
		}
		tree[name] = values
	}
	if meta, ok := tree["metadata"].(map[string]any); ok {
		annotations, _ := meta["annotations"].(map[string]any)
		delete(annotations, corev1.LastAppliedConfigAnnotation)
	}
	text, _ := object.Marshal(tree) // what was decoded always has a form
	return text
}
