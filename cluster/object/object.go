// Package object represents an API object of any kind as an immutable JSON document.
// It is the form in which a Writ cluster stores and exchanges objects. The package
// knows no specific kinds; package cluster/api converts objects to and from their Go
// types.
//
// [Parse] creates an [Object] from JSON, and [FromTree] from a decoded value.
// [Object.Key] returns its identity, and [Object.Meta] its parsed metadata.
//
// An Object has no setters, and is safe to share between goroutines. To change one,
// modify the copy that [Object.Tree] returns and pass it to FromTree. The bytes and
// metadata that an Object's other methods return are shared, and must not be modified.
// Decoding into a tree preserves numbers exactly.
package object

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"unsafe"
)

// Key identifies an object. The API version is not part of an object's identity.
type Key struct {
	// Group is the API group of the object. It is empty for the core group.
	Group string `json:"group,omitempty"`
	// Kind is the kind of the object.
	Kind string `json:"kind"`
	// Namespace is the namespace of the object. It is empty for a cluster-scoped
	// object.
	Namespace string `json:"namespace,omitempty"`
	// Name is the name of the object.
	Name string `json:"name"`
}

// String formats k for messages, such as "Deployment.apps default/web".
func (k Key) String() string {
	s := k.Kind
	if k.Group != "" {
		s += "." + k.Group
	}
	if k.Namespace != "" {
		return s + " " + k.Namespace + "/" + k.Name
	}
	return s + " " + k.Name
}

// OwnerReference identifies the owner of an object. It mirrors metav1.OwnerReference,
// so that this package need not import Kubernetes libraries.
type OwnerReference struct {
	// APIVersion is the API version of the owner.
	APIVersion string `json:"apiVersion"`
	// Kind is the kind of the owner.
	Kind string `json:"kind"`
	// Name is the name of the owner.
	Name string `json:"name"`
	// UID is the UID of the owner.
	UID string `json:"uid"`
	// Controller, if true, marks the owner as the object's managing controller.
	Controller *bool `json:"controller,omitempty"`
	// BlockOwnerDeletion, if true, makes a foreground deletion of the owner wait for
	// the object.
	BlockOwnerDeletion *bool `json:"blockOwnerDeletion,omitempty"`
}

// Meta holds the commonly used fields of an object's metadata, as in
// metav1.ObjectMeta. Its maps and slices must not be modified.
type Meta struct {
	// Name is unique among the objects of a kind in a namespace.
	Name string `json:"name"`
	// GenerateName is the prefix from which the server generates a name if Name is
	// empty.
	GenerateName string `json:"generateName"`
	// Namespace is empty for a cluster-scoped object.
	Namespace string `json:"namespace"`
	// UID is set by the server, and distinguishes the object from earlier ones of the
	// same name.
	UID string `json:"uid"`
	// ResourceVersion identifies the stored version of the object, for optimistic
	// concurrency.
	ResourceVersion string `json:"resourceVersion"`
	// Generation increases when the desired state changes.
	Generation int64 `json:"generation"`
	// CreationTimestamp is when the object was created, in RFC 3339 format.
	CreationTimestamp string `json:"creationTimestamp"`
	// DeletionTimestamp is set, in RFC 3339 format, once deletion has been requested.
	DeletionTimestamp string `json:"deletionTimestamp"`
	// Labels are the key-value pairs that selectors match.
	Labels map[string]string `json:"labels"`
	// Annotations are key-value pairs that selectors do not match.
	Annotations map[string]string `json:"annotations"`
	// OwnerReferences lists the owners of the object.
	OwnerReferences []OwnerReference `json:"ownerReferences"`
	// Finalizers must all be removed before a deletion completes.
	Finalizers []string `json:"finalizers"`
}

// Object is an immutable API object. It is cheap to copy. The zero Object means
// "no object": apart from [Object.IsZero], [Object.MarshalJSON] and
// [Object.UnmarshalJSON], its methods panic.
type Object struct {
	d *doc
}

type doc struct {
	json            []byte
	apiVersion      string
	kind            string
	namespace, name string
	// meta is parsed when it is first asked for, unless it is there already.
	meta atomic.Pointer[Meta]
	// decoded is the typed form, filled by cluster/api on first use.
	decoded atomic.Pointer[any]
	// spare is a tree of the document that nobody else has.
	spare atomic.Pointer[map[string]any]
}

// viewText returns the document as a string without copying it. That is safe because a
// document is never modified.
func (d *doc) viewText() string { return unsafe.String(unsafe.SliceData(d.json), len(d.json)) }

