package copies

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/isolate"
	"github.com/writ-dev/writ/lang/diag"
)

const (
	// markAnnotation has a Mark as JSON.
	markAnnotation = isolate.Label
	markFormat     = "writ.dev/copy/v1"
	// markName is the name of the ConfigMap that has a guest's mark.
	markName = "writ-copy"
)

// State is how the last command that changed a copy has ended.
type State string

// The states. A command that is running, or that was killed, leaves Unfinished or Removing.
const (
	Unfinished State = "unfinished"
	Applied    State = "applied"
	NotAwaited State = "not-awaited"
	Failed     State = "failed"
	Removing   State = "removing"
	// Empty is never stored. It is listed for a copy whose release has been deleted.
	Empty State = "empty"
)

// Mark is what the cluster records about a copy. Its holder is the copy's Namespace, or a
// ConfigMap if the copy is a guest.
type Mark struct {
	Format string `json:"format"`
	Identity
	State State `json:"state"`
	// By names the user who last applied it.
	By string `json:"by,omitempty"`
	// Expires is zero for a copy that never does.
	Expires time.Time `json:"expires,omitzero"`
	URLs    []string  `json:"urls,omitempty"`
	// Owned maps the UIDs of the objects that the copy has created, and that lack its label, to
	// their kinds. These are objects such as the claims of StatefulSets and instances.
	Owned map[string]string `json:"owned,omitempty"`
	// Foreign has the UIDs of the objects that existed before the copy needed their names.
	Foreign []string `json:"foreign,omitempty"`

	// uid and label are the holder's, and isDeleted says that its deletion has begun.
	uid, label string
	isDeleted  bool
}

// getHolderKey returns the key of the object that has the copy's mark.
func (id Identity) getHolderKey() object.Key {
	if id.IsGuest {
		return api.ConfigMap.Key(id.Namespace, markName)
	}
	return api.Namespace.Key("", id.Namespace)
}

func (m *Mark) isExpired(now time.Time) bool { return !m.Expires.IsZero() && now.After(m.Expires) }

func newError(hint, format string, args ...any) error {
	return diag.List{{Code: isolate.Code, Message: fmt.Sprintf(format, args...), Hint: hint}}
}

// parseMark returns nil for an object that holds no mark. That includes one which was created
// from the exported manifest of a holder, under another name.
func parseMark(holder object.Object) (*Mark, error) {
	meta := holder.Meta()
	text, isMarked := meta.Annotations[markAnnotation]
	if !isMarked {
		return nil, nil
	}

	m := &Mark{Owned: map[string]string{}, uid: meta.UID, label: meta.Labels[isolate.Label], isDeleted: meta.DeletionTimestamp != ""}
	if err := json.Unmarshal([]byte(text), m); err != nil || m.Format != markFormat {
		hint := "use the version of Writ that created it, or delete it with kubectl"
		return nil, newError(hint, "%s has an annotation %s that is not in the format %s", holder.Key(), markAnnotation, markFormat)
	}
	if m.getHolderKey() != holder.Key() {
		return nil, nil
	}

	if m.isDeleted {
		m.State = Removing
	}
	return m, nil
}

// readMark returns nil if the holder of the copy's mark does not exist, and an error if that is
// something else.
func readMark(ctx context.Context, c api.Client, id Identity) (*Mark, error) {
	holder, err := c.Get(ctx, id.getHolderKey())
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, explainMarkError("read", id, err)
	}

	m, err := parseMark(holder)
	switch {
	case err != nil:
		return nil, err
	case m == nil && id.IsGuest:
		return nil, newError("delete it, or "+otherNamespaceHint, "%s exists, and is not the mark of a copy; nothing was changed", holder.Key())
	case id.IsGuest && m.Identity != id:
		hint := "remove it with '" + m.FormatRemoval() + "', or " + otherNamespaceHint
		return nil, newError(hint, "namespace %s holds the %s, and has room for one copy; nothing was changed", id.Namespace, m.Identity)
	case m == nil:
		return nil, newError("choose another name for the copy", "namespace %s exists, and is not the %s; nothing was changed", id.Namespace, id)
	case m.Identity != id:
		return nil, newError("choose another name for the copy", "namespace %s holds the %s, not the %s; nothing was changed", id.Namespace, m.Identity, id)
	}
	return m, nil
}

// FindIdentity returns which copy a namespace holds, as its owner or as a guest. It returns nil
// if there is none that the user may read.
func FindIdentity(ctx context.Context, c api.Client, namespace string) (*Identity, error) {
	for _, isGuest := range []bool{false, true} {
		m, err := findMark(ctx, c, Identity{Namespace: namespace, IsGuest: isGuest}.getHolderKey())
		if m != nil {
			return &m.Identity, nil
		}
		if err != nil && !apierrors.IsForbidden(err) {
			return nil, err
		}
	}
	return nil, nil
}

// findMark returns nil if an object does not exist or holds no mark.
func findMark(ctx context.Context, c api.Client, key object.Key) (*Mark, error) {
	holder, err := c.Get(ctx, key)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return parseMark(holder)
}

const rightsHint = "pass --copy-namespace with an existing namespace in which you have the role edit or admin; " +
	"a copy with a namespace of its own needs all rights on namespaces, and the role admin in it"

func explainMarkError(verb string, id Identity, err error) error {
	if apierrors.IsForbidden(err) {
		return newError(rightsHint, "%s the %s: %v", verb, id, err)
	}
	return fmt.Errorf("%s %s: %w", verb, id.getHolderKey(), err)
}

// encodeHolder returns the holder of a mark, with that and more labels. live is zero for a new one.
func encodeHolder(live object.Object, m *Mark, labels map[string]string) (object.Object, error) {
	text, err := json.Marshal(m)
	if err != nil {
		return object.Object{}, err
	}

	tree := map[string]any{"apiVersion": "v1", "kind": m.getHolderKey().Kind}
	if !live.IsZero() {
		tree = live.Tree()
	}

	key := m.getHolderKey()
	metadata := reference.Node{Value: tree}.EnsureMap("metadata")
	metadata.SetText("name", key.Name)
	if m.IsGuest {
		metadata.SetText("namespace", key.Namespace)
	}
	metadata.EnsureMap("annotations").SetText(markAnnotation, string(text))
	for name, value := range labels {
		metadata.EnsureMap("labels").SetText(name, value)
	}
	return object.FromTree(tree)
}

// writeMark stores a changed mark, unless its holder has been replaced.
func writeMark(ctx context.Context, c api.Client, m *Mark, labels map[string]string) (err error) {
	const attempts = 5

	for range attempts {
		if err = tryWriteMark(ctx, c, m, labels); !apierrors.IsConflict(err) {
			break
		}
	}
	if err != nil {
		return explainMarkError("update", m.Identity, err)
	}
	return nil
}

func tryWriteMark(ctx context.Context, c api.Client, m *Mark, labels map[string]string) error {
	live, err := c.Get(ctx, m.getHolderKey())
	if apierrors.IsNotFound(err) {
		return errRemoved
	}
	if err != nil {
		return err
	}
	if live.Meta().UID != m.uid {
		return errRemoved
	}

	updated, err := encodeHolder(live, m, labels)
	if err == nil {
		_, err = c.Update(ctx, updated)
	}
	return err
}
