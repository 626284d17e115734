package workflow

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// Anyone who writes ConfigMaps chooses this text, and the sync controller is shared.
func TestForgedRecordDoesNotPanic(t *testing.T) {
	spec := &corev1.ConfigMap{Data: map[string]string{"spec": `{"schedule":"@daily","historyLimit":-1,"steps":{"a":{"after":["a"]}}}`}}
	for status, isValid := range map[string]bool{
		`{"scheduledUntil":"9999-12-31T23:59:59-10:00"}`:               false, // year 10000 in UTC
		`{"runs":[{"phase":"Running","steps":[{"phase":"Running"}]}]}`: true,
		`{"runs":[{"phase":"Pending","steps":[{"phase":"Pending"}]}]}`: true,
	} {
		w, err := decodeWorkflow("w", spec, &corev1.ConfigMap{Data: map[string]string{"status": status}})
		if err == nil {
			plan(input{workflow: w, schedules: true})
		}
		if (err == nil) != isValid {
			t.Errorf("%s: got error %v", status, err)
		}
	}
}
