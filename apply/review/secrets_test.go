package review_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply/review"
)

func TestHidesSecretValuesInOtherDocuments(t *testing.T) {
	version := func(password, color string) []string {
		return []string{
			`{"apiVersion":"v1","kind":"Secret","metadata":{"name":"db"},"stringData":{"key":"` + password + `","host":"database"}}`,
			`{"apiVersion":"helm.toolkit.fluxcd.io/v2","kind":"HelmRelease","metadata":{"name":"db"},"spec":{"values":{"login":"database/` + password + `","password":"` + color + `"}}}`,
		}
	}
	r := compare(t, review.Pair{Old: bundle(t, version("taint-old", "orange")...), New: bundle(t, version("taint-new", "purple")...)})

	encoded, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	if text := string(encoded); strings.Contains(text, "taint") || !strings.Contains(text, "database/digest:") || !strings.Contains(text, "purple") {
		t.Errorf("the review must hide the Secret's value, and only that:\n%s", text)
	}
}
