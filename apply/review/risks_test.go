package review_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/writ-dev/writ/apply/review"
)

func formatAll(t *testing.T, r *review.Review) map[string]string {
	t.Helper()
	var text, page strings.Builder
	if err := errors.Join(r.Text(&text, false), r.HTML(&page)); err != nil {
		t.Fatal(err)
	}
	comment, _ := r.Markdown(review.MaxComment)
	return map[string]string{"text": text.String(), "html": page.String(), "markdown": comment}
}

func claim(name, class, annotations string) string {
	return fmt.Sprintf(`{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":%q,"annotations":{%s}},"spec":{"storageClassName":%q}}`, name, annotations, class)
}

const adminBinding = `{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"ClusterRoleBinding","metadata":{"name":"b"},
	"roleRef":{"kind":"ClusterRole","name":"cluster-admin"},"subjects":[{"kind":"User","name":"<i>ann"}]}`

func TestRisksComeFirstAndUnfolded(t *testing.T) {
	r := compare(t, review.Pair{
		Old: bundle(t, append(many(2), claim("data", "slow", ""), claim("scratch", "slow", ""), claim("gone", "slow", ""), claim("safe", "slow", `"helm.sh/resource-policy":"keep"`))...),
		New: bundle(t, append(many(3), claim("data", "fast", ""), claim("scratch", "fast", `"writ.dev/replace":"allow"`), adminBinding)...),
	})
	for format, out := range formatAll(t, r) {
		top, _, _ := strings.Cut(out, "<details")
		top, _, _ = strings.Cut(top, "web-000")
		for _, want := range []string{
			"gone is deleted", "the data on its volume is lost", "safe leaves the release but is kept", "scratch is replaced",
			"grants ClusterRole cluster-admin to User", ".spec.storageClassName: fast",
		} {
			if !strings.Contains(top, want) {
				t.Errorf("%s lacks %q at the top:\n%s", format, want, top)
			}
		}
		if format == "html" && strings.Contains(out, "<i>") {
			t.Errorf("%s:\n%s", format, top)
		}
	}
	r.MarkObserved()
	if out := formatAll(t, r)["text"]; !strings.Contains(out, "safe is deleted") {
		t.Errorf("observed changes:\n%s", out)
	}
}

func TestReviewOfAReleaseNamesItsConsent(t *testing.T) {
	r := compare(t, review.Pair{
		Environment: "prod", IsRelease: true, Namespace: "default", PredictInterruptions: true,
		Old: bundle(t, claim("data", "slow", ""), claim("scratch", "slow", ""), claim("unused", "slow", "")),
		New: bundle(t, claim("data", "fast", ""), claim("scratch", "fast", `"writ.dev/replace":"allow"`)),
	})

	for format, out := range formatAll(t, r) {
		for _, want := range []string{"prod: --accept delete:pvc/data, or an approval in sync", "unused is no longer in the documents, and is kept"} {
			if !strings.Contains(out, want) {
				t.Errorf("%s lacks %q:\n%s", format, want, out)
			}
		}
	}
}

func TestLimitDropsRisksLast(t *testing.T) {
	r := compare(t, review.Pair{Old: bundle(t, append(many(2), claim("data", "slow", ""))...), New: bundle(t, adminBinding, deployment("harmless", 1))})
	for _, limit := range []int{1000, 5000} {
		text, whole := r.Markdown(limit)
		for _, want := range []string{"cluster-admin", "data is deleted", "are incomplete"} {
			if whole || utf8.RuneCountInString(text) > limit || !strings.Contains(text, want) || strings.Contains(text, "harmless") {
				t.Errorf("limit %d, want %q:\n%s", limit, want, text)
			}
		}
	}
}

func TestLongValues(t *testing.T) {
	config := func(v string) string {
		return fmt.Sprintf(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"c"},"data":{"a":%q,"b":%q}}`,
			strings.Repeat("filler\n", 500)+"line "+v, strings.Repeat("filler,", 500)+"word "+v)
	}
	for format, out := range formatAll(t, compare(t, review.Pair{Old: bundle(t, config("on")), New: bundle(t, config("off"))})) {
		for _, want := range []string{"line on", "line off", "word on", "word off"} {
			if !strings.Contains(out, want) || strings.Count(out, "filler") > 30 {
				t.Errorf("%s, want %q:\n%s", format, want, out)
			}
		}
	}
}

func TestBrokenBaseHidesSecrets(t *testing.T) {
	r := compare(t, review.Pair{
		Old:       bundle(t, `{"apiVersion":"v1","kind":"Secret","metadata":{"name":"s"},"stringdata":{"a":"taint"}}`),
		BaseError: errors.New("invalid value taint"),
	})
	for format, out := range formatAll(t, r) {
		if r.Empty() || !strings.Contains(out, "base does not render") || strings.Contains(out, "taint") {
			t.Errorf("%s:\n%s", format, out)
		}
	}
}

func TestHookStages(t *testing.T) {
	const job = `{"apiVersion":"batch/v1","kind":"Job","metadata":{"name":"migrate","annotations":{"helm.sh/hook":"pre-upgrade","helm.sh/hook-weight":"3"}},
		"spec":{"template":{"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"m:1"}]}}}}`
	for format, out := range formatAll(t, compare(t, review.Pair{Old: bundle(t, job), New: bundle(t, strings.Replace(job, "m:1", "m:2", 1))})) {
		if !strings.Contains(out, "migrate runs pre-apply, weight 3") || strings.Contains(out, "is replaced") {
			t.Errorf("%s:\n%s", format, out)
		}
	}
	if r := compare(t, review.Pair{Old: bundle(t, job), New: bundle(t, job)}); len(r.Hooks) > 0 {
		t.Errorf("hooks without a change: %v", r.Hooks)
	}
}

func TestRenamedInstanceIsRisk(t *testing.T) {
	format := func(name string) string {
		return `{"apiVersion":"writ.dev/v1alpha1","kind":"Dependency","metadata":{"name":"` + name + `"},
			"spec":{"consumer":{"kind":"Deployment","name":"web"},"target":{"class":"store"}}}`
	}

	r := compare(t, review.Pair{Old: bundle(t, format("a"), format("b")), New: bundle(t, format("c"), format("d"))})
	if out := formatAll(t, r)["text"]; strings.Count(out, "leaves the data of") != 2 {
		t.Errorf("want one risk for each old instance:\n%s", out)
	}
}
