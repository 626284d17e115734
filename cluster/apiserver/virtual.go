package apiserver

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/registry"
)

// virtualResource is a resource that is asked but not stored.
type virtualResource struct {
	kind, singular string
	short          []string
	namespaced     bool
	// verbs are what can be done with it; nil means create.
	verbs  []string
	handle func(*Server, http.ResponseWriter, *http.Request, *call) error
	// refusal is set for an unsupported kind, and answers all other verbs and subresources.
	refusal string
}

func (v *virtualResource) supported() []string {
	if v.verbs == nil {
		return createVerb
	}
	return v.verbs
}

// virtuals are they, by group/version/resource.
var virtuals = map[string]virtualResource{
	api.Group + "/" + api.Version + "/transactions": {kind: "Transaction", singular: "transaction", handle: (*Server).transact},
	"metrics.k8s.io/v1beta1/nodes":                  {kind: "NodeMetrics", singular: "", verbs: []string{"get", "list"}, handle: (*Server).nodeMetrics},
	"metrics.k8s.io/v1beta1/pods":                   {kind: "PodMetrics", singular: "", namespaced: true, verbs: []string{"get", "list"}, handle: (*Server).podMetrics},
	api.Group + "/" + api.Version + "/changes":      {kind: "Change", singular: "change", namespaced: true, verbs: []string{"list"}, handle: (*Server).changes},

	"admissionregistration.k8s.io/v1/mutatingwebhookconfigurations":   unsupportedKind("MutatingWebhookConfiguration", false, admission.HintTargetKube),
	"admissionregistration.k8s.io/v1/validatingwebhookconfigurations": unsupportedKind("ValidatingWebhookConfiguration", false, admission.HintTargetKube),
	"apiregistration.k8s.io/v1/apiservices":                           unsupportedKind("APIService", false, admission.HintTargetKube),

	"authentication.k8s.io/v1/selfsubjectreviews":       {kind: "SelfSubjectReview", singular: "selfsubjectreview", handle: (*Server).selfSubjectReview},
	"authentication.k8s.io/v1/tokenreviews":             {kind: "TokenReview", singular: "tokenreview", handle: (*Server).tokenReview},
	"authorization.k8s.io/v1/selfsubjectaccessreviews":  {kind: "SelfSubjectAccessReview", singular: "selfsubjectaccessreview", handle: (*Server).selfSubjectAccessReview},
	"authorization.k8s.io/v1/selfsubjectrulesreviews":   {kind: "SelfSubjectRulesReview", singular: "selfsubjectrulesreview", handle: (*Server).selfSubjectRulesReview},
	"authorization.k8s.io/v1/subjectaccessreviews":      {kind: "SubjectAccessReview", singular: "subjectaccessreview", handle: (*Server).subjectAccessReview},
	"authorization.k8s.io/v1/localsubjectaccessreviews": {kind: "LocalSubjectAccessReview", singular: "localsubjectaccessreview", namespaced: true, handle: (*Server).localSubjectAccessReview},
}

// virtual handles the resources that are asked but not stored.
func (s *Server) virtual(w http.ResponseWriter, r *http.Request, c *call) (done bool, err error) {
	i := c.info
	v, ok := virtuals[i.group+"/"+i.version+"/"+i.resource]
	if !ok {
		return false, nil
	}
	if v.refusal != "" && (i.sub != "" || !slices.Contains(v.verbs, i.verb)) {
		return true, apierrors.NewBadRequest(v.refusal)
	}
	everywhere := v.namespaced && i.verb == "list"
	if i.sub != "" || v.namespaced != (i.namespace != "") && !everywhere {
		return true, noSuchPath(r)
	}
	if !slices.Contains(v.supported(), i.verb) || i.verb == "create" && i.name != "" {
		return true, noSuchMethod(i)
	}
	if i.verb == "create" && acceptsOnlyTable(r) {
		return true, notAcceptable(fmt.Sprintf("a %s cannot be converted to a Table", v.kind))
	}
	return true, v.handle(s, w, r, c)
}

// transact commits several operations at once.
func (s *Server) transact(w http.ResponseWriter, r *http.Request, c *call) error {
	b, err := readJSON(r, nil)
	if err != nil {
		return err
	}
	var sent struct {
		metav1.TypeMeta
		api.Transaction
	}
	strict := json.NewDecoder(bytes.NewReader(b))
	strict.DisallowUnknownFields() // a precondition may not get lost by a typing error
	if err := strict.Decode(&sent); err != nil {
		return apierrors.NewBadRequest(fmt.Sprintf("decode transaction: %v", err))
	}
	t := sent.Transaction
	c.record.operations(t.Operations)
	if err := s.authorizeOperations(c, t.Operations); err != nil {
		return err
	}
	if dry, err := dryRun(c.info.query["dryRun"]); err != nil {
		return err
	} else if dry {
		t.DryRun = true
	}
	author := t.AsAuthorOf
	if t.DryRun {
		t.AsAuthorOf = nil
	}
	res, warnings, err := s.client(c).TransactWith(r.Context(), t)
	if err == nil && author != nil {
		err = s.dryRunAsAuthor(r.Context(), c, *author, t.Operations)
	}
	if err != nil {
		return err
	}
	warn(w, warnings)
	s.sendValue(w, r, http.StatusOK, res)
	return nil
}

