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

// Mark is what the namespace of a copy records about it.
type Mark struct {
	Format string `json:"format"`
	Identity
	State State `json:"state"`
	// By names the user who last applied it.
	By string `json:"by,omitempty"`
	// Expires is zero for a copy that never does.
	Expires time.Time `json:"expires,omitzero"`
	URLs    []string  `json:"urls,omitempty"`
	// Claims has patterns for the names of the claims that the copy has ever had, since those
	// of instances lack its label. It is nil for a copy from before this field.
	Claims []string `json:"claims,omitzero"`

	// uid is that of the namespace, and isDeleted says that its deletion has begun.
	uid       string
	isDeleted bool
}

func (m *Mark) isExpired(now time.Time) bool { return !m.Expires.IsZero() && now.After(m.Expires) }

func newError(hint, format string, args ...any) error {
	return diag.List{{Code: isolate.Code, Message: fmt.Sprintf(format, args...), Hint: hint}}
}

// parseMark returns nil for a namespace that is no copy. That includes one which was created
// from the exported manifest of a copy, under another name.
func parseMark(namespace object.Object) (*Mark, error) {
	meta := namespace.Meta()
	text, isMarked := meta.Annotations[markAnnotation]
	if !isMarked {
		return nil, nil
	}

	m := &Mark{uid: meta.UID, isDeleted: meta.DeletionTimestamp != ""}
	if err := json.Unmarshal([]byte(text), m); err != nil || m.Format != markFormat {
		hint := "use the version of Writ that created it, or delete it with kubectl"
		return nil, newError(hint, "namespace %s has an annotation %s that is not in the format %s", meta.Name, markAnnotation, markFormat)
	}
	if m.Namespace != meta.Name {
		return nil, nil
	}

	if m.isDeleted {
		m.State = Removing
	}
	return m, nil
}

// readMark returns nil if the copy's namespace does not exist, and an error if that is
// something else.
func readMark(ctx context.Context, c api.Client, id Identity) (*Mark, error) {
	namespace, err := c.Get(ctx, api.Namespace.Key("", id.Namespace))
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, explainNamespaceError("read", id, err)
	}

	m, err := parseMark(namespace)
	switch {
	case err != nil:
		return nil, err
	case m == nil:
		return nil, newError("choose another name for the copy", "namespace %s exists, and is not the %s; nothing was changed", id.Namespace, id)
	case m.Identity != id:
		return nil, newError("choose another name for the copy", "namespace %s holds the %s, not the %s; nothing was changed", id.Namespace, m.Identity, id)
	}
	return m, nil
}

// FindIdentity returns which copy a namespace holds. It returns nil if the namespace is no copy,
// or if the user may not read it.
func FindIdentity(ctx context.Context, c api.Client, name string) (*Identity, error) {
	namespace, err := c.Get(ctx, api.Namespace.Key("", name))
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	m, err := parseMark(namespace)
	if m == nil {
		return nil, err
	}
	return &m.Identity, nil
}

const rightsHint = "copies need all rights on namespaces, and the role admin in theirs"

func explainNamespaceError(verb string, id Identity, err error) error {
	if apierrors.IsForbidden(err) {
		return newError(rightsHint, "%s the namespace of the %s: %v", verb, id, err)
	}
	return fmt.Errorf("%s namespace %s: %w", verb, id.Namespace, err)
}

// encodeNamespace returns a namespace with a mark and more labels. live is zero for a new one.
func encodeNamespace(live object.Object, m *Mark, labels map[string]string) (object.Object, error) {
	text, err := json.Marshal(m)
	if err != nil {
		return object.Object{}, err
	}

	tree := map[string]any{"apiVersion": api.Namespace.APIVersion(), "kind": api.Namespace.Kind}
	if !live.IsZero() {
		tree = live.Tree()
	}

	metadata := reference.Node{Value: tree}.EnsureMap("metadata")
	metadata.SetText("name", m.Namespace)
	metadata.EnsureMap("annotations").SetText(markAnnotation, string(text))
	for name, value := range labels {
		metadata.EnsureMap("labels").SetText(name, value)
	}
	return object.FromTree(tree)
}

// writeMark stores a changed mark, unless the namespace has been replaced.
func writeMark(ctx context.Context, c api.Client, m *Mark, labels map[string]string) (err error) {
	const attempts = 5

	for range attempts {
		if err = tryWriteMark(ctx, c, m, labels); !apierrors.IsConflict(err) {
			break
		}
	}
	if err != nil {
		return explainNamespaceError("update", m.Identity, err)
	}
	return nil
}

func tryWriteMark(ctx context.Context, c api.Client, m *Mark, labels map[string]string) error {
	live, err := c.Get(ctx, api.Namespace.Key("", m.Namespace))
	if err != nil {
		return err
	}
	if live.Meta().UID != m.uid {
		return errRemoved
	}

	updated, err := encodeNamespace(live, m, labels)
	if err == nil {
		_, err = c.Update(ctx, updated)
	}
	return err
}
