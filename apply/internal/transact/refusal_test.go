package transact

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestConflictAmongOtherCausesPlansAgain(t *testing.T) {
	for code, want := range map[metav1.CauseType]bool{"Conflict": true, metav1.CauseTypeFieldManagerConflict: false} {
		causes := []metav1.StatusCause{{Type: metav1.CauseTypeFieldValueInvalid, Field: "operations[0]"}, {Type: code, Field: "operations[1]"}}
		err := &apierrors.StatusError{ErrStatus: metav1.Status{Reason: metav1.StatusReasonInvalid, Details: &metav1.StatusDetails{Causes: causes}}}
		if got := IsMoved(err); got != want {
			t.Errorf("with the cause %s: got %t, want %t", code, got, want)
		}
	}
}
