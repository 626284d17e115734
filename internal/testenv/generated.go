package testenv

import (
	"bytes"
	"os"
	"testing"
)

// CompareGenerated fails the test unless a generated page of the manual has the wanted content.
// With WRIT_UPDATE set, it writes the page first.
func CompareGenerated(t testing.TB, file string, want []byte) {
	t.Helper()
	if os.Getenv("WRIT_UPDATE") != "" {
		if err := os.WriteFile(file, want, 0o644); err != nil {
			t.Fatal(err)
		}
	}

	if got, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s is out of date (%v): run 'make docs'", file, err)
	}
}
