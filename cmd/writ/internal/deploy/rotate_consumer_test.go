package deploy

import (
	"testing"

	"github.com/writ-dev/writ/cluster/object"
)

func TestFindRestartRemedy(t *testing.T) {
	for fields, isStranded := range map[string]bool{
		`"kind":"Deployment","spec":{}`:                       false,
		`"kind":"Deployment","spec":{"paused":true}`:          true,
		`"kind":"CronJob","status":{}`:                        false,
		`"kind":"CronJob","status":{"active":[{"name":"a"}]}`: true,
	} {
		workload, err := object.Parse([]byte(`{"apiVersion":"v1","metadata":{"name":"a"},` + fields + `}`))
		if err != nil {
			t.Fatal(err)
		}

		if got := findRestartRemedy(workload); (got != "") != isStranded {
			t.Errorf("%s: got %q", fields, got)
		}
	}
}
