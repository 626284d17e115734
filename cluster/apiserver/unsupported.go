package apiserver

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/builtin"
)

func formatUnsupported(what, hint string) string {
	return fmt.Sprintf("not supported by Writ: %s; %s", what, hint)
}

// unsupportedKind is a Kubernetes kind that is in discovery so that kubectl and
// Helm show why it is rejected. Its objects are NotFound, so helm uninstall works.
func unsupportedKind(kind string, namespaced bool, hint string) virtualResource {
	v := virtualResource{
		kind: kind, singular: strings.ToLower(kind), namespaced: namespaced,
		verbs: []string{"create", "delete", "get", "patch", "update"}, refusal: formatUnsupported(kind, hint),
	}
	v.handle = func(s *Server, w http.ResponseWriter, r *http.Request, c *call) error {
		if i := c.info; i.verb == "get" || i.verb == "delete" {
			e := apierrors.NewNotFound(schema.GroupResource{Group: i.group, Resource: i.resource}, i.name)
			e.ErrStatus.Message += ": " + v.refusal
			return e
		}
		return apierrors.NewBadRequest(v.refusal)
	}
	return v
}

// kindHints name the alternatives to unserved kinds.
var kindHints = map[string]string{
	"Binding":         "use the pods/binding subresource",
	"ComponentStatus": "use /readyz",
}

// subresourceHints has the subresources of served kinds that only Kubernetes serves.
var subresourceHints = map[string]string{
	"nodes/proxy":              "use pods/log, pods/exec or the metrics.k8s.io API",
	"pods/ephemeralcontainers": "use kubectl exec, or kubectl debug --copy-to",
	"pods/resize":              "change the resources in the workload's template",
}

// rejectResource answers for a resource that is not served. Kubernetes' own are
// named. They stay NotFound and out of discovery, because charts and operators
// detect optional APIs by that.
func rejectResource(r *http.Request, i *requestInfo) error {
	if i.resource == "watch" {
		return notFoundWith(r, formatUnsupported("paths with /watch/", "use ?watch=true"))
	}
	for _, kind := range builtin.ListKinds(i.group) {
		gvk := schema.GroupVersionKind{Group: i.group, Version: i.version, Kind: kind}
		if plural, _ := meta.UnsafeGuessKindToResource(gvk); plural.Resource != i.resource {
			continue
		}
		hint := cmp.Or(kindHints[kind], admission.HintTargetKube)
		if served, ok := api.Lookup(i.group, kind); ok {
			hint = "use " + served.APIVersion()
		}
		return notFoundWith(r, formatUnsupported(kind+" in "+gvk.GroupVersion().String(), hint))
	}
	return noSuchPath(r)
}

// rejectSubresource answers for a subresource that a served kind does not have.
func rejectSubresource(r *http.Request, i *requestInfo) error {
	sub, _, _ := strings.Cut(i.sub, "/")
	name := i.resource + "/" + sub
	if hint, ok := subresourceHints[name]; ok && i.group == "" {
		return apierrors.NewBadRequest(formatUnsupported(name, hint))
	}
	return noSuchPath(r)
}

// rejectGroup answers for the discovery document of a group or version that is not served.
func rejectGroup(r *http.Request) error {
	name, ok := strings.CutPrefix(strings.TrimSuffix(r.URL.Path, "/"), "/apis/")
	if group, _, _ := strings.Cut(name, "/"); !ok || len(builtin.ListKinds(group)) == 0 {
		return noSuchPath(r)
	}
	return notFoundWith(r, formatUnsupported(name, admission.HintTargetKube))
}

func notFoundWith(r *http.Request, reason string) error {
	status := statusOf(noSuchPath(r))
	status.Message += ": " + reason
	return &apierrors.StatusError{ErrStatus: status}
}
