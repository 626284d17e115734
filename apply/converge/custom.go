package converge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// The reasons of an object that is [Done] only because nothing speaks against it.
const (
	// ReasonUnverified marks an object whose status does not say whether it is ready.
	ReasonUnverified = "UnknownStatus"
	// ReasonNoStatus marks an object without a status. Its kind tells whether one is due.
	ReasonNoStatus = "NoStatus"
)

// Unverified returns the status of an object whose readiness cannot be known.
func Unverified(why string) Status { return Status{Done, ReasonUnverified, "not verified: " + why} }

func describeUnobserved(generation int64) Status {
	return Status{Moving, "Progressing", fmt.Sprint("waiting for the controller to observe generation ", generation)}
}

// builtInGroups are those below k8s.io that the API server itself acts on.
var builtInGroups = []string{
	"admissionregistration", "apiextensions", "certificates", "coordination", "discovery", "flowcontrol.apiserver",
	"networking", "node", "rbac.authorization", "resource", "scheduling", "storage",
}

// isBuiltIn reports whether an object takes effect without an optional controller.
func isBuiltIn(o object.Object) bool {
	if _, isKnown := api.Lookup(o.Group(), o.Kind()); isKnown {
		return !api.SourceKind.Is(o)
	}
	return slices.Contains(builtInGroups, strings.TrimSuffix(o.Group(), ".k8s.io"))
}

// readyConditions are the types of the conditions that mean ready, the most telling first.
var readyConditions = []string{"Ready", "Available", "Programmed", "Healthy", "Accepted"}

// failures are the phases and conditions that count if there is none of readyConditions.
var failures = []string{"Failed", "Error", "Degraded"}

// verifyCurrent looks for evidence in a status that kstatus has found no fault with.
// required, if set, is the one condition that counts.
func verifyCurrent(fields map[string]any, generation int64, required string) Status {
	var status struct {
		ObservedGeneration int64 `json:"observedGeneration"`
		Conditions         []struct {
			Type               string                 `json:"type"`
			Status             metav1.ConditionStatus `json:"status"`
			Reason             string                 `json:"reason"`
			Message            string                 `json:"message"`
			ObservedGeneration int64                  `json:"observedGeneration"`
		} `json:"conditions"`
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &status); err != nil {
		return Unverified("its status has no standard conditions")
	}

	names := readyConditions
	if required != "" {
		names = []string{required}
	}
	for _, name := range names {
		for _, c := range status.Conditions {
			observed := cmp.Or(c.ObservedGeneration, status.ObservedGeneration)
			switch {
			case c.Type != name:
			case observed > 0 && observed < generation:
				return describeUnobserved(generation)
			case c.Status != metav1.ConditionTrue:
				return Status{Moving, c.Reason, cmp.Or(c.Message, name+" is "+string(c.Status))}
			case observed == 0 && generation > 1:
				return Unverified("it is " + name + ", but does not say for which generation")
			default:
				return Status{Done, "", "ready"}
			}
		}
	}

	for _, c := range status.Conditions {
		if slices.Contains(failures, c.Type) && c.Status == metav1.ConditionTrue {
			return Status{Stuck, c.Reason, cmp.Or(c.Message, c.Type+" is True")}
		}
	}
	if phase, _ := fields["phase"].(string); slices.Contains(failures, phase) {
		return Status{Stuck, phase, "its phase is " + phase}
	}

	_, hasConditions := fields["conditions"]
	switch {
	case required != "":
		return Status{Moving, "NoCondition", "its operator has not reported the condition " + required}
	case status.ObservedGeneration > 0:
		return Status{Done, "", "ready"}
	case len(fields) == 0, len(fields) == 1 && hasConditions && len(status.Conditions) == 0:
		return Status{Done, ReasonNoStatus, "not verified: it has no status"}
	}
	return Unverified("its status has no standard conditions")
}
