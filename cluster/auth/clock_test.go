package auth_test

import (
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/auth"
)

const year = 365 * 24 * time.Hour

func TestRenewalFollowsCorrectedClock(t *testing.T) {
	start := time.Now()
	now := start
	c, err := auth.Open(auth.Options{Dir: t.TempDir(), Now: func() time.Time { return now }})
	if err != nil {
		t.Fatal(err)
	}
	for _, now = range []time.Time{start.Add(3 * year), start} {
		if err := c.Renew(); err != nil {
			t.Fatal(err)
		}
		if expires, _ := c.Expiry(); expires.Sub(now).Round(time.Hour) != year {
			t.Errorf("at %s the certificate expires at %s, want a year later", now, expires)
		}
	}
}

func TestImpossibleClockChangesNoCertificate(t *testing.T) {
	start := time.Now()
	for _, jump := range []time.Duration{-50 * year, 50 * year} {
		now := start
		o := auth.Options{Dir: t.TempDir(), Now: func() time.Time { return now }}
		c, err := auth.Open(o)
		if err != nil {
			t.Fatal(err)
		}
		want, _ := c.Expiry()
		now = start.Add(jump)
		_, openErr := auth.Open(o)
		for _, err := range []error{openErr, c.Renew()} {
			if err == nil || !strings.Contains(err.Error(), "clock") {
				t.Errorf("after a jump of %s: got %v, want an error that names the clock", jump, err)
			}
		}
		if got, _ := c.Expiry(); !got.Equal(want) {
			t.Errorf("after a jump of %s the certificate expires at %s, want %s", jump, got, want)
		}
	}
}
