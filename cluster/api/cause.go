package api

import (
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Status causes that identify a server's errors.
const (
	// CauseLeaderLost marks a 503 for a request whose outcome is unknown.
	CauseLeaderLost metav1.CauseType = "LeaderLost"
	// CauseRevoked marks a 401 for a node certificate that is revoked.
	CauseRevoked metav1.CauseType = "CertificateRevoked"
)

// HintBeingDeleted ends the message of a [CodeClosure] cause if the teardown of an earlier
// instance is in the way. Clients wait on it, so its text is part of the protocol.
const HintBeingDeleted = "try again when it is gone"

// IsLeaderLost reports whether err has [CauseLeaderLost], or the message that older
// servers send without it.
func IsLeaderLost(err error) bool {
	return apierrors.HasStatusCause(err, CauseLeaderLost) || apierrors.IsServiceUnavailable(err) && err.Error() == MessageLeaderLost
}

// IsRevoked reports whether err has [CauseRevoked].
func IsRevoked(err error) bool { return apierrors.HasStatusCause(err, CauseRevoked) }
