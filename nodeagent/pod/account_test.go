package pod

import (
	"context"
	"encoding/base64"
	"fmt"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

type clockedIssuer struct{ now time.Time }

func (i *clockedIssuer) CreateToken(context.Context, string, string, authenticationv1.TokenRequestSpec) (authenticationv1.TokenRequestStatus, error) {
	claims := base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"nbf":%d}`, i.now.Unix()))
	return authenticationv1.TokenRequestStatus{Token: "h." + claims + ".s", ExpirationTimestamp: metav1.NewTime(i.now.Add(time.Hour))}, nil
}

func TestTokenAfterClockCorrection(t *testing.T) {
	for _, c := range []struct {
		nodeAhead, serverAhead time.Duration
		isRenewed              bool
	}{
		{2 * time.Hour, 2 * time.Hour, true},
		{0, 2 * time.Hour, true},
		{time.Second, time.Second, false},
	} {
		now := begin.Add(c.nodeAhead)
		issuer := &clockedIssuer{begin.Add(c.serverAhead)}
		w := New(Options{Pod: testPod(corev1.RestartPolicyAlways, "web"), Tokens: issuer, Now: func() time.Time { return now }})
		old, err := w.renewToken(t.Context(), token{}, &corev1.ServiceAccountTokenProjection{})
		if err != nil {
			t.Fatal(err)
		}

		now = begin
		issuer.now = begin
		next, err := w.renewToken(t.Context(), old, &corev1.ServiceAccountTokenProjection{})
		if err != nil || (next.value != old.value) != c.isRenewed {
			t.Errorf("%+v: got %q after %q, %v", c, next.value, old.value, err)
		}
	}
}
