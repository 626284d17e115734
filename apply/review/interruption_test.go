package review_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/render"
)

const (
	recreate = `"strategy":{"type":"Recreate"},`
	ledger   = `{"apiVersion":"v1","kind":"Service","metadata":{"name":"ledger","namespace":"shop"},"spec":{"selector":{"app":"ledger"},"ports":[{"port":80}]}}`
	route    = `{"apiVersion":"networking.k8s.io/v1","kind":"Ingress","metadata":{"name":"public","namespace":"shop"},"spec":{"rules":[{"host":"<i>shop.example",
		"http":{"paths":[{"path":"/","pathType":"Prefix","backend":{"service":{"name":"ledger","port":{"number":80}}}}]}}]}}`
	webCallsLedger = `{"apiVersion":"writ.dev/v1alpha1","kind":"Dependency","metadata":{"name":"web-ledger","namespace":"shop"},
		"spec":{"consumer":{"kind":"Deployment","name":"web"},"target":{"service":{"name":"ledger"}}}}`
)

func formatServer(name, image, strategy string) string {
	return fmt.Sprintf(`{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":%[1]q,"namespace":"shop"},"spec":{%[3]s"selector":{"matchLabels":{"app":%[1]q}},
		"template":{"metadata":{"labels":{"app":%[1]q}},"spec":{"containers":[{"name":"c","image":%[2]q,
		"readinessProbe":{"tcpSocket":{"port":80}},"lifecycle":{"preStop":{"sleep":{"seconds":5}}}}]}}}}`, name, image, strategy)
}

func TestInterruptionsFollowFromDocuments(t *testing.T) {
	web, server := formatServer("web", "web:1", ""), formatServer("ledger", "ledger:1", "")
	recreated := formatServer("ledger", "ledger:1", recreate)
	rename := strings.NewReplacer(`"name":"ledger"`, `"name":"books"`).Replace
	balancer := strings.NewReplacer(`"name":"ledger"`, `"name":"outside"`, `"spec":{`, `"spec":{"type":"LoadBalancer",`).Replace(ledger)
	reselect := strings.NewReplacer(`{"app":"ledger"}`, `{"app":"ledger","tier":"data"}`).Replace

	for name, test := range map[string]struct {
		before, after, want []string
	}{
		"rolling update":      {[]string{server}, []string{formatServer("ledger", "ledger:2", "")}, nil},
		"scaled":              {[]string{recreated}, []string{formatServer("ledger", "ledger:1", recreate+`"replicas":3,`)}, nil},
		"recreated":           {[]string{recreated}, []string{formatServer("ledger", "ledger:2", recreate)}, []string{order.ReasonNoOverlap}},
		"renamed":             {[]string{server}, []string{rename(server)}, nil},
		"renamed, recreated":  {[]string{recreated}, []string{rename(recreated)}, []string{order.ReasonNoOverlap}},
		"selector":            {[]string{server}, []string{reselect(server)}, nil},
		"selector, recreated": {[]string{recreated}, []string{reselect(recreated)}, []string{order.ReasonReplaced}},
		"renamed address":     {[]string{server, balancer}, []string{server, strings.Replace(balancer, "outside", "public", 1)}, []string{order.ReasonAddress}},
		"revoked":             {[]string{server, web, webCallsLedger}, []string{server, web}, []string{order.ReasonRevoked}},
		"revoked in rollout":  {[]string{server, web, webCallsLedger}, []string{server, formatServer("web", "web:2", "")}, nil},
	} {
		for _, target := range []string{"writ", "kube"} {
			pair := review.Pair{
				Old: bundle(t, append(test.before, ledger)...), New: bundle(t, append(test.after, ledger)...),
				OldTarget: target, NewTarget: target, Release: "shop", PredictInterruptions: true,
			}
			pair.Old.Kubernetes = &render.Kubernetes{Dependencies: "enforce"}
			pair.New.Kubernetes = pair.Old.Kubernetes

			var got []string
			for _, i := range compare(t, pair).Interruptions {
				got = append(got, i.Reason)
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("%s on %s: got %q, want %q", name, target, got, test.want)
			}
		}
	}
}

func TestInterruptionsComeFirst(t *testing.T) {
	web := formatServer("web", "web:1", "")
	pair := review.Pair{
		Environment: "prod", PredictInterruptions: true,
		Old: bundle(t, ledger, route, web, webCallsLedger, formatServer("ledger", "ledger:1", recreate), claim("gone", "slow", "")),
		New: bundle(t, ledger, route, web, webCallsLedger, formatServer("ledger", "ledger:2", recreate)),
	}

	for format, out := range formatAll(t, compare(t, pair)) {
		top, _, _ := strings.Cut(out, "gone is deleted")
		for _, want := range []string{"prod: Deployment.apps shop/ledger: its pods stop", "this affects", "shop.example", "shop/web", "to avoid it: use the strategy"} {
			if !strings.Contains(top, want) {
				t.Errorf("%s lacks %q at the top:\n%s", format, want, top)
			}
		}
		if format == "html" && strings.Contains(out, "<i>") {
			t.Errorf("the page has a host as markup:\n%s", top)
		}
	}

	pair.PredictInterruptions = false
	if got := compare(t, pair).Interruptions; len(got) > 0 {
		t.Errorf("got %v without asking", got)
	}
}

// A review also compares objects that no server would accept.
func TestInterruptionsOfInvalidDocuments(t *testing.T) {
	server := formatServer("ledger", "ledger:1", recreate)
	web := formatServer("web", "web:1", "")
	valid := []string{ledger, server, web, route, webCallsLedger}

	for i, doc := range valid {
		head, _, _ := strings.Cut(doc, `"spec":`)
		for _, spec := range []string{`null`, `{}`, `{"replicas":"two","template":{}}`, `{"template":{"spec":{"containers":[{}]}}}`, `{"ports":[{}],"rules":[{}]}`} {
			invalid := slices.Clone(valid)
			invalid[i] = head + `"spec":` + spec + "}"

			for _, sides := range [][2][]string{{valid, invalid}, {invalid, valid}, {invalid, nil}, {nil, invalid}} {
				for _, target := range []string{"writ", "kube"} {
					pair := review.Pair{Old: bundle(t, sides[0]...), New: bundle(t, sides[1]...), NewTarget: target, Release: "shop"}
					_, want := review.Compare("main", "change", []review.Pair{pair})

					pair.PredictInterruptions = true
					if _, err := review.Compare("main", "change", []review.Pair{pair}); (err == nil) != (want == nil) {
						t.Errorf("%s on %s: got %v, want %v", invalid[i], target, err, want)
					}
				}
			}
		}
	}
}
