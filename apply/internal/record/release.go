package record

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Target is what reading a record must know about the type of its cluster.
type Target struct {
	IsTransactional bool
	// Trusts reports whether a record in a namespace is evidence about an object.
	Trusts func(k object.Key, namespace string) bool
}

// Holder is a release that objects may be adopted from.
type Holder struct {
	// Object is the Release, or zero if there is none. Spec is its content.
	Object object.Object
	Spec   api.ReleaseSpec
	// Previous has the documents of the current revision, with blank Secret values, and
	// Damage says why there are none. LoadPrevious sets both.
	Previous map[object.Key]object.Object
	Damage   error
}

// NewHolder decodes a Release, which may be zero.
func NewHolder(release object.Object) (*Holder, error) {
	spec, err := api.DecodeReleaseSpec(release)
	return &Holder{Object: release, Spec: spec}, err
}

// Name returns NAMESPACE/NAME.
func (h *Holder) Name() string { return h.Object.Namespace() + "/" + h.Object.Name() }

// LoadPrevious reads the documents of the release's current revision, once.
func (h *Holder) LoadPrevious(ctx context.Context, c api.Client) error {
	if h.Previous != nil || h.Spec.Revision == 0 {
		return nil
	}
	docs, err := LoadDocuments(ctx, c, h.Object.Namespace(), h.Object.Name(), h.Spec.Documents)
	if errors.Is(err, ErrNoDocuments) {
		h.Damage = err // the inventory and managedFields are enough to go on
	} else if err != nil {
		return fmt.Errorf("read release %s: %w", h.Name(), err)
	}
	h.Previous = make(map[object.Key]object.Object, len(docs))
	for _, d := range docs {
		h.Previous[d.Key()] = d
	}
	return nil
}

// IsIncomplete reports whether the last apply stopped halfway.
func (h *Holder) IsIncomplete() bool {
	return h.Spec.PendingHooks == api.PendingRevision || !h.Object.IsZero() && h.Object.Meta().Annotations[api.AnnotationIncomplete] != ""
}

// Release is the record of one release, with the claims of the others.
type Release struct {
	Holder
	// UIDs are those of the inventory.
	UIDs map[object.Key]string
	// Others has, by object, the other releases that list it. It is complete for the keys
	// that ReadClaims was given. See FindHolder.
	Others map[object.Key][]*Holder
	// Neighbors are the other readable releases of the namespace.
	Neighbors []*Holder
	// Warnings name the other releases that cannot be read.
	Warnings []string
	// ClusterRevision is the cluster's revision when this was read.
	ClusterRevision uint64
	// MayMissOthers says that the user may not list the releases of all namespaces.
	MayMissOthers bool

	// listed has the releases that were read, as "namespace/name".
	listed map[string]bool
	// scopes are those whose referrers were read. It is nil if there is nothing more to read.
	scopes map[string]bool
	key    object.Key
	target Target
}

// Read reads a release and its neighbors. Unless the server can select releases by what they
// list, it reads all others too. For namespaces, see listNearbyReleases.
func Read(ctx context.Context, c api.Client, key object.Key, target Target, namespaces ...string) (*Release, error) {
	r := &Release{UIDs: map[object.Key]string{}, Others: map[object.Key][]*Holder{}, listed: map[string]bool{}, key: key, target: target}
	list, err := r.listFirst(ctx, c, namespaces)
	if err != nil {
		return nil, err
	}

	r.ClusterRevision = list.Revision
	if err := r.addReleases(ctx, c, list.Items); err != nil {
		return nil, err
	}

	r.listed[key.Namespace+"/"+key.Name] = true
	for _, i := range r.Spec.Inventory {
		r.UIDs[ItemKey(i)] = i.UID
	}
	return r, nil
}

