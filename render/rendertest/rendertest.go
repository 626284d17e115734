// Package rendertest tests Writ projects from Go tests. It renders a directory and
// makes assertions about the resulting documents.
//
// Start with [Render], select a document with [Bundle.Get], and check it with
// [Document.Field] or [Document.Match]. [Fails] and [Rejects] test configurations that
// should be rejected.
//
//	func TestWeb(t *testing.T) {
//		b := rendertest.Render(t, "../../deploy", rendertest.Options{Env: "prod"})
//		web := b.Get("Deployment", "web")
//		web.Field(".spec.replicas", 3)
//		web.Match(map[string]any{"metadata": map[string]any{"labels": map[string]any{"app": "web"}}})
//		var d appsv1.Deployment
//		web.Decode(&d)
//		b.Count("Service", 2)
//		b.Golden("testdata/prod.yaml")
//		rendertest.Fails(t, "../../deploy", rendertest.Options{Env: "prod", Inputs: map[string]string{"size": "huge"}}, "size")
//	}
//
// A failure names the document, the field and its source position. A failed assertion
// lets the test continue, like [testing.T.Errorf]; where a function is said to stop the
// test, it calls [testing.T.Fatalf].
//
// Programs are evaluated in the test process without resource limits, so only the
// timeout of go test stops one that does not terminate. Set WRIT_UPDATE=1 to write
// golden files.
package rendertest

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/internal/catalog"
	"github.com/writ-dev/writ/render/project"
	"github.com/writ-dev/writ/render/test"
)

// updateVariable is the environment variable that makes Golden write.
const updateVariable = "WRIT_UPDATE"

// Options select what to render.
type Options struct {
	// Env is the environment to render, or "all". It is required if the project defines
	// environments.
	Env string
	// Units lists the names or name patterns of the units to render. Empty means all.
	Units []string
	// Entry, if set, is a file or directory to render in place of the entry in
	// writ.yaml. It is relative to the project directory.
	Entry string
	// Inputs are passed to the program. Images that writ.yaml builds get the
	// placeholder reference PROJECT/IMAGE:test, unless an input overrides it.
	Inputs map[string]string
	// Values override the Helm values of the unit and environment. Exactly one chart
	// must be selected, and the values must marshal to JSON. A value that the chart
	// never reads fails the test.
	Values map[string]any
	// Unchecked skips validation and the project's policies.
	Unchecked bool
}

// Bundle holds the documents that [Render] produced, with assertions that report to its
// test.
type Bundle struct {
	// Bundle gives direct access to the rendered documents.
	*render.Bundle
	t       testing.TB
	root    string
	project *project.Project
}

// Render renders and checks the directory dir, which is relative to the test's working
// directory. Any error, including a policy violation, stops the test.
func Render(t testing.TB, dir string, o Options) *Bundle {
	t.Helper()
	p, _ := openProject(t, dir, o)
	b, err := loadBundle(t.Context(), p)
	if err != nil {
		t.Fatalf("render %s:\n%s", dir, formatError(err, p.Root))
	}
	return newBundle(t, p, b, o)
}

// newBundle fails the test if the chart never reads one of the options' values.
func newBundle(t testing.TB, p *project.Project, b *render.Bundle, o Options) *Bundle {
	t.Helper()
	values, _ := parseValues(o.Values) // openProject has reported the error
	for _, d := range test.FindUnreadValues(b, values) {
		t.Errorf("Options.Values%s: %s; %s", d.Path, d.Message, d.Hint)
	}
	return &Bundle{Bundle: b, t: t, root: p.Root, project: p}
}

