package apiserver

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
)

const protobufMedia = "application/vnd.kubernetes.protobuf"

// protobufMagic begins every protobuf body of Kubernetes.
var protobufMagic = []byte("k8s\x00")

// parseMedia is mime.ParseMediaType, with a short way for what is common.
func parseMedia(s string) (media string, params map[string]string, err error) {
	switch s {
	case "application/json", "application/yaml", protobufMedia, "*/*":
		return s, nil, nil
	}
	return mime.ParseMediaType(s)
}

func unsupportedMedia(media string) error {
	e := apierrors.NewGenericServerResponse(http.StatusUnsupportedMediaType, "", anyResource, "", "", 0, false)
	e.ErrStatus.Message = fmt.Sprintf("the body of the request was in an unknown format - accepted media types include: application/json, application/yaml, %s; got %q", protobufMedia, media)
	return e
}

// readBody is io.ReadAll with room for what most requests hold.
func readBody(r *http.Request) ([]byte, error) {
	room := int64(4 << 10)
	if r.ContentLength >= 0 {
		room = min(r.ContentLength, 64<<10) + 1 // announced, but not sent yet
	}
	b := make([]byte, 0, room)
	for {
		n, err := r.Body.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		if err == io.EOF {
			return b, nil
		}
		if err != nil {
			return b, err
		}
		if len(b) == cap(b) {
			b = slices.Grow(b, len(b))
		}
	}
}

// readJSON reads a request's body as JSON, whatever it was sent as. into is
// what a protobuf body holds.
func readJSON(r *http.Request, into func() runtime.Object) ([]byte, error) {
	b, err := readBody(r)
	if err != nil {
		if e := statusOf(err); e.Code != http.StatusInternalServerError {
			return nil, err
		}
		return nil, apierrors.NewBadRequest(fmt.Sprintf("read body: %v", err))
	}
	media := "application/json"
	if h := r.Header.Get("Content-Type"); h != "" {
		if media, _, err = parseMedia(h); err != nil {
			return nil, unsupportedMedia(h)
		}
	}
	switch media {
	case "application/json":
		return b, nil
	case "application/yaml", "application/x-yaml", "text/yaml":
		j, err := yaml.YAMLToJSONStrict(b)
		if err != nil {
			return nil, apierrors.NewBadRequest(fmt.Sprintf("decode YAML: %v", err))
		}
		return j, nil
	case protobufMedia:
		if len(b) == 0 {
			return nil, nil
		}
		return protobufToJSON(b, into)
	}
	return nil, unsupportedMedia(media)
}

// protobufToJSON decodes the envelope runtime.Unknown and what is in it.
func protobufToJSON(b []byte, into func() runtime.Object) (out []byte, err error) {
	// The generated decoders are not written for hostile input.
	defer func() {
		if v := recover(); v != nil {
			err = apierrors.NewBadRequest(fmt.Sprintf("decode protobuf: %v", v))
		}
	}()
	raw, ok := bytes.CutPrefix(b, protobufMagic)
	if !ok {
		return nil, apierrors.NewBadRequest("decode protobuf: the body lacks the Kubernetes magic number")
	}
	var u runtime.Unknown
	if err := u.Unmarshal(raw); err != nil {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("decode protobuf: %v", err))
	}
	if into == nil {
		return nil, unsupportedMedia(protobufMedia)
	}
	typed := into()
	m, ok := typed.(interface{ Unmarshal([]byte) error })
	if !ok {
		return nil, unsupportedMedia(protobufMedia)
	}
	if err := m.Unmarshal(u.Raw); err != nil {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("decode protobuf: %v", err))
	}
	gv, err := schema.ParseGroupVersion(u.APIVersion)
	if err != nil {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("decode protobuf: %v", err))
	}
	typed.GetObjectKind().SetGroupVersionKind(gv.WithKind(u.Kind))
	return json.Marshal(typed)
}

// findProtobufType returns the constructor of the type that decodes a kind's protobuf.
func findProtobufType(k api.Kind) func() runtime.Object {
	if k.GVK() == api.Definition.GVK() {
		return func() runtime.Object { return new(apiextensionsv1.CustomResourceDefinition) }
	}
	return k.New
}

