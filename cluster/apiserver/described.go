package apiserver

import (
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/custom"
	"github.com/writ-dev/writ/cluster/registry"
)

// descriptions are the documents that say what is served. They are made anew
// when somebody asks after definitions have changed.
type descriptions struct {
	registry *registry.Registry
	last     atomic.Pointer[description]
	mu       sync.Mutex // held while making
}

type description struct {
	set       *custom.Set
	discovery *discovery
	// openapi builds its documents on first use. They take megabytes, and few clients ask.
	openapi func() (*openapi, error)
}

// kindsWith is everything that is served.
func kindsWith(set *custom.Set) []api.Kind {
	kinds := slices.Clone(api.Kinds)
	for _, a := range registry.Aliases {
		kinds = append(kinds, a.Kind)
	}
	kinds = append(kinds, api.Definition)
	for _, c := range set.Kinds() {
		for _, version := range c.Versions {
			kinds = append(kinds, c.In(version))
		}
	}
	return kinds
}

func (d *descriptions) now() (*description, error) {
	set := d.registry.Customs()
	if l := d.last.Load(); l != nil && l.set == set {
		return l, nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if l := d.last.Load(); l != nil && l.set == set {
		return l, nil
	}
	l := &description{set: set}
	l.openapi = sync.OnceValues(func() (*openapi, error) { return newOpenAPI(set) })

	var err error
	if l.discovery, err = newDiscovery(kindsWith(set)); err != nil {
		return nil, err
	}
	d.last.Store(l)
	return l, nil
}

// described answers with a description.
func (s *Server) described(answer func(d *description, w http.ResponseWriter, r *http.Request)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		d, err := s.descriptions.now()
		if err != nil {
			s.fail(w, r, apierrors.NewInternalError(err))
			return
		}
		answer(d, w, r)
	}
}

// serveOpenAPI answers with one of the OpenAPI documents.
func (s *Server) serveOpenAPI(answer func(*openapi, http.ResponseWriter, *http.Request)) http.HandlerFunc {
	return s.described(func(d *description, w http.ResponseWriter, r *http.Request) {
		documents, err := d.openapi()
		if err != nil {
			s.fail(w, r, apierrors.NewInternalError(err))
			return
		}
		answer(documents, w, r)
	})
}