// authorizeOperations names every operation that the user may not do.
func (s *Server) authorizeOperations(c *call, operations []api.Operation) error {
	errs := make([]error, len(operations))
	for n, o := range operations {
		if o.Object.IsZero() {
			continue // The registry names what is wrong with it.
		}
		k, ok := s.o.Registry.Lookup(o.Object.Group(), o.Object.Kind())
		if !ok {
			continue
		}
		errs[n] = s.authorizeOperation(c, k, o)
	}
	if !slices.ContainsFunc(errs, func(err error) bool { return err != nil }) {
		return nil
	}
	return api.TransactionError(operations, errs)
}

func (s *Server) authorizeOperation(c *call, k api.Kind, o api.Operation) error {
	key := o.Object.Key()
	switch o.Action {
	case api.ActionUpdateStatus:
		return s.authorizeObject(c, "update", k, registry.SubStatus, key)
	case api.ActionBind:
		return s.authorizeObject(c, "create", k, registry.SubBinding, key)
	case api.ActionApply:
		// Either verb lets the user write any field.
		if err := s.authorizeObject(c, "patch", k, "", key); err != nil && s.authorizeObject(c, "update", k, "", key) != nil {
			return err
		}
		if o.UID == "" { // the object may be absent
			return s.authorizeObject(c, "create", k, "", key)
		}
		return nil
	}
	return s.authorizeObject(c, string(o.Action), k, "", key)
}

// readTyped reads the body into a typed object.
func readTyped[T any](r *http.Request, empty func() runtime.Object) (*T, error) {
	b, err := readJSON(r, empty)
	if err != nil {
		return nil, err
	}
	v := new(T)
	if err := json.Unmarshal(b, v); err != nil {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("the object provided is unrecognized: %v", err))
	}
	return v, nil
}

// bind assigns a pod to a node.
func (s *Server) bind(w http.ResponseWriter, r *http.Request, c *call) error {
	o, err := writeOptions(c.info)
	if err != nil {
		return err
	}
	b, err := readTyped[corev1.Binding](r, func() runtime.Object { return new(corev1.Binding) })
	if err != nil {
		return err
	}
	if b.Target.Kind != "" && b.Target.Kind != api.Node.Kind || b.Target.Name == "" {
		return apierrors.NewBadRequest("a binding's target must be a Node with a name")
	}
	if b.Name != "" && b.Name != c.info.name {
		return apierrors.NewBadRequest(fmt.Sprintf("binding name %q does not match %q", b.Name, c.info.name))
	}
	out, err := s.client(c).Bind(r.Context(), c.info.namespace, c.info.name, string(b.UID), b.Target.Name, o)
	if err != nil {
		return err
	}
	warn(w, out.Warnings)
	s.sendValue(w, r, http.StatusCreated, metav1.Status{APIVersion: "v1", Kind: "Status", Status: metav1.StatusSuccess, Code: http.StatusCreated})
	return nil
}

// scale serves the scale subresource.
func (s *Server) scale(w http.ResponseWriter, r *http.Request, c *call, k api.Kind) error {
	key := k.Key(c.info.namespace, c.info.name)
	o, err := writeOptions(c.info)
	if err != nil {
		return err
	}
	var out *autoscalingv1.Scale
	var warnings []string
	switch c.info.verb {
	case "get":
		out, err = s.client(c).Scale(r.Context(), key)
	case "update":
		var want *autoscalingv1.Scale
		if want, err = readTyped[autoscalingv1.Scale](r, func() runtime.Object { return new(autoscalingv1.Scale) }); err != nil {
			return err
		}
		out, warnings, err = s.client(c).UpdateScale(r.Context(), key, o, func(*autoscalingv1.Scale) (*autoscalingv1.Scale, error) { return want, nil })
	case "patch":
		var p registry.Patch
		if p, err = readPatch(r, registry.SubScale); err != nil {
			return err
		}
		out, warnings, err = s.client(c).PatchScale(r.Context(), key, p, o)
	default:
		return noSuchMethod(c.info)
	}
	if err != nil {
		return err
	}
	warn(w, warnings)
	s.sendValue(w, r, http.StatusOK, out)
	return nil
}
