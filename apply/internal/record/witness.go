package record

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A witness is a ConfigMap in kube-system with the digests of the revisions that a
// cluster administrator applied. It vouches for objects that no longer exist.
type witness struct {
	key  object.Key
	live object.Object
}

// witnessDigests is how many revisions a witness remembers.
const witnessDigests = 100

// readWitness returns a witness without content if it is absent or forbidden.
func readWitness(ctx context.Context, c api.Client, namespace, release string) (w witness, err error) {
	sum := sha256.Sum256([]byte(namespace + "/" + release))
	w.key = api.ConfigMap.Key(metav1.NamespaceSystem, WitnessPrefix+hex.EncodeToString(sum[:]))
	if w.live, err = request.Get(ctx, c, w.key); apierrors.IsForbidden(err) {
		return witness{}, nil
	}
	return w, err
}

func (w witness) listDigests() []string {
	if !w.live.IsZero() {
		if m, err := api.Decode[corev1.ConfigMap](w.live); err == nil {
			return strings.Fields(m.Data["revisions"])
		}
	}
	return nil
}

// digestRevision identifies the documents of a revision.
func digestRevision(docs []object.Object) string {
	sum := sha256.New()
	for _, doc := range docs {
		sum.Write([]byte(DigestDocument(doc)))
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// HasWitness reports whether an administrator has vouched for the documents of a revision.
func HasWitness(ctx context.Context, c api.Client, namespace, release string, docs []object.Object) (bool, error) {
	w, err := readWitness(ctx, c, namespace, release)
	return slices.Contains(w.listDigests(), digestRevision(docs)), err
}

// AddWitness vouches for the documents of a revision, if the user may.
func AddWitness(ctx context.Context, c api.Client, namespace, release string, docs []object.Object) error {
	w, err := readWitness(ctx, c, namespace, release)
	if err != nil || w.key.Name == "" {
		return err
	}
	digest := digestRevision(docs)
	digests := slices.Insert(slices.DeleteFunc(w.listDigests(), func(d string) bool { return d == digest }), 0, digest)
	m := &corev1.ConfigMap{
		Namespace: w.key.Namespace, Name: w.key.Name,
		Data: map[string]string{"release": namespace + "/" + release, "revisions": strings.Join(digests[:min(len(digests), witnessDigests)], "\n")},
	}
	write := c.Create
	if !w.live.IsZero() {
		write = c.Update
	}
	o, err := api.Encode(api.ConfigMap, m)
	if err == nil {
		_, err = write(ctx, o)
	}
	if err != nil && !apierrors.IsForbidden(err) && !apierrors.IsInvalid(err) && !request.IsWriteConflict(err) { // a rollback then asks for --trust-history
		return fmt.Errorf("write %s: %w", w.key, err)
	}
	return nil
}

// DeleteWitness removes a release's witness, if there is one and the user may.
func DeleteWitness(ctx context.Context, c api.Client, namespace, release string) error {
	w, err := readWitness(ctx, c, namespace, release)
	if err != nil || w.live.IsZero() {
		return err
	}
	if err := c.Delete(ctx, w.key, w.live.Meta().UID); !apierrors.IsForbidden(err) && !request.IsWriteConflict(err) {
		return err
	}
	return nil
}
