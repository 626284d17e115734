package apiserver

import (
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/auth"
)

// Route is a path that another package serves. Requests are authenticated,
// authorized as non-resource URLs and audited.
type Route struct {
	// Pattern is as in http.ServeMux.
	Pattern string
	// AdminOnly requires the group system:masters, whatever roles allow.
	AdminOnly bool
	// Serve returns an error, which becomes a Status, only before it has written.
	Serve func(http.ResponseWriter, *http.Request) error
}

func (s *Server) addRoute(route Route) {
	s.mux.HandleFunc(route.Pattern, func(w http.ResponseWriter, r *http.Request) {
		if route.AdminOnly && !callOf(r).user.In(auth.GroupMasters) {
			s.fail(w, r, apierrors.NewForbidden(anyResource, "", errText("this requires the group system:masters; use a server's admin.kubeconfig")))
		} else if err := route.Serve(w, r); err != nil {
			s.fail(w, r, err)
		}
	})
}
