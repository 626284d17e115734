package client_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/cluster/client"
)

func TestTokenKubeconfigRoundTrip(t *testing.T) {
	want := client.Config{Server: "https://a.test", Servers: []string{"https://a.test", "https://b.test"}, CA: []byte("ca"), Token: "secret"}
	text, err := client.TokenKubeconfig{Server: want.Server, Servers: want.Servers, CA: want.CA, Token: want.Token, User: "login:ann"}.Encode()
	if err != nil {
		t.Fatal(err)
	}

	got, err := client.ParseKubeconfig(text, "")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
