package monitoring

import (
	"context"
	"net/http"
)

// sendHeartbeat tells an outside monitor that the cluster can still raise an alert. It
// follows a round, so silence means no leader, no evaluation or no delivery.
func (s *Service) sendHeartbeat(ctx context.Context, r *receiver) error {
	if !s.o.IsLeader() || s.areAllReceiversFailing() {
		return nil
	}
	return r.request(ctx, http.MethodGet, nil)
}

func (s *Service) areAllReceiversFailing() bool {
	isAnyFailing := false
	for _, r := range s.receivers {
		if r.isHeartbeat {
			continue
		}
		if r.failure.Load() == nil {
			return false
		}
		isAnyFailing = true
	}
	return isAnyFailing
}
