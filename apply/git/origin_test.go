package git

import (
	"strings"
	"testing"
)

func TestParseRemote(t *testing.T) {
	for url, want := range map[string]string{
		"https://example.com/Team/shop.git/":            "example.com/team/shop",
		"https://ci:se/cr@t@example.com:8443/team/shop": "example.com/team/shop",
		"https://example.com/team/shop?token=secret":    "example.com/team/shop",
		"ssh://git@example.com:2222/team/shop.git":      "example.com/team/shop",
		"git@example.com:team/shop.git":                 "example.com/team/shop",
		"example.com:/team/shop/.git":                   "example.com/team/shop",
		"file:///srv/shop":                              "",
		"../shop":                                       "",
		`C:\shop`:                                       "",
	} {
		if got := strings.Join(parseRemote(url).Remotes, ""); got != want {
			t.Errorf("%s: got %q, want %q", url, got, want)
		}
	}
}

func TestOriginDiffers(t *testing.T) {
	origin := func(url, roots string) Origin { return parseRemote(url).Merge(Origin{Roots: strings.Fields(roots)}) }
	const shop = "https://example.com/team/shop"

	for _, c := range []struct {
		name string
		a, b Origin
		want bool
	}{
		{"no repository", origin(shop, "a"), Origin{}, false},
		{"nothing to compare", origin(shop, ""), origin("", "a"), false},
		{"local clone", origin(shop, "a"), origin("/src/shop", "a b"), false},
		{"fork", origin(shop, "a"), origin("git@example.com:alice/shop", "a"), false},
		{"rewritten history", origin(shop, "a"), origin(shop, "b"), false},
		{"shallow clone through an SSH alias", origin(shop, "a"), origin("work:team/shop.git", ""), false},
		{"Azure", origin("https://o@dev.azure.com/o/p/_git/shop", ""), origin("git@ssh.dev.azure.com:v3/o/p/shop", ""), false},
		{"other history", origin("", "a"), origin("", "b"), true},
		{"other host and history", origin(shop, "a"), origin("https://example.org/team/shop", "b"), true},
		{"shallow clone of another owner", origin(shop, "a"), origin("https://example.com/other/shop", ""), true},
		{"same template", origin(shop, "a"), origin("https://example.com/team/blog", "a"), true},
	} {
		if c.a.Differs(c.b) != c.want || c.b.Differs(c.a) != c.want {
			t.Errorf("%s: want Differs to be %v", c.name, c.want)
		}
	}
}
