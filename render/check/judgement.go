package check

import (
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/writ-dev/writ/cluster/alerting"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/schema"
)

// Judgement is what the cluster would say to one document by itself. It depends
// on nothing but the document and the build of Writ, and can be kept.
type Judgement struct {
	// Served says that Writ serves the document's kind. Nothing is known of
	// others.
	Served             bool
	Problems, Warnings []api.Problem
	// Elsewhere is what a cluster of Kubernetes would say, which is asked where Writ's
	// refuses the document or does not serve its kind: what Writ's accepts, others
	// do. It is nil when nothing is known of the kind.
	Elsewhere *schema.Result `json:",omitempty"`
	// Places are where these were written, by their paths: who keeps a judgement
	// need not look for them in the document's value again.
	Places map[string]diag.Position `json:",omitempty"`

	// full is the document with its defaults, when it has been made.
	full object.Object
}

// Judgements are of documents by their objects: not by key, which documents of
// several environments have in common.
type Judgements map[object.Object]Judgement

// Strange says that nothing is known of the kind of some document.
func (j Judgements) Strange() bool {
	for _, one := range j {
		if one.strange() {
			return true
		}
	}
	return false
}

func (j Judgement) strange() bool { return !j.Served && j.Elsewhere == nil }

// Judge judges documents by themselves, on all processors.
func Judge(documents []render.Document) []Judgement { return judgeAll(documents, nil) }

func judgeAll(documents []render.Document, known Judgements) []Judgement {
	out := make([]Judgement, len(documents))
	var todo []int
	for i, d := range documents {
		if j, ok := known[d.Object]; ok {
			out[i] = j
		} else {
			todo = append(todo, i)
		}
	}
	each(len(todo), func(n int) {
		i := todo[n]
		out[i] = judgeDocument(documents[i])
		out[i].locate(documents[i].Origin)
	})
	return out
}

// judgeDocument returns a judgement without Places.
func judgeDocument(d render.Document) (j Judgement) {
	k, ok := served(d.Object)
	if ok {
		j = admit(k, d.Object)
	}
	if !ok || len(j.Problems) > 0 {
		j.Elsewhere = elsewhere(d, j)
	}
	return j
}

// elsewhere is what a cluster of Kubernetes says to a document that Writ's does
// not take. One that is older than a kind's removal still takes it.
func elsewhere(d render.Document, own Judgement) *schema.Result {
	if own.Served && d.Object.Group() == api.Group {
		return &schema.Result{Problems: own.Problems}
	}
	if k, ok := schema.Lookup(d.Object.APIVersion(), d.Object.Kind()); ok {
		found := schema.Check(k, d.Object)
		if k.Removed != "" {
			found = schema.Result{Warnings: found.Problems}
		}
		return &found
	}
	if found, known := unknown(d); known {
		return &found
	}
	return nil
}

// each calls f for all numbers below n, on all processors.
func each(n int, f func(i int)) {
	var next atomic.Int64
	some := func() {
		for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
			f(i)
		}
	}
	var wg sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), n/fewDocuments+1) - 1 {
		wg.Go(some)
	}
	some()
	wg.Wait()
}

// fewDocuments are judged sooner than another goroutine has grown its stack.
const fewDocuments = 20

// locate finds the places of what is said.
func (j *Judgement) locate(o render.Origin) {
	said := slices.Concat(j.Problems, j.Warnings)
	if e := j.Elsewhere; e != nil {
		said = slices.Concat(said, e.Problems, e.Warnings)
	}
	for _, p := range said {
		if j.Places == nil {
			j.Places = map[string]diag.Position{}
		}
		j.Places[p.Path] = locateProblem(o, p)
	}
}

// AsWritten corrects what is said of numbers and booleans that are to be strings,
// with the source that Places are in.
func (j Judgement) AsWritten(source *render.Source) {
	correct := func(list []api.Problem) {
		for i := range list {
			p := &list[i]
			p.Message, p.Hint = source.AsWritten(j.Places[p.Path], p.Message, p.Hint)
		}
	}
	correct(j.Problems)
	if j.Elsewhere != nil {
		correct(j.Elsewhere.Problems)
	}
}

// admit decodes the document only once for all that there is to say.
func admit(k api.Kind, o object.Object) Judgement {
	tree := o.Tree()
	j := Judgement{Served: true, Problems: admission.StrictTree(k, tree), full: o}
	if k.Namespaced && o.Namespace() == "" {
		j.Problems = append(j.Problems, api.Problem{Code: api.CodeRequired, Path: ".metadata.namespace", Message: fmt.Sprintf("a %s is namespaced", k.Kind)})
	}
	if len(j.Problems) > 0 {
		return j
	}
	if c, ok := admission.FindConversion(o); ok {
		if j.Problems = admission.ValidateWritten(k, tree); len(j.Problems) > 0 {
			return j
		}
		k = c.Stored
		c.ToStored(tree)
	}
	admission.DefaultTree(k, tree)
	full, err := object.FromTree(tree)
	if err != nil {
		j.Problems = []api.Problem{{Code: api.CodeInvalid, Message: err.Error()}}
		return j
	}
	j.full = full
	found := admission.ValidateForWrit(k, full, tree, object.Object{})
	j.Problems = slices.Concat(admission.Reserved(k, full, object.Object{}), found.Problems)
	if api.MonitorKind.Is(full) {
		j.Problems = append(j.Problems, alerting.ValidateMonitor(full, object.Object{})...)
	}
	if len(j.Problems) > 0 {
		admission.RestorePaths(o, j.Problems)
		return j
	}
	j.Warnings = slices.Concat(found.Warnings, admission.ListMistakes(k, full))
	return j
}

// object is the document with its defaults, or without when they do not apply.
func (j Judgement) object(o object.Object) object.Object {
	if !j.full.IsZero() {
		return j.full
	}
	if stored, err := admission.ToStorageVersion(o); err == nil {
		o = stored
	}
	if k, ok := served(o); ok {
		if full, err := admission.Default(k, o); err == nil {
			return full
		}
	}
	return o
}