func newDoc(json []byte, h parsed) *doc {
	if h.meta == nil {
		h.meta = &Meta{}
	}
	d := &doc{json: json, apiVersion: h.apiVersion, kind: h.kind, namespace: h.meta.Namespace, name: h.meta.Name}
	d.meta.Store(h.meta)
	return d
}

// Parse parses a JSON object. It returns an error if the JSON is invalid, apiVersion
// or kind is missing, or a field of [Meta] has the wrong type. The result retains b,
// which the caller must not modify afterwards.
func Parse(b []byte) (Object, error) { return ParseHead(b, b) }

// ParseHead is like [Parse], but reads only top: a JSON object with the apiVersion,
// kind and metadata of b. The caller must ensure that b is valid JSON.
func ParseHead(b, top []byte) (Object, error) {
	h, ok := quickHead(top)
	if !ok {
		var err error
		if h, err = readHead(top); err != nil {
			return Object{}, err
		}
	}
	if h.apiVersion == "" {
		return Object{}, errors.New("apiVersion is missing")
	}
	if h.kind == "" {
		return Object{}, errors.New("kind is missing")
	}
	return Object{newDoc(b, h)}, nil
}

// readHead is quickHead for every document, and says what is wrong with one.
func readHead(top []byte) (parsed, error) {
	var head struct {
		APIVersion string `json:"apiVersion"`
		Kind       string `json:"kind"`
		Metadata   Meta   `json:"metadata"`
	}
	if err := json.Unmarshal(top, &head); err != nil {
		var te *json.UnmarshalTypeError
		if errors.As(err, &te) && te.Field != "" {
			if m := notString(top, te.Field); m != "" {
				return parsed{}, errors.New(m)
			}
			return parsed{}, fmt.Errorf(".%s: must be a %s, not a %s", te.Field, te.Type, te.Value)
		}
		return parsed{}, err
	}
	return parsed{apiVersion: head.APIVersion, kind: head.Kind, meta: &head.Metadata}, nil
}

// Known returns an object for a document that [Parse] has accepted before, without
// parsing it again. The metadata is parsed on first use. The caller must ensure that
// apiVersion and k match the document, and must not modify json afterwards.
func Known(json []byte, apiVersion string, k Key) Object {
	return Object{&doc{json: json, apiVersion: apiVersion, kind: k.Kind, namespace: k.Namespace, name: k.Name}}
}

// Stored is like [Known], but reads the apiVersion from the document. It returns an
// error if there is none.
func Stored(json []byte, k Key) (Object, error) {
	_, found, err := member(json, 0, "apiVersion")
	if err != nil {
		return Object{}, err
	}
	apiVersion := "v1" // that of most objects, for which no memory is needed
	if text := json[found.value:found.end]; string(text) != `"v1"` {
		apiVersion = ""
		if !found.ok || !readText(&apiVersion, text) {
			return Object{}, errors.New("apiVersion is missing")
		}
	}
	return Known(json, apiVersion, k), nil
}

// notString explains which label or annotation is no string: people write
// `release: false`, and the decoder only names the whole map. It returns ""
// for any other field.
func notString(b []byte, field string) string {
	var tree struct {
		Metadata map[string]map[string]any `json:"metadata"`
	}
	_, inMetadata, ok := strings.Cut(field, "metadata.")
	name, _, _ := strings.Cut(inMetadata, ".")
	if !ok || (name != "labels" && name != "annotations") {
		return ""
	}
	_ = json.Unmarshal(b, &tree) // other members do not fit, and are not needed
	for _, key := range slices.Sorted(maps.Keys(tree.Metadata[name])) {
		var what string
		switch v := tree.Metadata[name][key].(type) {
		case string:
			continue
		case bool:
			what = fmt.Sprintf("%t is a boolean, and %s are strings; quote it: \"%t\"", v, name, v)
		case float64:
			what = fmt.Sprintf("is a number, and %s are strings; quote it", name)
		default:
			what = fmt.Sprintf("must be a string: %s are strings", name)
		}
		return fmt.Sprintf(".metadata.%s.%s: %s", name, key, what)
	}
	return ""
}

// FromTree encodes a decoded JSON value as an object. The tree may hold maps, slices,
// strings, booleans, nil, and [json.Number] or Go numbers. FromTree returns an error
// if the tree cannot be encoded, or if [Parse] would reject the result.
func FromTree(tree map[string]any) (Object, error) {
	b, err := Marshal(tree)
	if err != nil {
		return Object{}, err
	}
	if o, ok := ofTree(b, tree); ok {
		return o, nil
	}
	return Parse(b) // which says what is wrong
}

