// Package check tells what is wrong with a bundle, without a cluster.
//
// Bundle is the gate before a plan: whether Writ's own cluster would accept
// the documents. It calls the same pure functions as the server's admission,
// so what it refuses the server refuses, with the source position added.
//
// Run is the whole check. A document is right when it is valid Kubernetes: its
// fields (render/internal/schema, or the CustomResourceDefinition of its kind), and the
// rules of its kind. With the target Writ, documents of kinds that Writ serves
// are also held to what Writ's cluster would refuse, and other built-in kinds are errors.
// Then come the declared dependencies, references between documents, and
// policies. Rules that need more than the bundle to be decided give warnings.
//
// Both count: a document that could not be checked is reported as such and
// never passes for a checked one.
package check

import (
	"context"
	"fmt"
	"slices"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/policy"
	"github.com/writ-dev/writ/render/internal/schema"
	"github.com/writ-dev/writ/render/internal/workload"
)

// Options adjust a check.
type Options struct {
	// Target is Writ when empty. For Kubernetes the gate is Run.
	Target Target
	// Anywhere accepts what some cluster of Kubernetes would, whatever Writ's own
	// says. Documents of kinds that nobody knows are counted in Verdict.Unchecked.
	Anywhere bool
	// Definitions are CustomResourceDefinitions that are not in the bundle.
	Definitions []render.Document
	// Fallback applies with Anywhere, and may be nil.
	Fallback Fallback
	// Known are judgements that were made before; other documents are judged
	// now. It may be nil.
	Known Judgements
	// Cache may be nil.
	Cache *Cache
	// Policies may be nil. Those whose violations are errors are as binding as
	// the cluster's own rules.
	Policies *policy.Set
}

// Verdict is the outcome of the gate.
type Verdict struct {
	// Checked counts the documents checked in full.
	Checked int
	// Unchecked names the documents of kinds that are not served, or not known.
	Unchecked []string
	// Warnings are accepted but probably not what was meant.
	Warnings diag.List
}

// Bundle checks every document of b as Writ's cluster would, and against the
// policies. A diag.List as error holds everything wrong; any other says that
// the policies could not be asked. The verdict is valid in any case.
func Bundle(ctx context.Context, b *render.Bundle, o Options) (*Verdict, error) {
	if o.Target == Kubernetes {
		return run(ctx, b, o)
	}
	c := &gate{verdict: &Verdict{Warnings: slices.Clone(b.Warnings)}}
	judged := judgeAll(b.Documents, o.Known)
	if o.Anywhere {
		if err := judgeCustom(ctx, b.Documents, judged, o); err != nil {
			return c.verdict, err
		}
	}
	for i, j := range judged {
		if o.Anywhere {
			c.anywhere(b.Documents[i], j)
		} else {
			c.document(b.Documents[i], j)
		}
	}
	c.findings(listBytes(b.Documents, o))
	if !o.Anywhere {
		c.findings(unconnected(b.Documents))
	}
	ofPods := needsPods(b.Documents, o.Policies)
	if ofPods || slices.ContainsFunc(b.Documents, func(d render.Document) bool {
		return d.Object.Group() == api.Group && slices.Contains(referringKinds, d.Object.Kind())
	}) {
		all := servedOf(b.Documents, judged)
		var pods pods
		if ofPods {
			pods = podsOf(b.Documents)
		}
		c.findings(dependencies(all))
		c.findings(checkMonitors(all, o.Anywhere))
		c.findings(checkWorkflows(all))
		if !o.Anywhere {
			c.findings(atOdds(all))
		}
		c.findings(room(all, pods))
		result, err := obey(ctx, o.Policies, b.Documents, all, pods)
		if err != nil {
			return c.verdict, err
		}
		c.errs = append(c.errs, result.broken...)
		c.findings(result.found)
		c.findings(findUnknownNames(o.Policies, b.Documents, o.Definitions, false))
	}
	return c.verdict, c.errs.Err()
}

// referringKinds have rules that see other documents.
var referringKinds = []string{api.DependencyKind.Kind, api.ServiceInstanceKind.Kind, api.OfferKind.Kind, api.MonitorKind.Kind, api.WorkflowKind.Kind}

// gate collects what is found.
type gate struct {
	verdict *Verdict
	errs    diag.List
}

// checked is a document of a kind that Writ serves, with its defaults.
// Good says that it is right by itself; one that is not is there all the same for
// others to refer to.
type checked struct {
	object object.Object
	origin render.Origin
	good   bool
}