// Fails checks that rendering or checking the directory dir fails with a diagnostic
// that matches the regular expression message, and returns all diagnostics. A
// nonexistent directory, entry, environment, unit or input is a mistake in the test,
// and stops it.
func Fails(t testing.TB, dir string, o Options, message string) diag.List {
	t.Helper()
	re, err := regexp.Compile(message)
	if err != nil {
		t.Fatalf("rendertest.Fails: %s", err)
	}
	root, err := findFailure(t, dir, o)
	if err == nil {
		t.Errorf("%s rendered successfully, want an error matching %q", dir, message)
		return nil
	}
	problems := diag.From(err)
	for _, d := range problems {
		if re.MatchString(d.Message) || re.MatchString(d.Error()) {
			return problems
		}
	}
	t.Errorf("%s fails, but no message matches %q:\n%s", dir, message, formatError(err, root))
	return problems
}

// findFailure returns the error that a test can expect of a directory, or nil.
func findFailure(t testing.TB, dir string, o Options) (root string, err error) {
	t.Helper()
	if _, err := project.Open(newConfig(dir, o)); slices.ContainsFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Code == "PROJECT" }) {
		root, _ = filepath.Abs(dir)
		return root, err
	}
	p, targets := openProject(t, dir, o)
	if _, err = loadBundle(t.Context(), p); err != nil {
		below, _ := filepath.Rel(p.Root, p.Dir) // both are absolute
		if setup := test.FindSetupErrors(err, os.DirFS(p.Root), filepath.ToSlash(below), targets, o.Inputs); len(setup) > 0 {
			t.Fatalf("render %s:\n%s", dir, formatError(setup, p.Root))
		}
	}
	return p.Root, err
}

func newConfig(dir string, o Options) project.Config {
	c := project.Config{Path: dir, Check: check.Options{Anywhere: true}, RawErrors: true}
	c.Entry, c.Select = o.Entry, render.Select{Environments: strings.Fields(o.Env), Units: o.Units, Inputs: o.Inputs}
	c.IgnorePins = true // a new pin must not fail a test
	if o.Unchecked {
		c.Mode = project.SkipChecks
	}
	return c
}

// openProject ends the test if the options select something that does not exist.
func openProject(t testing.TB, dir string, o Options) (p *project.Project, targets []render.Target) {
	t.Helper()
	p, err := project.Open(newConfig(dir, o))
	if err == nil {
		err = p.DiscoverEnvironments(t.Context())
	}
	if err == nil {
		targets, err = p.ListTargets()
	}
	if err == nil && o.Values != nil {
		err = addValues(p, targets, o.Values)
	}
	if err != nil {
		root, _ := filepath.Abs(dir)
		t.Fatalf("render %s:\n%s", dir, formatError(err, root))
	}
	return p, targets
}

func parseValues(values map[string]any) (lang.Value, error) {
	text, err := json.Marshal(values)
	if err != nil {
		return lang.Value{}, fmt.Errorf("encode Options.Values: %w", err)
	}
	return lang.ParseJSON("Options.Values", text)
}

func addValues(p *project.Project, targets []render.Target, values map[string]any) error {
	v, err := parseValues(values)
	if err != nil {
		return err
	}
	below, _ := filepath.Rel(p.Root, p.Dir) // both are absolute
	p.Targets = targets
	return test.AddChartValues(os.DirFS(p.Root), filepath.ToSlash(below), targets, v)
}

func loadBundle(ctx context.Context, p *project.Project) (b *render.Bundle, err error) {
	r, err := p.Load(ctx)
	if err != nil {
		return nil, err
	}
	b = r.Environments[0].Bundle
	if len(r.Environments) > 1 { // Env is "all"
		var targets []render.Target
		var bundles []*render.Bundle
		for _, p := range r.Programs {
			targets, bundles = append(targets, p.Target), append(bundles, p.Bundle)
		}
		b, err = render.Merge(targets, bundles)
		if err == nil {
			b, err = b.WithDefaults()
		}
	}
	return b, err
}

func formatError(err error, root string) string {
	var b strings.Builder
	diag.Print(&b, locate.Error(err, root))
	return strings.TrimSuffix(b.String(), "\n")
}

