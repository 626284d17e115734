package apiserver

import (
	"net/http"

	"github.com/writ-dev/writ/cluster/registry"
)

func (s *Server) serveProtocol(w http.ResponseWriter, r *http.Request) error {
	report, err := s.o.Registry.As(registry.System).ReadProtocol(r.Context())
	if err != nil {
		return err
	}

	s.sendValue(w, r, http.StatusOK, report)
	return nil
}
