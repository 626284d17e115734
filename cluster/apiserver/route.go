package apiserver

import (
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/internal/monitoring"
)

// Route is a path that another package serves. Requests are authenticated,
// authorized as non-resource URLs and audited.
type Route struct {
	// Pattern is as in http.ServeMux.
	Pattern string
	// AdminOnly requires the group system:masters, or a Login with every right.
	AdminOnly bool
	// Serve returns an error, which becomes a Status, only before it has written.
	Serve func(http.ResponseWriter, *http.Request) error
}

// ServeMonitoring adds the routes for metrics, alerts and health, before Serve.
func (s *Server) ServeMonitoring(m *monitoring.Service) {
	s.addRoute(Route{Pattern: "GET " + api.PathHealth, Serve: m.ServeHealth, AdminOnly: true})

	for pattern, serve := range map[string]func(http.ResponseWriter, *http.Request, monitoring.Caller) error{
		"GET " + api.PathAlerts: m.ServeAlerts, api.PathPrometheus + "/": m.ServeQuery,
	} {
		s.addRoute(Route{Pattern: pattern, Serve: func(w http.ResponseWriter, r *http.Request) error {
			user := callOf(r).user
			return serve(w, r, monitoring.Caller{Name: user.Name, Authorize: func(namespace string) error {
				a := auth.Attributes{Verb: "list", Resource: api.Pod.Resource, Namespace: namespace}
				if user.Node() != "" { // whose lists are narrowed to its own pods
					return apierrors.NewForbidden(anyResource, "", errText("nodes may not read metrics or alerts"))
				}
				return s.allowed(user, a, nil)
			}})
		}})
	}
}

func (i *requestInfo) monitors() bool {
	return i.path == api.PathAlerts || strings.HasPrefix(i.path, api.PathPrometheus+"/")
}

func (s *Server) addRoute(route Route) {
	s.mux.HandleFunc(route.Pattern, func(w http.ResponseWriter, r *http.Request) {
		if route.AdminOnly && !s.isAdministrator(callOf(r).user) {
			s.fail(w, r, apierrors.NewForbidden(anyResource, "", errText("this requires the group system:masters; use a server's admin.kubeconfig, or a login with the role cluster-admin in all namespaces")))
		} else if err := route.Serve(w, r); err != nil {
			s.fail(w, r, err)
		}
	})
}
