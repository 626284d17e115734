package apiserver

import "net/http"

func (s *Server) serveFeatures(w http.ResponseWriter, r *http.Request) error {
	support, err := s.o.Registry.ReadFeatures()
	if err != nil {
		return err
	}

	s.sendValue(w, r, http.StatusOK, support)
	return nil
}
