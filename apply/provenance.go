package apply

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

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// A rollback applies stored documents with the rights of whoever runs it, and
// others may be able to write them. It must not do what their writer could not.

const trustHistoryHint = "apply that revision's sources, or review the plan with 'writ rollback --trust-history'"

// verifyRollback refuses the changes of a rollback that its revision's writer is
// not known to have had the right to.
func (p *planner) verifyRollback(ctx context.Context) error {
	if p.options.Rollback == 0 || p.options.TrustHistory {
		return nil
	}
	changes := slices.DeleteFunc(slices.Concat(p.items, p.hookTrials), func(it *item) bool {
		return it.Action == Unchanged || it.Object.IsZero() && (it.Action != Delete || p.options.Undoes.creates(it.Key))
	})
	if p.options.Target == Kube {
		return p.verifyByMarks(ctx, changes)
	}
	return p.verifyByAuthor(ctx, changes)
}

// creates reports whether a plan, which may be nil, creates an object.
func (p *Plan) creates(k object.Key) bool {
	return p != nil && slices.ContainsFunc(p.Objects, func(o ObjectPlan) bool { return o.Key == k && o.Action == Create })
}

// verifyByAuthor has Writ's server dry-run the changes as the revision's writer.
func (p *planner) verifyByAuthor(ctx context.Context, changes []*item) error {
	revision := p.options.Restores.ReleaseRevision
	if revision == nil {
		found, err := findRevision(ctx, p.client, p.options)
		if err != nil {
			return err
		}
		revision = found.ReleaseRevision
	}
	var t transaction
	for _, it := range changes {
		t.addItem(it)
	}
	if revision.Annotations[api.AnnotationAuthor] == "" || len(t.ops) == 0 {
		return nil
	}
	of := &api.RevisionReference{Namespace: revision.Namespace, Name: revision.Name, UID: string(revision.UID)}
	_, err := p.client.Transact(ctx, api.Transaction{Operations: t.ops, DryRun: true, AsAuthorOf: of})
	switch {
	case err == nil || unanswered(err):
		return err
	case apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err):
		return fmt.Errorf("%w: %w", errMoved, err)
	}
	refused := diag.From(refusal(err, t.items))
	for i, d := range refused {
		refused[i].Code, refused[i].Hint = "APPLY007", trustHistoryHint
		refused[i].Message = fmt.Sprintf("the writer of revision %d may not make this change: %s", p.options.Rollback, d.Message)
	}
	return refused.Err()
}

func findRevision(ctx context.Context, c api.Client, o Options) (Revision, error) {
	revisions, err := History(ctx, c, o.Namespace, o.Release)
	if err != nil {
		return Revision{}, err
	}
	return Find(revisions, o.Rollback)
}

// verifyByMarks requires, for each object that needs a mark, that the release has
// applied this document to it before. Deletions are the release's own objects.
func (p *planner) verifyByMarks(ctx context.Context, changes []*item) error {
	var refused diag.List
	var unmarked []string
	for _, it := range changes {
		if it.Action == Delete || !p.needsMark(it.Key) {
			continue
		}
		isHook, live := slices.Contains(p.hookTrials, it), it.live
		if undone := p.options.Undoes; live.IsZero() && undone != nil {
			live = undone.pruned[it.Key]
		}
		release, digests := record.ReadMark(live)
		switch {
		case !isHook && release == p.options.Namespace+"/"+p.options.Release && slices.Contains(digests, digestDocument(it.doc)):
		case !isHook && record.PredatesMarks(live) && (it.live.IsZero() || p.release.holds(live)):
			unmarked = append(unmarked, it.Key.String())
		default:
			refused = append(refused, diag.Diagnostic{Code: "APPLY007", Object: it.Key.String(), Hint: trustHistoryHint, Message: fmt.Sprintf(
				"only the record of revision %d has this document, and anyone who may edit ConfigMaps in %s can write that", p.options.Rollback, p.options.Namespace)})
		}
	}
	if len(refused)+len(unmarked) == 0 {
		return nil
	}
	witness, err := readWitness(ctx, p.client, p.options.Namespace, p.options.Release)
	if err != nil || slices.Contains(witness.listDigests(), p.restored) {
		return err
	}
	if len(unmarked) > 0 {
		p.warnings = append(p.warnings, fmt.Sprintf("the documents of %s cannot be verified, because an earlier version of Writ applied them; review these changes", some(unmarked)))
	}
	return refused.Err()
}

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
	w.key = api.ConfigMap.Key(metav1.NamespaceSystem, record.WitnessPrefix+hex.EncodeToString(sum[:]))
	if w.live, err = get(ctx, c, w.key); apierrors.IsForbidden(err) {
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
		sum.Write([]byte(digestDocument(doc)))
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// addWitness vouches for the documents of a plan on Kubernetes, if a rollback to
// them would need that and the user may. A rollback vouches for nothing.
func addWitness(ctx context.Context, c api.Client, p *Plan) error {
	isForeign := func(k object.Key) bool { return !record.IsEditable(k, p.Namespace) }
	if p.Target != Kube || p.Rollback > 0 || p.Record == nil || p.Record.Amends || len(p.Stages) == 0 && !slices.ContainsFunc(p.Keys(), isForeign) {
		return nil
	}
	r, err := api.Decode[api.Release](p.Record.Object)
	if err != nil {
		return err
	}
	docs, err := unpack(r.Spec.Documents)
	if err != nil || !slices.ContainsFunc(docs, func(doc object.Object) bool { return isForeign(doc.Key()) }) {
		return err
	}
	w, err := readWitness(ctx, c, p.Namespace, p.Release)
	if err != nil || w.key.Name == "" {
		return err
	}
	digest := digestRevision(docs)
	digests := slices.Insert(slices.DeleteFunc(w.listDigests(), func(d string) bool { return d == digest }), 0, digest)
	m := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.key.Namespace, Name: w.key.Name},
		Data:       map[string]string{"release": p.Namespace + "/" + p.Release, "revisions": strings.Join(digests[:min(len(digests), witnessDigests)], "\n")},
	}
	write := c.Create
	if !w.live.IsZero() {
		write = c.Update
	}
	o, err := api.Encode(api.ConfigMap, m)
	if err == nil {
		_, err = write(ctx, o)
	}
	if err != nil && !apierrors.IsForbidden(err) && !apierrors.IsInvalid(err) && !overtaken(err) { // a rollback then asks for --trust-history
		return fmt.Errorf("write %s: %w", w.key, err)
	}
	return nil
}

// deleteWitness removes a release's witness, if there is one and the user may.
func deleteWitness(ctx context.Context, c api.Client, namespace, release string) error {
	w, err := readWitness(ctx, c, namespace, release)
	if err != nil || w.live.IsZero() {
		return err
	}
	if err := c.Delete(ctx, w.key, w.live.Meta().UID); !apierrors.IsForbidden(err) && !overtaken(err) {
		return err
	}
	return nil
}
