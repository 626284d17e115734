// Package lower compiles Writ's own kinds to Kubernetes objects: Dependencies and
// Offers to NetworkPolicies, Blueprints to their instances, bindings to Secrets,
// Workflows to ConfigMaps, and Monitors to the Prometheus Operator's kinds.
// The rules come from package access, as on Writ's cluster.
//
// Compile is deterministic and knows no secret. Its Secrets hold templates, which
// FillSecrets completes, so a release's history can restore them. What cannot be
// compiled is an error or stays closed with a warning.
package lower

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

const (
	// AnnotationConsumer is the "namespace/Kind/name" of the workload that needs a
	// generated object.
	AnnotationConsumer = "writ.dev/consumer"
	// annotationOffer on a Service is its Offer's spec, or noOffer, for other releases.
	annotationOffer = "writ.dev/offer"
	noOffer         = "null"
	// annotationApproved on an Offer lists the workloads with manual approval.
	annotationApproved = "writ.dev/approved"

	codeCompile = "DEP010"
)

// Options configure Compile.
type Options struct {
	Release  string
	Settings render.Kubernetes
	// Synced says that the sync controller applies the result, and so runs its schedules.
	Synced bool
	// Exported says that another tool applies the result, and orders it by its annotations.
	Exported bool
	// GetService reads a Service from the cluster, and returns the zero Object if it does not
	// exist. It is nil without a cluster.
	GetService func(object.Key) (object.Object, error)
	// GetLive is like GetService for the objects of instances, which the release may hold.
	GetLive func(object.Key) (object.Object, error)
	// GetPrevious is like GetLive for a workload, and falls back on its last document.
	GetPrevious func(object.Key) (object.Object, error)
	// OmitsHolds is for Jobs that retry their connections by themselves.
	OmitsHolds bool
	// IsCompiled says that the documents are a result of Compile, such as a revision.
	IsCompiled bool
	// Facts is nil without a cluster. The caller must check its Err.
	Facts *facts.Set
}

// IsDeclaration reports whether a document is of a kind that Kubernetes never has.
func IsDeclaration(o object.Object) bool {
	return o.Group() == api.Group && o.Kind() != api.SourceKind.Kind
}

// Compile replaces the declarations among documents. It does not sort the result.
// Errors are a diag.List.
func Compile(documents []render.Document, o Options) (_ []render.Document, warnings []string, _ error) {
	c := &compiler{Options: o}
	if documents, errs := c.run(documents); len(errs) == 0 {
		return documents, c.warnings, nil
	}
	return nil, nil, c.errs
}

// Predict compiles as much as it can without a cluster, for analysis. A Dependency on a
// Service that only a cluster knows gets a policy that records it and has no rule. The
// errors are those that Compile returns with any cluster.
func Predict(documents []render.Document, o Options) ([]render.Document, diag.List) {
	return (&compiler{Options: o, predicts: true}).run(documents)
}

// run returns the errors of the first step that has any, since later ones may follow from them.
func (c *compiler) run(documents []render.Document) (_ []render.Document, errs diag.List) {
	c.index, c.foreign = map[object.Key]int{}, map[object.Key]object.Object{}
	if c.Facts == nil {
		c.Facts = facts.New(nil, c.Settings.Facts)
	}
	for _, d := range documents {
		c.add(d)
		if api.IngressClass.Is(d.Object) || d.Object.Group() == reference.GatewayGroup {
			c.Facts.SetOutcome(d.Object.Key(), d.Object)
		}
	}

	dependencies := &edgeResolver{compiler: c, services: &serviceLoader{compiler: c}}
	for _, step := range c.listSteps(dependencies, len(documents)) {
		if step(); len(errs) == 0 {
			errs = slices.Clip(c.errs)
		}
		if len(errs) > 0 && !c.predicts {
			return nil, errs
		}
	}
	if len(c.documents) > len(documents) {
		c.pinNamespaces()
		assignWaves(c, len(documents), dependencies.edges)
	}
	return slices.DeleteFunc(c.documents, func(d render.Document) bool { return IsDeclaration(d.Object) }), errs
}

// listSteps connects the parts of a compilation. The first written documents are the user's.
func (c *compiler) listSteps(dependencies *edgeResolver, written int) []func() {
	services := dependencies.services
	workloads := &workloadIndex{compiler: c}
	bindings := &binder{c, workloads, dependencies, map[object.Key]map[string]string{}}
	writer := &policyWriter{c, map[string][]string{}}
	monitors := &monitorBuilder{writer, workloads}

	provide := []func(){func() { expandBlueprints(c) }, workloads.keepIdentities, services.describeOperators}
	identifyConsumers := func() { workloads.identifyConsumers(services) }

	var steps []func()
	switch {
	case c.IsCompiled || IsCompiled(c.documents):
		return []func(){workloads.keepIdentities}
	case c.Settings.IsEnforced():
		ports := &portFinder{c, workloads, map[namedPort][]int32{}}
		policies := &policyBuilder{writer, workloads, ports, services, dependencies}
		steps = append(provide,
			workloads.identifyAmbiguous, workloads.narrowServices, dependencies.resolveEdges, identifyConsumers,
			bindings.bindConsumers, policies.buildPolicies, func() { holdJobs(workloads, dependencies.edges) })
	case c.Settings.Dependencies == render.DependenciesProvision:
		c.warn("declared dependencies are not enforced, because kubernetes.dependencies is provision")
		steps = append(provide, dependencies.resolveEdges, identifyConsumers, bindings.bindConsumers, func() { markUnenforced(c) })
	default:
		steps = []func(){c.warnOfSkipped, workloads.keepIdentities, services.describeOperators, dependencies.resolveBoundEdges, bindings.bindConsumers}
	}

	steps = append(steps, workloads.adaptToRouters)
	return append(steps, func() { compileBatchTier(c) }, func() { monitors.compileMonitors(written) }, func() { compileWorkflows(c) }, c.warnOfLogins)
}