// readObject reads the object that a create or an update sends, and completes
// its identity from the URL.
func readObject(r *http.Request, c *call, k api.Kind, validation string) (object.Object, []string, error) {
	b, err := readJSON(r, findProtobufType(c.as(k)))
	if err != nil {
		return object.Object{}, nil, err
	}
	v, unique, err := object.UnmarshalUnique(b)
	var warnings []string
	if !unique {
		tree := map[string]any{}
		strict, err := kjson.UnmarshalStrict(b, &tree, kjson.DisallowDuplicateFields)
		if err != nil {
			return object.Object{}, nil, apierrors.NewBadRequest(fmt.Sprintf("the object provided is unrecognized: %v", err))
		}
		if len(strict) > 0 && validation == registry.Strict && !k.Custom {
			// The request ends here, before the registry looks for unknown fields.
			unknown, _ := kjson.UnmarshalStrict(b, c.as(k).New(), kjson.DisallowUnknownFields)
			strict = append(unknown, strict...)
		}
		if warnings, err = duplicates(strict, validation); err != nil {
			return object.Object{}, nil, err
		}
	}
	if err != nil {
		return object.Object{}, nil, apierrors.NewBadRequest(fmt.Sprintf("the object provided is unrecognized: %v", err))
	}
	tree, ok := v.(map[string]any)
	if !ok {
		return object.Object{}, nil, apierrors.NewBadRequest("the object provided is unrecognized: not a JSON object")
	}
	changed, err := c.complete(tree, k)
	if err != nil {
		return object.Object{}, nil, err
	}
	if changed || !unique {
		if b, err = object.Marshal(tree); err != nil {
			return object.Object{}, nil, apierrors.NewInternalError(err)
		}
	}
	o, err := object.Taken(b, tree)
	if err != nil {
		return o, nil, apierrors.NewBadRequest(err.Error())
	}
	return o, warnings, nil
}

func duplicates(strict []error, validation string) ([]string, error) {
	if len(strict) == 0 || validation == registry.Ignore {
		return nil, nil
	}
	texts := make([]string, len(strict))
	for i, e := range strict {
		texts[i] = e.Error()
	}
	if validation == registry.Strict {
		return nil, apierrors.NewBadRequest("strict decoding error: " + strings.Join(texts, ", "))
	}
	return texts, nil
}

// complete makes the tree of an object that the client sends the stored one, and
// says whether it was another before.
func (c *call) complete(tree map[string]any, k api.Kind) (changed bool, err error) {
	if changed, err = complete(tree, c.info, c.as(k)); err != nil || c.alias == nil {
		return changed, err
	}
	if !c.alias.Stored.Custom && c.info.query.Get("fieldValidation") == registry.Strict {
		// After conversion, a field that only the storage version has would pass.
		if problems := admission.StrictTree(c.alias.Kind, tree); len(problems) > 0 {
			return false, api.Invalid(c.alias.Kind, c.info.name, problems)
		}
	}
	if c.info.verb == "create" {
		if problems := admission.ValidateWritten(c.alias.Kind, tree); len(problems) > 0 {
			return false, api.Invalid(c.alias.Kind, c.info.name, problems)
		}
	}
	c.alias.In(tree)
	return true, nil
}

// complete fills in what the URL says and refuses what contradicts it.
func complete(tree map[string]any, info *requestInfo, k api.Kind) (changed bool, err error) {
	for _, field := range [...]struct{ name, want string }{{"apiVersion", k.APIVersion()}, {"kind", k.Kind}} {
		switch have, _ := tree[field.name].(string); have {
		case field.want:
		case "":
			if tree[field.name] != nil && tree[field.name] != "" {
				return false, apierrors.NewBadRequest(fmt.Sprintf("%s must be a string", field.name))
			}
			tree[field.name], changed = field.want, true
		default:
			return false, apierrors.NewBadRequest(fmt.Sprintf("the %s in the data (%s) does not match the expected %s (%s)", field.name, have, field.name, field.want))
		}
	}
	if tree["metadata"] == nil {
		tree["metadata"], changed = map[string]any{}, true
	}
	m, ok := tree["metadata"].(map[string]any)
	if !ok {
		return false, apierrors.NewBadRequest("metadata must be an object")
	}
	if _, ok := m["namespace"]; ok && !k.Namespaced { // many write one
		delete(m, "namespace")
		changed = true
	}
	for _, field := range [...]struct{ name, url string }{{"namespace", info.namespace}, {"name", info.name}} {
		filled, err := agree(m, field.name, field.url)
		if err != nil {
			return false, err
		}
		changed = changed || filled
	}
	return changed, nil
}

// agree fills in a field of metadata from the URL if it is missing.
func agree(m map[string]any, field, url string) (filled bool, err error) {
	if url == "" {
		return false, nil
	}
	switch have, _ := m[field].(string); have {
	case url:
	case "":
		m[field] = url
		return true, nil
	default:
		return false, apierrors.NewBadRequest(fmt.Sprintf("the %s of the provided object does not match the %s sent on the request", field, field))
	}
	return false, nil
}