// document takes what Writ's cluster says.
func (c *gate) document(d render.Document, j Judgement) {
	switch {
	case j.Served:
	case definable(d.Object):
		return // the cluster knows what is defined, and judges by that
	default:
		c.verdict.Unchecked = append(c.verdict.Unchecked, d.Object.Key().String())
		c.errs = append(c.errs, unknownKind(d))
		return
	}
	c.say(d, j, j.Problems, j.Warnings)
}

// anywhere takes what a cluster of Kubernetes says.
func (c *gate) anywhere(d render.Document, j Judgement) {
	switch {
	case j.Served && len(j.Problems) == 0:
		c.verdict.Checked++
	case j.Elsewhere == nil:
		c.verdict.Unchecked = append(c.verdict.Unchecked, d.Object.Key().String())
	default:
		c.say(d, j, j.Elsewhere.Problems, j.Elsewhere.Warnings)
	}
}

func (c *gate) say(d render.Document, j Judgement, problems, warnings []api.Problem) {
	c.verdict.Checked++
	for _, p := range problems {
		c.errs = append(c.errs, explainAddedItem(diagnosticAt(d.Object.Key(), j.Places[p.Path], p), d.Origin))
	}
	for _, p := range warnings {
		c.verdict.Warnings = append(c.verdict.Warnings, diagnosticAt(d.Object.Key(), j.Places[p.Path], p))
	}
}

// servedOf are the documents of kinds that Writ serves.
func servedOf(documents []render.Document, judged []Judgement) []checked {
	all := make([]checked, len(documents))
	each(len(documents), func(i int) {
		if d, j := documents[i], judged[i]; j.Served {
			all[i] = checked{object: j.object(d.Object), origin: d.Origin, good: len(j.Problems) == 0}
		}
	})
	return slices.DeleteFunc(all, func(c checked) bool { return c.object.IsZero() })
}

func (c *gate) findings(list []Finding) {
	for _, f := range list {
		if f.Severity == Error {
			c.errs = append(c.errs, f.Diagnostic)
		} else {
			c.verdict.Warnings = append(c.verdict.Warnings, f.Diagnostic)
		}
	}
}

// served finds the kind of a document among those that Writ serves.
func served(o object.Object) (api.Kind, bool) {
	if c, ok := admission.FindConversion(o); ok {
		return c.Served, true
	}
	k, ok := api.Lookup(o.Group(), o.Kind())
	return k, ok && k.APIVersion() == o.APIVersion()
}

// definable reports whether a document is a definition, or of a kind that one may
// make.
func definable(o object.Object) bool {
	return o.APIVersion() == api.Definition.APIVersion() && o.Kind() == api.Definition.Kind || o.Group() != api.Group && !schema.Builtin(o.Group())
}

// run is the gate for clusters of Kubernetes. What it does not know, they do.
func run(ctx context.Context, b *render.Bundle, o Options) (*Verdict, error) {
	report, err := Run(ctx, b, Subject{Target: o.Target, Policies: o.Policies, Cache: o.Cache})
	if err != nil {
		return &Verdict{}, err
	}
	v := &Verdict{Checked: report.Checked()}
	var errs diag.List
	for _, f := range report.Findings {
		if f.Severity == Error {
			errs = append(errs, f.Diagnostic)
		} else {
			v.Warnings = append(v.Warnings, f.Diagnostic)
		}
	}
	return v, errs.Err()
}

// dependencies applies the dependency rules that see other objects.
func dependencies(documents []checked) []Finding {
	var found []Finding
	state := stateOf(documents)
	definesClasses := slices.ContainsFunc(documents, func(g checked) bool { return api.ServiceClassKind.Is(g.object) })
	problems := make([][]api.Problem, len(documents))
	each(len(documents), func(i int) {
		if g := documents[i]; g.good && api.DependencyKind.Is(g.object) {
			problems[i] = access.Check(state, g.object)
		} else if g.good && api.ServiceInstanceKind.Is(g.object) {
			_, problems[i] = access.ExpandDeclaration(state, access.ReadDeclaration(g.object), nil)
		}
	})
	for i, g := range documents {
		if !g.good {
			continue
		}
		for _, p := range access.CheckOffer(state, g.object) {
			p.Message += " in these documents"
			found = append(found, finding(Warning, g.object.Key(), g.origin, p))
		}
		found = append(found, checkBinding(state, g)...)
		found = append(found, checkInstanceUse(state, g)...)
		for _, p := range problems[i] {
			if p.Code == api.CodeNotFound && !definesClasses {
				continue // classes usually belong to another project
			}
			f := finding(Error, g.object.Key(), g.origin, p)
			if p.Code == api.CodeConsumer || p.Code == api.CodeNotFound {
				// The consumer or the class may be in the cluster already.
				f.Message += " in these documents"
				f.Severity = Warning
			}
			found = append(found, f)
		}
	}
	return found
}