// compiler has what all steps share: the options, the documents and the diagnostics.
type compiler struct {
	Options
	// predicts is set by Predict.
	predicts bool

	documents []render.Document
	index     map[object.Key]int
	// state has the documents with their instances.
	state access.State
	// foreign caches Services of the cluster and their Offers; zero if absent.
	foreign map[object.Key]object.Object

	warnings []string
	errs     diag.List
}

func (c *compiler) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(c.warnings, text) {
		c.warnings = append(c.warnings, text)
	}
}

// report records problems of the document k.
func (c *compiler) report(k object.Key, problems ...api.Problem) {
	for _, p := range problems {
		c.errs = append(c.errs, diag.Diagnostic{Code: p.Code, Pos: c.findOrigin(k).Field(p.Path), Object: k.String(), Path: p.Path, Message: p.Message, Hint: p.Hint})
	}
}

func (c *compiler) reject(k object.Key, hint, format string, args ...any) {
	c.report(k, api.Problem{Code: codeCompile, Hint: hint, Message: fmt.Sprintf(format, args...)})
}

func (c *compiler) findOrigin(k object.Key) render.Origin {
	if i, ok := c.index[k]; ok {
		return c.documents[i].Origin
	}
	return render.Origin{}
}

func (c *compiler) has(k object.Key) bool {
	_, ok := c.index[k]
	return ok
}

func (c *compiler) add(d render.Document) {
	k := d.Object.Key()
	if c.has(k) {
		c.reject(k, "rename one of them", "has the name of an object that is generated for Kubernetes")
		return
	}
	if api.DependencyKind.Is(d.Object) {
		if defaulted, err := admission.Default(api.DependencyKind, d.Object); err == nil {
			d.Object = defaulted
		}
	}
	c.index[k], c.documents = len(c.documents), append(c.documents, d)
}

// generate adds an object at the source position of the document that causes it.
func generate[T any](c *compiler, cause object.Key, k api.Kind, typed *T) {
	o, err := api.Encode(k, typed)
	if err != nil {
		c.reject(cause, "", "%v", err)
		return
	}
	c.add(render.Document{Object: o, Origin: c.deriveOrigin(cause)})
}

func (c *compiler) deriveOrigin(cause object.Key) render.Origin {
	return render.Origin{Pos: c.findOrigin(cause).Field(".spec.target")}
}

// edit changes a document's tree, which keeps the fields that Writ's types lack.
func (c *compiler) edit(k object.Key, change func(tree map[string]any)) {
	d := &c.documents[c.index[k]]
	tree := d.Object.Tree()
	change(tree)
	if o, err := object.FromTree(tree); err != nil {
		c.reject(k, "", "%v", err)
	} else {
		d.Object = o
	}
}

// descend returns the map at a dotted path, and creates it if needed.
func descend(tree map[string]any, path string) map[string]any {
	for name := range strings.SplitSeq(strings.TrimPrefix(path, "."), ".") {
		next, ok := tree[name].(map[string]any)
		if !ok {
			next = map[string]any{}
			tree[name] = next
		}
		tree = next
	}
	return tree
}

// shorten makes a name fit a label value.
func shorten(name string) string {
	if len(name) <= 63 {
		return name
	}
	return strings.TrimRight(name[:46], ".-") + "-" + hashText(name)
}

func hashText(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }

// pinNamespaces makes every document name its namespace, as the generated ones do.
// Otherwise kubectl or Argo CD could put the pods where their policies and Secrets are not.
func (c *compiler) pinNamespaces() {
	for i, d := range c.documents {
		if d.Unplaced && c.GetService == nil {
			c.warn("the project names no namespace, so it is compiled for %q; set namespace in %s, or pass --default-namespace", d.Object.Namespace(), render.ProjectFile)
		}
		c.documents[i].Unplaced = false
	}
}

// warnOfLogins reports the Login documents, which compile to nothing.
func (c *compiler) warnOfLogins() {
	for _, doc := range c.documents {
		if api.LoginKind.Is(doc.Object) {
			c.warn("%s is skipped, because only Writ's cluster has logins; on Kubernetes, use a RoleBinding", doc.Object.Key())
		}
	}
}

func (c *compiler) warnOfSkipped() {
	c.indexState()
	for _, d := range access.ListDependencies(c.state, "") {
		if d.Spec.Target.Class != "" {
			c.warn("%s gets no %s unless kubernetes.dependencies is enforce or provision", keyOf(d), d.Spec.Target.Class)
		}
	}
	for o := range c.state.List(api.Group, api.ServiceInstanceKind.Kind, "") {
		c.warn("%s is not provisioned unless kubernetes.dependencies is enforce or provision", o.Key())
	}
}

func (c *compiler) indexState() {
	objects := make([]object.Object, len(c.documents))
	for i, d := range c.documents {
		objects[i] = d.Object
	}
	c.state = overlay{access.NewObjects(objects), c.foreign}
}

// overlay is a State in which foreign objects can be found but are not listed.
type overlay struct {
	access.State
	foreign map[object.Key]object.Object
}

func (s overlay) Get(k object.Key) (object.Object, bool) {
	if o, ok := s.State.Get(k); ok {
		return o, true
	}
	return s.foreign[k], !s.foreign[k].IsZero()
}

func keyOf(d *api.Dependency) object.Key { return api.DependencyKind.Key(d.Namespace, d.Name) }
