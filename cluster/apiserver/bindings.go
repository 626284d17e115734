package apiserver

import (
	"net/http"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/registry"
)

// serveBindingFiles gives a pod's credentials to its node, and to nobody else.
func (s *Server) serveBindingFiles(w http.ResponseWriter, r *http.Request) error {
	refusal := apierrors.NewForbidden(anyResource, "", errText("only a pod's node may read its bindings"))
	o, err := s.o.Registry.As(registry.System).Get(r.Context(), api.Pod.Key(r.PathValue("namespace"), r.PathValue("pod")))
	if err != nil {
		return refusal
	}
	node := callOf(r).user.Node()
	if pod, err := api.Decode[corev1.Pod](o); err != nil || node == "" || pod.Spec.NodeName != node || string(pod.UID) != r.URL.Query().Get("uid") {
		return refusal
	}
	files, err := s.o.Registry.BuildBindingFiles(o, func(b *api.Binding) (string, error) {
		token, _, err := s.o.Credentials.SignToken(auth.Claims{
			Subject: b.Spec.Chain[len(b.Spec.Chain)-1], Audience: []string{"offer:" + b.Spec.Offer.Namespace + "/" + b.Spec.Offer.Name}, Chain: b.Spec.Chain,
			Kubernetes: auth.Bound{Namespace: o.Namespace(), Pod: &auth.Ref{Name: o.Name(), UID: o.Meta().UID}},
		}, 2*api.IdentityRenewal)
		return token, err
	})
	if err != nil {
		return err
	}

	s.sendValue(w, r, http.StatusOK, files)
	return nil
}

// serveWorkloadBindings gives a workload's credentials to a user who could read them in its pods.
func (s *Server) serveWorkloadBindings(w http.ResponseWriter, r *http.Request) error {
	workload := api.WorkloadReference{Kind: r.PathValue("kind"), Name: r.PathValue("name")}
	files, err := s.client(callOf(r)).ReadWorkloadBindings(r.PathValue("namespace"), workload)
	if err != nil {
		return err
	}

	s.sendValue(w, r, http.StatusOK, files)
	return nil
}
