package api

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/object"
)

// MissingApproval is a manual approval that a consumer waits for.
type MissingApproval struct {
	// Offer identifies the Offer that must give the approval.
	Offer object.Key `json:"offer"`
	// Consumer is the workload, as "namespace/Kind/name".
	Consumer string `json:"consumer"`
	// ConsumerUID is the workload's UID. It is empty if the same apply writes the workload
	// or its Dependency.
	ConsumerUID string `json:"consumerUID,omitempty"`
}

// FormatCommand returns the command that gives the approval.
func (m MissingApproval) FormatCommand() string {
	return fmt.Sprintf("writ offer approve %s %s -n %s", m.Offer.Name, m.Consumer, m.Offer.Namespace)
}

// Approves reports whether the workload with a UID has the Offer's approval or needs none.
func (o *Offer) Approves(uid string) bool {
	return o.Spec.Approval != ApprovalManual || slices.Contains(o.Spec.Approved, uid)
}
