package apiserver

import (
	"fmt"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/registry"
)

// unsupportedKind is a Kubernetes kind that Writ rejects by name. Lists are empty
// and deletion is NotFound, so that kubectl apply --prune and helm uninstall work.
func unsupportedKind(kind string, namespaced bool, hint string, short ...string) virtualResource {
	return virtualResource{kind: kind, singular: strings.ToLower(kind), short: short, namespaced: namespaced, verbs: []string{"create", "delete", "get", "list", "patch", "update"},
		handle: func(s *Server, w http.ResponseWriter, r *http.Request, c *call) error {
			i := c.info
			switch i.verb {
			case "create", "patch", "update":
				return apierrors.NewBadRequest(fmt.Sprintf("not supported by Writ: %s; %s", kind, hint))
			case "get", "delete":
				return apierrors.NewNotFound(schema.GroupResource{Group: i.group, Resource: i.resource}, i.name)
			}
			s.sendList(w, r, api.Kind{Group: i.group, Version: i.version, Kind: kind}, &registry.Page{List: api.List{Revision: s.o.Registry.Revision()}})
			return nil
		}}
}