// listFirst returns the smallest list that has the release and its neighbors.
func (r *Release) listFirst(ctx context.Context, c api.Client, namespaces []string) (*api.List, error) {
	if r.target.IsTransactional {
		list, ok, err := request.ListReferrers(ctx, c, api.ReleaseKind, []string{r.key.Namespace})
		if ok || err != nil {
			r.scopes = map[string]bool{r.key.Namespace: true}
			return list, err
		}
	}

	list, err := c.List(ctx, api.ReleaseKind, api.ListOptions{})
	r.MayMissOthers = apierrors.IsForbidden(err)
	if r.MayMissOthers {
		list, err = listNearbyReleases(ctx, c, r.key, namespaces)
	}
	if err != nil {
		return nil, fmt.Errorf("read releases: %w", err)
	}
	return list, nil
}

// ReadClaims reads the other releases that may list some objects.
func (r *Release) ReadClaims(ctx context.Context, c api.Client, keys []object.Key) error {
	if r.scopes == nil {
		return nil
	}

	var unread []string
	for _, k := range keys {
		if scope := api.FindScope(k); !r.scopes[scope] {
			r.scopes[scope] = true
			unread = append(unread, scope)
		}
	}

	list, ok, err := request.ListReferrers(ctx, c, api.ReleaseKind, unread)
	if err != nil {
		return err
	}
	if !ok {
		r.scopes = nil
		return r.readSelected(ctx, c, "")
	}
	return r.addReleases(ctx, c, list.Items)
}

// ReadNamed reads the releases of all namespaces that have a name.
func (r *Release) ReadNamed(ctx context.Context, c api.Client, name string) error {
	if r.scopes == nil {
		return nil
	}
	return r.readSelected(ctx, c, fields.OneTermEqualSelector("metadata.name", name).String())
}

func (r *Release) readSelected(ctx context.Context, c api.Client, fieldSelector string) error {
	list, err := c.List(ctx, api.ReleaseKind, api.ListOptions{FieldSelector: fieldSelector})
	if err != nil {
		return fmt.Errorf("read releases: %w", err)
	}
	return r.addReleases(ctx, c, list.Items)
}

// addReleases records the releases that have not been read before.
func (r *Release) addReleases(ctx context.Context, c api.Client, items []object.Object) (err error) {
	for _, item := range items {
		name := item.Namespace() + "/" + item.Name()
		if r.listed[name] {
			continue
		}
		r.listed[name] = true

		isOwn := item.Name() == r.key.Name && item.Namespace() == r.key.Namespace
		annotations := item.Meta().Annotations
		switch damage := annotations[AnnotationDamaged]; {
		case isOwn && (damage != "" || annotations[api.AnnotationIncomplete] != ""):
			// On Kubernetes, only Get fails for the one and finds the UIDs of the other.
			if item, err = c.Get(ctx, item.Key()); err != nil {
				return fmt.Errorf("read releases: %w", err)
			}
		case damage != "":
			r.Warnings = append(r.Warnings, fmt.Sprintf("release %s is ignored: %s", name, damage))
		}

		h, err := NewHolder(item)
		if err != nil {
			return err
		}
		if isOwn {
			r.Holder = *h
			continue
		}

		if item.Namespace() == r.key.Namespace && annotations[AnnotationDamaged] == "" {
			r.Neighbors = append(r.Neighbors, h)
		}
		for _, i := range h.Spec.Inventory {
			r.Others[ItemKey(i)] = append(r.Others[ItemKey(i)], h)
		}
	}
	return nil
}

// listNearbyReleases lists the releases in a release's namespace and, where that is
// allowed, in those of its objects and in the given ones. Objects of the rest look like
// another tool's.
func listNearbyReleases(ctx context.Context, c api.Client, key object.Key, namespaces []string) (*api.List, error) {
	list, err := c.List(ctx, api.ReleaseKind, api.ListOptions{Namespace: key.Namespace})
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(list.Items, func(r object.Object) bool { return r.Name() == key.Name }); i >= 0 {
		own, err := api.Decode[api.Release](list.Items[i])
		if err != nil {
			return nil, err
		}
		for _, item := range own.Spec.Inventory {
			namespaces = append(namespaces, item.Namespace)
		}
	}
	listed := map[string]bool{"": true, key.Namespace: true}
	for _, namespace := range namespaces {
		if listed[namespace] {
			continue
		}
		listed[namespace] = true
		more, err := request.ListVisible(ctx, c, api.ReleaseKind, namespace)
		if err != nil {
			return nil, err
		}
		list.Items = append(list.Items, more...)
	}
	return list, nil
}

