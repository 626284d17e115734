package review_test

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/writ-dev/writ/apply/review"
)

func requireMarkdown(t *testing.T, r *review.Review, wanted ...string) {
	t.Helper()
	text, _ := r.Markdown(0)
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("missing %q in:\n%s", want, text)
		}
	}
}

func TestDrawChangedEdges(t *testing.T) {
	old, next := bundle(t, dependency), bundle(t, strings.ReplaceAll(dependency, "5432", "80"))
	requireMarkdown(t, compare(t, review.Pair{Environment: "dev", Old: old, New: next}, review.Pair{Environment: "prod", Old: old, New: next}),
		"```mermaid\n", `n0 ==>|"opened in dev, prod"| n1`, `n0 -.->|"closed in dev, prod"| n2`, `n1["payments/ledger#58;80"]`)
	if text, _ := compare(t, review.Pair{Old: old, New: old}).Markdown(0); strings.Contains(text, "mermaid") {
		t.Errorf("a diagram without changes:\n%s", text)
	}
}

func TestDrawingIsBounded(t *testing.T) {
	var docs []string
	for i := range 100 {
		docs = append(docs, strings.ReplaceAll(dependency, "ledger", fmt.Sprint("s", i)))
	}
	r := compare(t, review.Pair{New: bundle(t, docs...)})
	requireMarkdown(t, r, "shows 40 of 100 changed")
	if text, _ := r.Markdown(9000); utf8.RuneCountInString(text) > 9000 || !strings.Contains(text, "of 100 changed") {
		t.Errorf("want a smaller diagram within the limit:\n%s", text)
	}
}

func TestClosures(t *testing.T) {
	const (
		head      = `{"apiVersion":"writ.dev/v1alpha1",`
		class     = head + `"kind":"ServiceClass","metadata":{"name":"db"},"spec":{"blueprint":"db"}}`
		blueprint = head + `"kind":"Blueprint","metadata":{"name":"db"},"spec":{"objects":[
			{"apiVersion":"v1","kind":"Service","metadata":{"name":{"$name":""}}},` + head + `"kind":"Offer","metadata":{"name":{"$name":""}}},
			{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":{"$name":"data"}}}]}}`
		retains = head + `"kind":"Dependency","metadata":{"name":"d","namespace":"shop"},"spec":{"deletionPolicy":"retain","consumer":{"kind":"Pod","name":"a"},"target":{"class":"db"}}}`
	)
	with, without := bundle(t, class, blueprint, retains), bundle(t, class, blueprint)
	deletes := bundle(t, class, blueprint, strings.ReplaceAll(retains, "retain", "delete"))
	requireMarkdown(t, compare(t, review.Pair{Old: without, New: with}), "+ shop/d provisions Service d")
	requireMarkdown(t, compare(t, review.Pair{Old: with, New: without}), "d-data, which is retained")
	requireMarkdown(t, compare(t, review.Pair{Old: deletes, New: without}), "d-data, with its data")
	requireMarkdown(t, compare(t, review.Pair{New: bundle(t, retains)}), "shop/d cannot be expanded")
	if r := compare(t, review.Pair{Old: with, New: with}); len(r.Closures) > 0 {
		t.Errorf("unchanged closures are listed: %v", r.Closures)
	}
}
