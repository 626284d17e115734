package access

import (
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

// OldCredential is a credential that a rotation without [api.RotateNow] replaces. Both targets
// decide with it when a provider stops accepting the credential.
type OldCredential struct {
	// ReplacedAt is when the consumer got the next credential. It is zero until then.
	ReplacedAt time.Time
	// Overlap is how long both credentials are valid; see [FindOverlap].
	Overlap time.Duration
	// MayBeInUse says that the consumer may have pods that started with the old credential,
	// and that cannot learn the next one.
	MayBeInUse bool
}

// FindOverlap returns how long a class keeps old credentials valid.
func FindOverlap(class *api.ServiceClass) time.Duration {
	if seconds := class.Spec.Binding.OverlapSeconds; seconds != nil {
		return time.Duration(*seconds) * time.Second
	}
	return api.DefaultOverlap
}

// FindOverlapEnd returns when the overlap ends, or the zero time if it has not begun.
func (c OldCredential) FindOverlapEnd() time.Time {
	if c.ReplacedAt.IsZero() {
		return time.Time{}
	}
	return c.ReplacedAt.Add(c.Overlap)
}

// IsNeeded reports whether the provider must still accept the credential.
func (c OldCredential) IsNeeded(now time.Time) bool {
	return c.ReplacedAt.IsZero() || c.MayBeInUse || now.Before(c.FindOverlapEnd())
}
