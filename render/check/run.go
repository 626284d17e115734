package check

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/annotation"
	"github.com/writ-dev/writ/render/internal/content"
	"github.com/writ-dev/writ/render/internal/lifecycle"
	"github.com/writ-dev/writ/render/internal/policy"
	"github.com/writ-dev/writ/render/internal/resolve"
	"github.com/writ-dev/writ/render/internal/schema"
)

// Target is where documents are to be applied.
type Target string

// The targets.
const (
	Writ       Target = "writ"
	Kubernetes Target = "kube"
)

// Subject says what to check a bundle against.
type Subject struct {
	// Target is Writ when empty.
	Target Target
	// Definitions are CustomResourceDefinitions that are not in the bundle;
	// other documents among them are ignored.
	Definitions []render.Document
	// Fallback may be nil.
	Fallback Fallback
	// Policies may be nil.
	Policies *policy.Set
	// Environment is the bundle's, for the report.
	Environment string
	// KubeVersion, such as "1.34", is the Kubernetes release that must serve the
	// documents' APIs. Empty means the release of the built-in schemas.
	KubeVersion string
	// Cache may be nil.
	Cache *Cache
}

// Run checks every document of a bundle. The error says that the check could
// not be done; what the check finds is in the report.
func Run(ctx context.Context, b *render.Bundle, s Subject) (*Report, error) {
	release, err := parseKubeVersion(s.KubeVersion)
	if err != nil {
		return nil, err
	}
	c := &checker{ctx: ctx, subject: s, release: release, report: &Report{}, unserved: map[string][]render.Document{}, reportedBytes: map[diag.Position]bool{}}
	seen := make([]*looked, len(b.Documents))
	each(len(seen), func(i int) { seen[i] = s.Cache.look(s, b.Documents[i].Object) })

	var index *resolve.Index
	var indexing sync.WaitGroup
	defer indexing.Wait()
	facts := listFacts(seen)
	indexing.Go(func() { index = resolve.NewIndex(b.Documents, facts) })

	if needsPods(b.Documents, s.Policies) {
		c.pods = podsOf(b.Documents)
	}
	c.custom = definitions(b.Documents, s.Definitions, s.Cache, func(i int) bool { return len(seen[i].Schema.Problems)+len(seen[i].Admitted.Problems) == 0 })

	for i, d := range b.Documents {
		if err := c.document(d, seen[i]); err != nil {
			return nil, err
		}
	}
	c.notServed()
	for _, f := range slices.Concat(dependencies(c.served), checkMonitors(c.served, c.subject.Target == Kubernetes), checkWorkflows(c.served), room(c.served, c.pods), admissionPolicies(ctx, c.served)) {
		c.add(f)
	}
	if c.subject.Target != Kubernetes {
		for _, f := range append(unconnected(b.Documents), atOdds(c.served)...) {
			c.add(f)
		}
	}

	c.checkWorkloads(b.Documents)

	indexing.Wait()
	c.references(b.Documents, index)

	result, err := obey(ctx, s.Policies, b.Documents, c.served, c.pods)
	if err != nil {
		return nil, err
	}
	c.report.Fail(result.broken)
	c.report.MatchedPolicies = result.matched
	for _, f := range append(result.found, findUnknownNames(s.Policies, b.Documents, s.Definitions, false)...) {
		c.add(f)
	}
	c.protectInputs(b)
	c.report.tidy()
	return c.report, nil
}

// protectInputs redacts the inputs that may reach a Secret, and reports those
// that other fields expose.
func (c *checker) protectInputs(b *render.Bundle) {
	var r render.Redactor
	r.Add(b)
	for f := range c.report.all() {
		before := f.Message + f.Hint
		if r.Redact(&f.Diagnostic); f.Message+f.Hint != before {
			f.Fix = nil // it would repeat the value
		}
	}
	for _, w := range b.Warnings {
		c.add(Finding{Diagnostic: w, Severity: Warning})
	}
}

