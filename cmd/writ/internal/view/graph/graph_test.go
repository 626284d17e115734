package graph

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func readTeams(extra ...string) *Model {
	var objects []object.Object
	for _, text := range append(strings.Split(string(must(os.ReadFile("testdata/teams.yaml"))), "---\n"), extra...) {
		objects = append(objects, must(object.Parse(must(yaml.YAMLToJSON([]byte(text))))))
	}
	m := must(ReadDocuments(render.FromObjects(objects).Documents))
	m.addAttempts()
	return m
}

func formatEvent(reason, target, message string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: Event, reason: %s, message: %q, count: 3, metadata: {namespace: shop, name: e%x, annotations: {%s: Pod/web, %s: %q}}}",
		reason, message, target, api.AnnotationFrom, api.AnnotationTo, target)
}

func requireText(t *testing.T, m *Model, q Query, pattern string) {
	t.Helper()
	g, err := m.Select(q)
	got := fmt.Sprint(err)
	if err == nil {
		got = strings.Join(g.formatText(), "\n")
	}
	if !regexp.MustCompile("(?s)" + pattern).MatchString(got) {
		t.Errorf("%+v: want %q, got:\n%s", q, pattern, got)
	}
}

func TestExplain(t *testing.T) {
	m := readTeams()
	for _, c := range [][3]string{
		{"web", "api:80", "^allowed.*Dependency shop/web-api"},
		{"web", "service/api:http", "^allowed"},
		{"web", "api.shop:80", "^allowed"},
		{"web", "api:90", "^denied.*not declared, only api:80"},
		{"web", "api:80/UDP", "^denied"},
		{"api", "web", "^denied.*declares no Dependency"},
		{"web", "db", "^denied.*Pod/web → shop/Pod/api → shop/Pod/db does not let web reach db"},
		{"api", "db:80", "^allowed"},
		{"api", "db:90", "^denied.*NetworkPolicy shop/primary"},
		{"api", "replica:90", "^allowed"},
		{"api", "ledger", "^allowed.*Offer bank/ledger"},
		{"api", "books", "^allowed"},
		{"api", "bank/db", "^denied"}, // it only copies the labels
		{"web", "ledger", "^denied.*not visible"},
		{"api", "vault", "^unknown.*approval"},
		{"api", "absent", "^unknown"},
		{"api", "api-queue", "^unknown"},
		{"api", "kubernetes:443", "^allowed"},
		{"mailer", "a.example.com:443", "^allowed"},
		{"mailer", "a.example.com:25", "^denied.*NetworkPolicy shop/out"},
		{"mailer", "a.example.com:587", "^unknown.*some addresses"},
		{"mailer", "192.0.2.1:587", "^allowed"},
		{"mailer", "example.net", "^denied"},
		{"db", "api", "ambiguous; use one of bank/Pod/db, shop/Pod/db"},
		{"web", "ledgr", "did you mean"},
		{"web", "api:99999", "invalid target"},
		{"books", "api", "not a workload"},
	} {
		requireText(t, m, Query{From: c[0], To: c[1]}, c[2])
	}
	m = readTeams("{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {" + api.LabelAccessMode + ": observe}}}")
	requireText(t, m, Query{From: "api", To: "web"}, "^unknown.*observe mode")
}

func TestSelect(t *testing.T) {
	for q, want := range map[Query]string{
		{To: "replica"}:     "api db replica web",
		{To: "web"}:         "web",
		{From: "shop/db"}:   "ledger vault kubernetes api db replica absent api-queue",
		{Namespace: "bank"}: "db ledger vault api web",
	} {
		var names []string
		for _, n := range must(readTeams().Select(q)).Nodes {
			names = append(names, n.Name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%+v: got %q, want %q", q, got, want)
		}
	}
}

func TestAttempts(t *testing.T) {
	m := readTeams(formatEvent(api.ReasonUndeclared, "shop/api:80", ""), formatEvent(api.ReasonUndeclared, "shop/db:80", ""), formatEvent(api.ReasonDenied, "shop/books", ""))
	requireText(t, m, Query{From: "web"}, `\nshop/Pod/web\n.*\(ledger, denied ×3\).*\(api:80\).*\(db:80, denied ×3\)`)
	var scan []string
	for i := range 50 {
		scan = append(scan, formatEvent(api.ReasonUndeclared, fmt.Sprintf("h%d.test", i), ""))
	}
	m = readTeams(scan...)
	if n := len(filter(m.edges, func(e Edge) bool { return e.Undeclared })); n != maxUndeclared || !strings.Contains(fmt.Sprint(m.notes), "latest 20") {
		t.Errorf("%d undeclared edges, notes %q", n, m.notes)
	}
}

func FuzzSelect(f *testing.F) {
	f.Add("web", "shop/Service/api:80/UDP")
	f.Add("mailer", ".svc:")
	m := readTeams()
	f.Fuzz(func(t *testing.T, from, to string) {
		if g, err := m.Select(Query{From: from, To: to}); err == nil && g.Answer != nil && len(g.Answer.Reasons) == 0 {
			t.Error("an answer without a reason")
		}
	})
}
