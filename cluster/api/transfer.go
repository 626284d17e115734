package api

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// FieldTransfer changes who owns fields, and no value. It precedes a
// server-side apply, which then removes the fields that its manager owns alone
// and does not send.
type FieldTransfer struct {
	// Take are the fields that the applying manager gains and the managers in
	// From lose.
	Take *metav1.FieldsV1 `json:"take,omitempty"`
	From []string         `json:"from,omitempty"`
	// Release are the fields that the applying manager gives up.
	Release *metav1.FieldsV1 `json:"release,omitempty"`
	// APIVersion, if set, becomes the version of the applying manager's entry.
	APIVersion string `json:"apiVersion,omitempty"`
}
