//go:build linux

package sandbox

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
)

// TestConverse: whatever the length of its spec, a child that reads it and becomes
// the command is understood. One unread byte would turn the end into a reset.
func TestConverse(t *testing.T) {
	for n := range 2048 {
		control, theirs, err := socketPair()
		if err != nil {
			t.Fatal(err)
		}
		child := make(chan error, 1)
		go func() {
			var s spec
			child <- errors.Join(json.NewDecoder(theirs).Decode(&s), json.NewEncoder(theirs).Encode(report{Ready: true}), theirs.Close())
		}()
		err = converse(t.Context(), control, spec{Env: []string{strings.Repeat("x", n)}})
		if err := errors.Join(err, <-child, control.Close()); err != nil {
			t.Fatalf("%d bytes of environment: %v", n, err)
		}
	}
}