// checker collects what is found in one bundle.
type checker struct {
	ctx     context.Context
	subject Subject
	release *lifecycle.Release // nil without Subject.KubeVersion
	report  *Report
	custom  *customs
	pods    pods
	// served are the documents of kinds that Writ serves; unserved those of known
	// kinds that it does not, by apiVersion and kind.
	served   []checked
	unserved map[string][]render.Document
	// reportedBytes has the positions that reportBytes has covered.
	reportedBytes map[diag.Position]bool
}

func (c *checker) add(f Finding) {
	if c.subject.Environment != "" {
		f.Environments = []string{c.subject.Environment}
	}

	if f.Severity == Note {
		c.report.Unresolved = append(c.report.Unresolved, f)
	} else {
		c.report.Findings = append(c.report.Findings, f)
	}
}

func (c *checker) problems(d render.Document, s Severity, list []api.Problem) {
	for _, p := range list {
		c.add(finding(s, d.Object.Key(), d.Origin, p))
	}
}

// looked is what depends on nothing but the document: what the schema of its kind says,
// and Writ's cluster.
type looked struct {
	validation
	facts *resolve.Facts
	// content has the warnings about its texts.
	content []api.Problem
}

// validation is the part of looked that is kept between runs.
type validation struct {
	Builtin  bool
	IsPlain  bool          // see inspectTexts
	Schema   schema.Result `json:",omitzero"`
	Admitted Judgement     `json:",omitzero"`
	// Annotations has the problems of Writ's annotations.
	Annotations schema.Result `json:",omitzero"`
}

func inspect(o object.Object, v validation) *looked {
	l := &looked{validation: v}
	l.facts, l.content, l.IsPlain = inspectTexts(o, v.IsPlain)
	return l
}

func (s Subject) validate(o object.Object) (l validation) {
	l.Annotations.Problems, l.Annotations.Warnings = annotation.Validate(o)
	if k, ok := served(o); ok && !s.elsewhere(k) {
		l.Admitted = admit(k, o)
	} else if ok {
		// The dependency rules see the document as Writ would store it.
		l.Admitted.full = o
		if full, err := admission.Default(k, o); err == nil {
			l.Admitted.full = full
		}
		l.Admitted.Problems, l.Admitted.Warnings = admission.ValidateTier(o)
	}
	k, ok := schema.Lookup(o.APIVersion(), o.Kind())
	// Admission decides for served kinds. It stops at unknown fields, so the report
	// of a rejected document is completed here.
	if l.Builtin = ok; ok && (!l.Admitted.Served || len(l.Admitted.Problems) > 0) {
		l.Schema = schema.Check(k, o)
	}
	return l
}

// elsewhere reports whether a kind is for a cluster of Kubernetes.
func (s Subject) elsewhere(k api.Kind) bool { return s.Target == Kubernetes && k.Group != api.Group }

// document checks one document by itself.
func (c *checker) document(d render.Document, l *looked) error {
	o := d.Object
	known := true
	found := l.Schema
	found.Problems, found.Warnings = slices.Clone(found.Problems), slices.Clone(found.Warnings) // l may be cached
	var err error
	switch k, custom := c.custom.of(o); {
	case l.Builtin:
	case custom:
		found, err = c.custom.check(c.ctx, k, o)
	default:
		if _, ok := served(o); !ok {
			if found, known = unknown(d); !known {
				found, known, err = c.validateWithoutCRD(o)
			}
		}
	}
	if err != nil {
		return err
	}
	if l.Builtin && c.release != nil {
		known = c.applyKubeVersion(o, &found)
		found.Warnings = append(found.Warnings, findNewFields(o, *c.release)...)
	}
	c.report.Documents = append(c.report.Documents, Document{Object: o.Key().String(), Pos: d.Origin.Pos, Environment: c.subject.Environment, Checked: known})
	c.cluster(d, known, &found, l.Admitted)
	c.reportBytes(d, found.Problems)
	c.problems(d, Error, slices.Concat(found.Problems, l.Annotations.Problems))
	c.problems(d, Warning, slices.Concat(found.Warnings, l.Annotations.Warnings))
	for _, w := range l.content {
		if !slices.ContainsFunc(found.Problems, func(p api.Problem) bool { return p.Path == w.Path }) {
			c.add(finding(Warning, o.Key(), d.Origin, w))
		}
	}
	return nil
}

