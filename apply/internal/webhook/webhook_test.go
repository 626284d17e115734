package webhook_test

import (
	"testing"

	"github.com/writ-dev/writ/apply/internal/webhook"
	"github.com/writ-dev/writ/cluster/api"
)

func TestParseFailure(t *testing.T) {
	const prefix = `Internal error occurred: failed calling webhook "guard.example.com": `
	tests := []struct {
		name, message string
		want          webhook.Failure
	}{
		{
			"service", prefix + `failed to call webhook: Post "https://guard.shop.svc:443/check?timeout=1s": context deadline exceeded`,
			webhook.Failure{Name: "guard.example.com", Service: api.Service.Key("shop", "guard"), Cause: "context deadline exceeded"},
		},
		{
			"URL", prefix + `failed to call webhook: Post "https://guard.example.com/": EOF`,
			webhook.Failure{Name: "guard.example.com", Cause: `Post "https://guard.example.com/": EOF`},
		},
		{"no address", prefix + "could not get REST client", webhook.Failure{Name: "guard.example.com", Cause: "could not get REST client"}},
		{"denial", `admission webhook "other.example.com" denied the request: ` + prefix + "EOF", webhook.Failure{}},
	}

	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got, ok := webhook.ParseFailure(test.message)
			if got != test.want || ok != (test.want.Name != "") {
				t.Errorf("got %+v, %v; want %+v", got, ok, test.want)
			}
		})
	}
}
