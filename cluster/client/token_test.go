package client_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/google/go-cmp/cmp"
	authenticationv1 "k8s.io/api/authentication/v1"

	"github.com/writ-dev/writ/cluster/client"
)

// The node agent passes pointers into a cached pod, which other goroutines read.
func TestCreateTokenDoesNotChangeTheSpec(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{
			"spec": {"audiences": ["other"], "expirationSeconds": 600, "boundObjectRef": {"uid": "1234"}},
			"status": {"token": "issued"}
		}`)
	}))
	t.Cleanup(server.Close)

	c, err := client.New(client.Config{Server: server.URL, CA: []byte(encodeCA(server))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)

	spec := authenticationv1.TokenRequestSpec{
		Audiences:         []string{"vault"},
		ExpirationSeconds: new(int64(3600)),
		BoundObjectRef:    &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Pod", Name: "web"},
	}
	original := spec.DeepCopy()

	status, err := c.CreateToken(t.Context(), "shop", "default", spec)
	if err != nil || status.Token != "issued" {
		t.Fatalf("got the token %q and the error %v, want the issued token", status.Token, err)
	}

	if diff := cmp.Diff(*original, spec); diff != "" {
		t.Errorf("the spec changed (-before +after):\n%s", diff)
	}
}
