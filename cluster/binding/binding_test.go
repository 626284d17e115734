package binding

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
)

var (
	address = Address{Host: "db.example.com", Port: "5432", Scheme: "postgresql"}
	class   = &api.ServiceClass{Spec: api.ServiceClassSpec{Binding: api.BindingTemplate{
		Type: "postgresql", Passwords: true, URISuffix: "/app?sslmode=disable",
		Entries: map[string]string{"database": "app"}, Templates: map[string]string{"url": "${uri}", "login": "${username}"},
	}}}
	credentials = map[string]string{"username": "me@corp", "password": "p/w d$", "pw": "other", "whole": "pg://a:b@c"}
)

// compose returns the text of a variable, or the problem.
func compose(e *Entries, problem *api.Problem, text string) string {
	if problem != nil {
		return problem.Path + ": " + problem.Message
	}

	values, problems := e.ComposeVariables(map[string]string{"V": text})
	if len(problems) > 0 {
		return problems[0].Message + "; " + problems[0].Hint
	}
	return values["V"].Fill(credentials)
}

func TestVariablesOfAnInstance(t *testing.T) {
	for text, want := range map[string]string{
		"uri":      "postgresql://me%40corp:p%2Fw%20d%24@db.example.com:5432/app?sslmode=disable",
		"url":      "postgresql://me%40corp:p%2Fw%20d%24@db.example.com:5432/app?sslmode=disable",
		"password": "p/w d$",
		"jdbc:postgresql://${host}:${port}/${database}?password=${password}": "jdbc:postgresql://db.example.com:5432/app?password=p%2Fw%20d%24",
		"x://${host};password=${password|raw}":                               "x://db.example.com;password=p/w d$",
		"host=${host} password=${password}":                                  "host=db.example.com password=p/w d$",
		"x://${host} ${password}":                                            "x://db.example.com p/w d$",
		"$${host} is ${host}, $(HOME)":                                       "${host} is db.example.com, $(HOME)",
		"${pasword}":                                                         `the binding has no entry "pasword"; did you mean the entry password?`,
		"${host":                                                             `has a "${" without a "}"; `,
		"${a b}":                                                             "${a b} does not name an entry; ",
		"two words":                                                          "is neither the name of an entry nor text with ${ENTRY}; ",
	} {
		e, problem := ForInstance(class, address)
		if got := compose(e, problem, text); got != want {
			t.Errorf("%s:\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestVariablesOfAnExistingService(t *testing.T) {
	shop := map[string]string{"database": "shop"}
	for _, c := range []struct {
		name       string
		binding    api.ExistingBinding
		text, want string
	}{
		{"the class's suffix is not inherited", api.ExistingBinding{Secret: "s", Entries: shop}, "url", "postgresql://me%40corp:p%2Fw%20d%24@db.example.com:5432/shop"},
		{"suffix", api.ExistingBinding{Secret: "s", Entries: shop, URISuffix: "/${database}?ssl=1", Keys: map[string]string{"password": "pw"}}, "uri", "postgresql://:other@db.example.com:5432/shop?ssl=1"},
		{"fixed user", api.ExistingBinding{Secret: "s", Entries: map[string]string{"database": "d", "username": "a@b"}}, "uri", "postgresql://a%40b:p%2Fw%20d%24@db.example.com:5432/d"},
		{"whole URI", api.ExistingBinding{Secret: "s", Entries: shop, Keys: map[string]string{"uri": "whole"}}, "url", "pg://a:b@c"},
		{"no login", api.ExistingBinding{Entries: shop}, "uri", "postgresql://db.example.com:5432/shop"},
		{"template without its parts", api.ExistingBinding{Entries: shop}, "login", `the binding has no entry "login"; add it to the provider's entries or keys`},
		{"missing entry", api.ExistingBinding{Secret: "s"}, "uri", ".spec.binding: consumers of class  expect the entry database"},
		{"cycle", api.ExistingBinding{Entries: map[string]string{"database": "${uri}"}}, "uri", ".spec.binding.uriSuffix: the entries refer to each other: database → uri → database"},
	} {
		e, problem := ForExisting(class, &c.binding, address)
		if got := compose(e, problem, c.text); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
	}
}

func TestVariablesOfAnAddress(t *testing.T) {
	for want, a := range map[string]Address{
		"http://api:8080": {Host: "api", Port: "8080", Scheme: "http"},
		"https://api":     {Host: "api", Port: "443", Scheme: "https"},
		`the binding has no entry "url"; name exactly one port in the Dependency`: {Host: "api"},
	} {
		if got := compose(ForAddress(a), nil, "url"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestExpansionIsBounded(t *testing.T) {
	entries := map[string]string{"database": "x", "e0": "${password}"}
	for i := range 60 {
		entries[fmt.Sprint("e", i+1)] = fmt.Sprintf("${e%d}${e%[1]d}", i)
	}

	_, problem := ForExisting(class, &api.ExistingBinding{Secret: "s", Entries: entries}, address)
	if problem == nil || !strings.Contains(problem.Message, "expands to more than") {
		t.Errorf("got %v", problem)
	}
}

// FuzzVariable checks that any template is handled, and that any password survives a URI.
func FuzzVariable(f *testing.F) {
	f.Add("x://${username}:${password|raw}$${", "p@ss:/?#%+ word")
	f.Fuzz(func(t *testing.T, text, password string) {
		e, _ := ForInstance(class, address)
		_, problems := e.ComposeVariables(map[string]string{"V": text})
		if ValidateVariable(text) != nil && len(problems) == 0 {
			t.Errorf("%q is invalid, but was composed", text)
		}

		parsed, err := url.Parse(e.List()["uri"].Fill(map[string]string{"username": "u", "password": password}))
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := parsed.User.Password(); got != password || parsed.Host != "db.example.com:5432" {
			t.Errorf("password %q became %s", password, parsed)
		}
	})
}
