package render

import (
	"strings"
	"testing"
)

func TestResolveCopies(t *testing.T) {
	p, err := ParseProject([]byte(`
copies: {host: "${copy}.example", share: [Secret/login]}
environments:
  dev:
    copies: {host: "${name}-${copy}.dev.example", share: ["provider/*"]}
  prod:
`))
	if err != nil {
		t.Fatal(err)
	}

	dev, prod := p.ResolveCopies(p.Environments[0]), p.ResolveCopies(p.Environments[1])
	if !dev.Shares("Secret/login") || !dev.Shares("provider/s3") || prod.Shares("provider/s3") || prod.Shares("Secret/login2") {
		t.Errorf("got %q in dev and %q in prod", dev.Share, prod.Share)
	}
	if got := dev.ExpandHost("a", "shop.example.com") + " " + prod.ExpandHost("a", "shop.example.com"); got != "shop-a.dev.example a.example" {
		t.Errorf("got the hosts %s", got)
	}
}

func TestInvalidCopies(t *testing.T) {
	for settings, want := range map[string]string{
		`{host: preview.example}`:       "lacks ${copy}",
		`{host: "${copy}.${domain}"}`:   "does not give a host name",
		`{share: [login]}`:              `invalid entry "login"`,
		`{share: [secret/login]}`:       `invalid entry "secret/login"`,
		`{share: [Secrt/login]}`:        "unknown kind",
		`{share: ["Secret/[a"]}`:        "invalid entry",
		`{share: Secret/login}`:         "must be a list",
		`{shared: [Secret/login]}`:      "unknown field",
		`{share: [Secret/login, null]}`: "must be a string",
	} {
		if _, err := ParseProject([]byte("copies: " + settings)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", settings, err, want)
		}
	}
}
