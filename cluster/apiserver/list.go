package apiserver

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	listvalidation "k8s.io/apimachinery/pkg/apis/meta/internalversion/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
)

func listOptions(i *requestInfo) api.ListOptions {
	o := api.ListOptions{Namespace: i.namespace, LabelSelector: i.query.Get("labelSelector"), FieldSelector: i.query.Get("fieldSelector")}
	if i.group == admission.EventsV1.Group {
		o.FieldSelector = admission.ConvertEventSelectorToCore(o.FieldSelector)
	}
	if i.name != "" {
		o.FieldSelector = narrowed(named(i.name), o.FieldSelector)
	}
	return o
}

// named is the field selector of one object.
func named(name string) string { return "metadata.name=" + fields.EscapeValue(name) }

// narrowed is a field selector for what matches both. What the client must not
// take away comes first: nothing after it can change what it means.
func narrowed(first, then string) string {
	if then == "" {
		return first
	}
	return first + "," + then
}

// checkListOptions refuses parameters of a list or watch that mean nothing
// together.
func checkListOptions(i *requestInfo) error {
	o := internalversion.ListOptions{
		Watch: i.verb == "watch", Continue: i.query.Get("continue"),
		ResourceVersion: i.query.Get("resourceVersion"), ResourceVersionMatch: metav1.ResourceVersionMatch(i.query.Get("resourceVersionMatch")),
	}
	if v := i.query.Get("sendInitialEvents"); v != "" {
		yes := isTrue(v)
		o.SendInitialEvents = &yes
	}
	if problems := listvalidation.ValidateListOptions(&o, true); len(problems) > 0 {
		return apierrors.NewInvalid(schema.GroupKind{Group: metav1.GroupName, Kind: "ListOptions"}, "", problems)
	}
	if o.Continue != "" && o.ResourceVersion != "" && o.ResourceVersion != "0" {
		return apierrors.NewBadRequest("specifying resource version is not allowed when using continue")
	}
	return nil
}

func (s *Server) list(w http.ResponseWriter, r *http.Request, c *call, k api.Kind) error {
	if err := checkListOptions(c.info); err != nil {
		return err
	}
	p := registry.PageOptions{
		Continue:        c.info.query.Get("continue"),
		ResourceVersion: c.info.query.Get("resourceVersion"),
		Match:           c.info.query.Get("resourceVersionMatch"),
	}
	if v := c.info.query.Get("limit"); v != "" {
		n, err := strconv.ParseInt(v, 10, 64)
		if err != nil || n < 0 {
			return apierrors.NewBadRequest(fmt.Sprintf("limit %q must be a non-negative integer", v))
		}
		p.Limit = n
	}
	page, err := s.client(c).ListPage(r.Context(), k, listOptions(c.info), p)
	if err != nil {
		return err
	}
	s.sendList(w, r, k, page)
	return nil
}

// sendList writes a list in the form wanted.
func (s *Server) sendList(w http.ResponseWriter, r *http.Request, k api.Kind, p *registry.Page) {
	meta := metav1.ListMeta{ResourceVersion: strconv.FormatUint(p.Revision, 10), Continue: p.Continue}
	if p.Remaining > 0 {
		meta.RemainingItemCount = &p.Remaining
	}
	c := callOf(r)
	apiVersion, kind := c.as(k).APIVersion(), k.Kind+"List"
	if defined, ok := s.o.Registry.Customs().Lookup(k.Group, k.Kind); ok {
		kind = defined.ListKind
	}
	item := func(o object.Object) []byte { return c.out(o).JSON() }
	switch negotiate(r).as {
	case "Table":
		t := s.table(k, p.Items, include(r), true)
		t.ListMeta = meta
		parts, err := tableParts(t)
		if err != nil {
			s.fail(w, r, apierrors.NewInternalError(err))
			return
		}
		s.send(w, r, http.StatusOK, parts...)
		return
	case "PartialObjectMetadataList":
		apiVersion, kind, item = "meta.k8s.io/v1", "PartialObjectMetadataList", partial
	}
	head, err := object.Marshal(meta)
	if err != nil {
		s.fail(w, r, apierrors.NewInternalError(err))
		return
	}
	parts := make([][]byte, 0, 2*len(p.Items)+2)
	parts = append(parts, fmt.Appendf(nil, `{"kind":%q,"apiVersion":%q,"metadata":%s,"items":[`, kind, apiVersion, head))
	for i, o := range p.Items {
		if i > 0 {
			parts = append(parts, comma)
		}
		parts = append(parts, item(o))
	}
	s.send(w, r, http.StatusOK, append(parts, endOfList)...)
}

var comma, endOfList = []byte(","), []byte("]}")

// partial returns only the metadata, as PartialObjectMetadata.
func partial(o object.Object) []byte {
	return slices.Concat([]byte(`{"kind":"PartialObjectMetadata","apiVersion":"meta.k8s.io/v1","metadata":`), o.MetaJSON(), []byte("}"))
}