// Holds reports whether a live object is in the release's inventory: this very
// one, and not one of the same name.
func (r *Release) Holds(live object.Object) bool {
	uid, ok := r.UIDs[live.Key()]
	if ok && uid == "" && !r.target.IsTransactional && r.IsIncomplete() {
		return PredatesMarks(live) // an earlier version created it and stopped
	}
	return ok && uid == live.Meta().UID
}

// FindHolder returns the other release that holds an object, or nil. live is zero
// if the object does not exist.
func (r *Release) FindHolder(k object.Key, live object.Object) *Holder {
	for _, h := range r.Others[k] {
		if r.target.Trusts(k, h.Object.Namespace()) || IsMarkedBy(live, h.Name()) {
			return h
		}
	}
	// For an object from before marks, only the UID supports a claim.
	for _, h := range r.Others[k] {
		if PredatesMarks(live) && slices.ContainsFunc(h.Spec.Inventory, func(i api.InventoryItem) bool { return i.UID == live.Meta().UID }) {
			return h
		}
	}
	return nil
}

// FindHiddenAdopter returns the release that has marked an object of this one as its own,
// if its record was not read, or "". live may be zero.
func (r *Release) FindHiddenAdopter(live object.Object) string {
	owner, _ := ReadMark(live)
	if owner == "" || !r.MayMissOthers || r.listed[owner] || !r.Holds(live) {
		return ""
	}
	return owner
}

// Outranks reports whether the release keeps an object from before marks that another
// one lists too. Neither claim can be verified, and the other must not block this one.
func (r *Release) Outranks(other *Holder, live object.Object) bool {
	return PredatesMarks(live) && r.Holds(live) && !r.target.Trusts(live.Key(), other.Object.Namespace())
}

// ItemKey returns the key of an inventory entry.
func ItemKey(i api.InventoryItem) object.Key {
	return object.Key{Group: i.Group, Kind: i.Kind, Namespace: i.Namespace, Name: i.Name}
}

// Matches reports whether writing spec would change nothing that matters. The source of
// the documents does not, and neither do the finished Jobs that spec lacks.
func (r *Release) Matches(spec api.ReleaseSpec, finished []object.Key) bool {
	inventory := slices.DeleteFunc(slices.Clone(r.Spec.Inventory), func(i api.InventoryItem) bool { return slices.Contains(finished, ItemKey(i)) })
	return r.Spec.Digest == spec.Digest &&
		r.Spec.PendingHooks == spec.PendingHooks &&
		slices.Equal(inventory, spec.Inventory) &&
		maps.Equal(r.Spec.AlertOrigins, spec.AlertOrigins) &&
		maps.Equal(r.Spec.Inputs, spec.Inputs)
}

// EncodeRelease makes a Release with the given content. Labels and the like of
// the present one stay.
func EncodeRelease(present object.Object, namespace, name string, spec api.ReleaseSpec) (object.Object, error) {
	typed := &api.Release{Spec: spec}
	if !present.IsZero() {
		old, err := api.Decode[api.Release](present)
		if err != nil {
			return object.Object{}, err
		}
		typed.Labels, typed.Annotations = old.Labels, old.Annotations
	}
	typed.ObjectMeta.Namespace, typed.ObjectMeta.Name = namespace, name
	return api.Encode(api.ReleaseKind, typed)
}

// Encode returns the Release with a new spec.
func (r *Release) Encode(spec api.ReleaseSpec) (object.Object, error) {
	return EncodeRelease(r.Object, r.key.Namespace, r.key.Name, spec)
}