// Get returns the document with the given kind and name. It stops the test if there is
// none, or if there are several in different namespaces or API groups; see
// [Bundle.GetIn].
func (b *Bundle) Get(kind, name string) *Document {
	b.t.Helper()
	return b.one(fmt.Sprintf("%s %s", kind, name), func(d render.Document) bool {
		return d.Object.Kind() == kind && d.Object.Name() == name
	})
}

// GetIn is like [Bundle.Get], but considers only the documents in namespace.
func (b *Bundle) GetIn(namespace, kind, name string) *Document {
	b.t.Helper()
	return b.one(fmt.Sprintf("%s %s in namespace %s", kind, name, namespace), func(d render.Document) bool {
		return d.Object.Kind() == kind && d.Object.Name() == name && d.Object.Namespace() == namespace
	})
}

func (b *Bundle) one(what string, is func(render.Document) bool) *Document {
	b.t.Helper()
	found := b.all(is)
	switch len(found) {
	case 1:
		return found[0]
	case 0:
		b.t.Fatalf("%s not found; rendered documents:\n%s", what, b.list(b.all(func(render.Document) bool { return true })))
	}
	b.t.Fatalf("found %d documents matching %s:\n%s", len(found), what, b.list(found))
	return nil
}

// Kind returns all documents of the given kind. An unknown kind fails the test.
func (b *Bundle) Kind(kind string) []*Document {
	b.t.Helper()
	found := b.all(func(d render.Document) bool { return d.Object.Kind() == kind })
	if len(found) == 0 {
		b.checkSelector(catalog.Selector{Kind: kind})
	}
	return found
}

// checkSelector fails the test if a selector that matches nothing never could.
func (b *Bundle) checkSelector(s catalog.Selector) {
	b.t.Helper()
	if s.Kind == "" {
		b.t.Errorf("the kind is empty")
	} else if p := b.loadAbsence().CheckSelector(s); p != nil {
		b.t.Errorf("%s; %s", p.Message, p.Hint)
	}
}

func (b *Bundle) loadAbsence() catalog.Absence {
	b.t.Helper()
	opened := *b.project // parallel subtests may share the bundle
	crds, err := opened.LoadCRDs(b.t.Context())
	if err != nil {
		b.t.Fatalf("load CRDs:\n%s", formatError(err, b.root))
	}
	return catalog.Absence{Catalog: catalog.New(b.Documents, crds), Bundle: b.Bundle, FS: os.DirFS(b.root)}
}

func (b *Bundle) all(is func(render.Document) bool) []*Document {
	var found []*Document
	for _, d := range b.Documents {
		if is(d) {
			found = append(found, &Document{Document: d, t: b.t, bundle: b})
		}
	}
	return found
}

// list names documents and where they are written, one a line.
func (b *Bundle) list(documents []*Document) string {
	const most = 30
	var lines []string
	for i, d := range documents {
		if i == most {
			lines = append(lines, fmt.Sprintf("\tand %d more", len(documents)-i))
			break
		}
		lines = append(lines, fmt.Sprintf("\t%s: %s", locate.From(b.root)(d.Origin.Pos), d.Object.Key()))
	}
	return strings.Join(lines, "\n")
}

// Count checks that there are exactly want documents of the given kind.
func (b *Bundle) Count(kind string, want int) {
	b.t.Helper()
	if found := b.Kind(kind); len(found) != want {
		b.t.Errorf("found %d documents of kind %s, want %d:\n%s", len(found), kind, want, b.list(found))
	}
}

// Absent checks that no document has the given kind and name. An unknown kind, or a
// name that looks like a typo of a rendered one, fails the test.
func (b *Bundle) Absent(kind, name string) {
	b.t.Helper()
	found := b.all(func(d render.Document) bool { return d.Object.Kind() == kind && d.Object.Name() == name })
	if len(found) > 0 {
		b.t.Errorf("found unexpected %s %s:\n%s", kind, name, b.list(found))
		return
	}
	b.checkSelector(catalog.Selector{Kind: kind, Name: name})
}