// isAllowingPolicy reports whether d is a NetworkPolicy with a rule. One that only denies
// agrees with having no Dependencies.
func isAllowingPolicy(d render.Document) bool {
	if !api.NetworkPolicy.Is(d.Object) {
		return false
	}
	p, err := api.Decode[networkingv1.NetworkPolicy](d.Object)
	return err == nil && len(p.Spec.Ingress)+len(p.Spec.Egress) > 0
}

// unconnected warns, once, of such policies among documents that declare nothing.
func unconnected(documents []render.Document) []Finding {
	first := slices.IndexFunc(documents, isAllowingPolicy)
	if first < 0 || slices.ContainsFunc(documents, func(d render.Document) bool { return api.DependencyKind.Is(d.Object) }) {
		return nil
	}
	d := documents[first]
	return []Finding{finding(Warning, d.Object.Key(), d.Origin, api.Problem{
		Code:    api.CodePolicy,
		Message: "a NetworkPolicy only restricts what Dependencies allow, and none are declared: these workloads cannot connect to anything",
		Hint:    "add a Dependency for each Service that a workload uses",
	})}
}

// atOdds warns of Dependencies that NetworkPolicies close, and once of policies
// that allow what is not declared.
func atOdds(documents []checked) []Finding {
	var found []Finding
	if !slices.ContainsFunc(documents, func(g checked) bool { return api.NetworkPolicy.Is(g.object) }) || !slices.ContainsFunc(documents, func(g checked) bool { return api.DependencyKind.Is(g.object) }) {
		return nil
	}
	undeclared, more := -1, 0
	outlook := access.NewOutlook(stateOf(documents))
	for _, g := range documents {
		if !g.good || !api.DependencyKind.Is(g.object) && !api.NetworkPolicy.Is(g.object) {
			continue
		}
		for _, p := range outlook.Warnings(g.object) {
			if api.NetworkPolicy.Is(g.object) {
				if undeclared >= 0 {
					more++
					continue
				}
				undeclared = len(found)
			}
			found = append(found, finding(Warning, g.object.Key(), g.origin, p))
		}
	}
	if more > 0 {
		found[undeclared].Message += fmt.Sprintf("; %d more like it", more)
	}
	return found
}

func stateOf(documents []checked) access.State {
	objects := make([]object.Object, len(documents))
	for i, d := range documents {
		objects[i] = d.object
	}
	return access.NewObjects(objects)
}

func diagnostic(k object.Key, origin render.Origin, p api.Problem) diag.Diagnostic {
	return diagnosticAt(k, locateProblem(origin, p), p)
}

func locateProblem(origin render.Origin, p api.Problem) diag.Position {
	if p.Code == api.CodeUnknownField {
		return origin.FieldName(p.Path)
	}
	return origin.Field(p.Path)
}

func diagnosticAt(k object.Key, pos diag.Position, p api.Problem) diag.Diagnostic {
	d := diag.Diagnostic{Code: p.Code, Pos: pos, Object: k.String(), Path: p.Path, Message: p.Message, Hint: p.Hint}
	if p.Code == workload.CodeObjectAsText {
		d.Cause = diag.NoEffect
	}
	return d
}

func finding(s Severity, k object.Key, origin render.Origin, p api.Problem) Finding {
	d := diagnostic(k, origin, p)
	if s == Error {
		d = explainAddedItem(d, origin)
	}
	return Finding{Diagnostic: d, Severity: s, Fix: fixOf(p)}
}

// unknownKind says which kind may have been meant.
func unknownKind(d render.Document) diag.Diagnostic {
	out := diag.Diagnostic{
		Code: "UnknownKind", Pos: d.Origin.Field(".kind"), Object: d.Object.Key().String(), Path: ".kind",
		Message: fmt.Sprintf("kind %s of %s is not served by Writ", d.Object.Kind(), d.Object.APIVersion()),
	}
	var kinds []string
	for _, k := range api.Kinds {
		if k.Kind == d.Object.Kind() {
			out.Path, out.Pos = ".apiVersion", d.Origin.Field(".apiVersion")
			out.Hint = api.UseVersion(k.APIVersion())
			return out
		}
		kinds = append(kinds, k.Kind)
	}
	if _, ok := schema.Lookup(d.Object.APIVersion(), d.Object.Kind()); ok {
		out.Hint = admission.HintTargetKube
	} else if near := api.Nearest(d.Object.Kind(), kinds); near != "" {
		out.Hint = api.DidYouMean(near)
	}
	return out
}
