package apply_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
)

func passwordSecret(password string) string {
	return `{"apiVersion":"v1","kind":"Secret","metadata":{"name":"db"},"stringData":{"url":"pg://app:` + password + `@db","user":"shop-user"}}`
}

func printPlan(t *testing.T, p *apply.Plan) string {
	t.Helper()
	var printed bytes.Buffer
	if err := p.Print(&printed, false); err != nil {
		t.Fatal(err)
	}
	return printed.String()
}

func TestPlanHidesReplacedPassword(t *testing.T) {
	w := newWorld(t)
	w.apply(bundle(t, passwordSecret("taint-old"), configMap("a", "k", "shop-user:taint-old"), configMap("same-b2c4f6g8hk", "k", "taint-old")))

	b := bundle(t, passwordSecret("taint-new"), configMap("a", "k", "shop-user"), configMap("same-c2c4f6g8hk", "k", "none"))
	p := w.plan(b)
	encoded, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	for form, text := range map[string]string{"text": printPlan(t, p), "JSON": string(encoded)} {
		if strings.Contains(text, "taint") || !strings.Contains(text, "shop-user:(secret)") {
			t.Errorf("the %s must hide the password, and only that:\n%s", form, text)
		}
	}

	// A write without a lasting change does not make the saved plan stale.
	saved, _, err := apply.Decode(encode(t, p))
	if err != nil {
		t.Fatal(err)
	}
	for _, labels := range []map[string]any{{"a": "b"}, nil} {
		w.change(w.user, api.ConfigMap.Key("default", "a"), func(tree map[string]any) { tree["metadata"].(map[string]any)["labels"] = labels })
	}
	if _, err := applyWithoutWait(t.Context(), w.user, saved, apply.CommitOptions{Bundle: b}); err != nil {
		t.Errorf("apply the saved plan: %v", err)
	}
}

func TestStalePlanHidesPassword(t *testing.T) {
	w := newWorld(t)
	w.apply(bundle(t, passwordSecret("taint-old"), configMap("a", "k", "1")))
	p := w.plan(bundle(t, passwordSecret("taint-old"), configMap("a", "k", "2")))

	w.change(w.user, api.ConfigMap.Key("default", "a"), func(tree map[string]any) { tree["data"] = map[string]any{"k": "taint-old"} })
	_, err := applyWithoutWait(t.Context(), w.user, p, apply.CommitOptions{})
	if findStatus(err) != apply.Stale || !strings.Contains(formatError(err), "is now (secret)") {
		t.Errorf("got %+v, want a stale plan with a hidden value", err)
	}
}

func TestPlanShowsImageThatResemblesPassword(t *testing.T) {
	w := newWorld(t)
	w.apply(bundle(t, passwordSecret("postgres"), deployment("postgres", "postgres:16", "")))

	p := w.plan(bundle(t, passwordSecret("postgres"), deployment("postgres", "postgres:17", "")))
	if text := printPlan(t, p) + string(encode(t, p)); strings.Contains(text, "(secret):1") || !strings.Contains(text, "postgres:16") {
		t.Errorf("the image is hidden:\n%s", text)
	}
}