// Taken returns an object for the document b and its decoded form tree, and takes
// ownership of both: the first call of [Object.Tree] returns tree itself. b must have
// no duplicate keys; see [UnmarshalUnique].
func Taken(b []byte, tree map[string]any) (Object, error) {
	o, ok := ofTree(b, tree)
	if !ok {
		return Parse(b) // which says what is wrong
	}
	o.d.spare.Store(&tree)
	return o, nil
}

// IsZero reports whether o is the zero Object.
func (o Object) IsZero() bool { return o.d == nil }

// JSON returns the document. The caller must not modify it.
func (o Object) JSON() []byte { return o.d.json }

// MarshalJSON implements [json.Marshaler]. It returns the document, or null for the
// zero Object.
func (o Object) MarshalJSON() ([]byte, error) {
	if o.d == nil {
		return []byte("null"), nil
	}
	return o.d.json, nil
}

// UnmarshalJSON implements [json.Unmarshaler]. It parses a copy of b, and sets o to
// the zero Object for null.
func (o *Object) UnmarshalJSON(b []byte) error {
	if bytes.Equal(b, []byte("null")) {
		*o = Object{}
		return nil
	}
	p, err := Parse(bytes.Clone(b))
	if err != nil {
		return err
	}
	*o = p
	return nil
}

// APIVersion returns "v1" or "group/version".
func (o Object) APIVersion() string { return o.d.apiVersion }

// Kind returns the kind.
func (o Object) Kind() string { return o.d.kind }

// Group returns the API group, empty for the core group.
func (o Object) Group() string {
	for i := range len(o.d.apiVersion) {
		if o.d.apiVersion[i] == '/' {
			return o.d.apiVersion[:i]
		}
	}
	return ""
}

// Meta returns the parsed metadata. The result is never nil, and must not be modified.
func (o Object) Meta() *Meta {
	if m := o.d.meta.Load(); m != nil {
		return m
	}
	var m *Meta
	_, found, err := member(o.d.json, 0, "metadata")
	quick := err == nil && found.ok
	if quick {
		m, quick = quickMeta(o.d.json[found.value:found.end])
	}
	if !quick {
		h, err := readHead(o.d.json)
		if err != nil {
			panic("object: document was valid when parsed: " + err.Error())
		}
		m = h.meta
	}
	o.d.meta.CompareAndSwap(nil, m) // all get the same
	return o.d.meta.Load()
}

// MetaJSON returns the raw JSON of the metadata, or {} if there is none. The caller
// must not modify it.
func (o Object) MetaJSON() []byte {
	if b := o.MemberJSON("metadata"); b != nil {
		return b
	}
	return []byte("{}")
}

// MemberJSON returns the raw JSON of a top-level field, or nil if there is none. The
// caller must not modify it.
func (o Object) MemberJSON(name string) []byte {
	if _, found, err := member(o.d.json, 0, name); err == nil && found.ok {
		return o.d.json[found.value:found.end]
	}
	return nil
}

// MetaHas reports whether the metadata has the named field. Unlike [Object.Meta], it
// does not parse and retain the metadata, so it suits a single pass over many objects.
func (o Object) MetaHas(name string) bool {
	_, meta, err := member(o.d.json, 0, "metadata")
	if err != nil || !meta.ok {
		return false
	}
	_, found, err := member(o.d.json, meta.value, name)
	return err == nil && found.ok
}

// Name returns metadata.name.
func (o Object) Name() string { return o.d.name }

// Namespace returns metadata.namespace.
func (o Object) Namespace() string { return o.d.namespace }

// Key returns o's identity.
func (o Object) Key() Key {
	return Key{Group: o.Group(), Kind: o.d.kind, Namespace: o.d.namespace, Name: o.d.name}
}

// Controller returns the owner reference with controller: true, or nil.
func (o Object) Controller() *OwnerReference {
	refs := o.Meta().OwnerReferences
	for i := range refs {
		if r := &refs[i]; r.Controller != nil && *r.Controller {
			return r
		}
	}
	return nil
}

// Tree returns a decoded copy of the document, which the caller may modify. Numbers
// are of type [json.Number].
func (o Object) Tree() map[string]any {
	if tree := o.d.spare.Swap(nil); tree != nil {
		return *tree
	}
	v, _, err := unmarshalText(o.d.json, o.d.viewText())
	if err != nil {
		panic("object: document was valid when parsed: " + err.Error())
	}
	return v.(map[string]any)
}

// Decoded returns the value that [Object.SetDecoded] cached, or nil.
func (o Object) Decoded() any {
	if p := o.d.decoded.Load(); p != nil {
		return *p
	}
	return nil
}

// SetDecoded caches a typed form of the document, which must not be modified
// afterwards. It is intended only for cluster/api, and for the store, which passes nil.
func (o Object) SetDecoded(v any) { o.d.decoded.Store(&v) }