func (c *checker) validateWithoutCRD(o object.Object) (_ schema.Result, known bool, _ error) {
	found, err := c.subject.Fallback.validate(o)
	if found == nil {
		return schema.Result{Warnings: append(c.custom.near(o), content.CheckIdentity(o)...)}, false, err
	}
	return *found, true, err
}

// cluster adds what Writ's cluster says to a document.
func (c *checker) cluster(d render.Document, known bool, found *schema.Result, admitted Judgement) {
	k, ok := served(d.Object)
	switch {
	case ok && c.subject.elsewhere(k):
		found.Problems, found.Warnings = append(found.Problems, admitted.Problems...), append(found.Warnings, admitted.Warnings...)
		c.served = append(c.served, checked{object: admitted.full, origin: d.Origin, good: len(found.Problems) == 0})
	case c.subject.Target == Kubernetes && !ok:
	case ok:
		merge(found, admitted)
		c.served = append(c.served, checked{object: admitted.full, origin: d.Origin, good: len(admitted.Problems) == 0})
	case known && len(found.Problems) == 0 && !definable(d.Object):
		key := d.Object.APIVersion() + " " + d.Object.Kind()
		c.unserved[key] = append(c.unserved[key], d)
	}
}

// notServed rejects kinds that Writ does not serve, once each.
func (c *checker) notServed() {
	for _, key := range slices.Sorted(maps.Keys(c.unserved)) {
		list := c.unserved[key]
		apiVersion, kind, _ := strings.Cut(key, " ")
		others := ""
		if len(list) > 1 {
			others = fmt.Sprintf(", and %d others", len(list)-1)
		}
		c.problems(list[0], Error, []api.Problem{{
			Code: CodeNotServed, Path: ".kind", Message: fmt.Sprintf("Writ does not serve %s of %s: plan and apply reject it%s", kind, apiVersion, others),
			Hint: admission.HintTargetKube,
		}})
	}
}

// merge adds what admission found unless it is found already: the rules of
// Kubernetes are known to both.
func merge(found *schema.Result, a Judgement) {
	errs := map[string]bool{}
	for _, p := range found.Problems {
		errs[p.Path] = true
	}
	for _, p := range a.Problems {
		around := p.Path
		if p.Code == api.CodeDuplicate {
			around = p.Path[:max(strings.LastIndexAny(p.Path, ".["), 0)]
		}
		if !errs[p.Path] && !errs[around] {
			found.Problems = append(found.Problems, p)
		}
	}
	var warnings []api.Problem
	for _, w := range found.Warnings {
		refused := false
		for _, p := range a.Problems {
			refused = refused || w.Path != "" && strings.HasPrefix(p.Path, w.Path)
		}
		if !refused {
			warnings = append(warnings, w)
		}
	}
	found.Warnings = append(warnings, a.Warnings...)
}

// unknown says about a document of a kind that nobody knows whether that is a
// mistake, which it is in a group that is known.
func unknown(d render.Document) (found schema.Result, known bool) {
	o := d.Object
	if o.Group() == api.Group {
		u := unknownKind(d)
		return schema.Result{Problems: []api.Problem{{Code: u.Code, Path: u.Path, Message: u.Message, Hint: u.Hint}}}, true
	}
	if p, ok := schema.Unknown(o.APIVersion(), o.Kind()); ok {
		return schema.Result{Problems: []api.Problem{p}}, true
	}
	return schema.Result{}, false
}
