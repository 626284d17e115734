package render

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/typo"
)

// maxReported bounds the diagnostics of a run over many targets.
const maxReported = 200

// codeNothing is the code of a program without documents.
const codeNothing = "RENDER003"

// AllOptions say how to render many targets.
type AllOptions struct {
	// FS is the module root, and Dir the project's directory in it.
	FS  fs.FS
	Dir string
	// Evaluators are as in Options. They are used from several goroutines.
	Evaluators map[Language]lang.Evaluator
	// Render renders one target, as frontend.Render does. Required.
	Render func(context.Context, Options) (*Bundle, error)
	// Progress, when not nil, is called after each target, one call at a time.
	Progress func(done, total int)
	// Failed, when not nil, is told what is wrong with a target, which is then no
	// error of All: the bundle has what is right of it, or is nil.
	Failed func(Target, diag.List)
	// ClassifyInputs narrows Bundle.SecretInputs, sets Bundle.KnownSecretInputs, and
	// refuses a program that puts one of those outside a Secret. It
	// evaluates a program that has Secrets and n inputs up to n+1 more times.
	ClassifyInputs bool
	// RedactErrors removes inputs from evaluation errors, unless the module has
	// no Secrets.
	RedactErrors bool
	// MayBeEmpty accepts optional targets of which none has a document.
	MayBeEmpty bool
}

// All renders targets and returns their bundles in the same order. What is
// wrong with any of them is reported for all, once each.
func All(ctx context.Context, targets []Target, o AllOptions) ([]*Bundle, error) {
	// For each processor, one target is evaluated, one waits, and the documents of one are read.
	parallel := 3 * runtime.GOMAXPROCS(0)
	hasSecrets := sync.OnceValue(func() bool { return mayHaveSecrets(o.FS) })
	bundles := make([]*Bundle, len(targets))
	var mu sync.Mutex
	problems := make([]diag.List, len(targets))
	done, wrong := 0, 0
	g, ctx := errgroup.WithContext(ctx)
	render := func(i int) error {
		b, err := o.renderTarget(ctx, targets[i], hasSecrets)
		mu.Lock()
		defer mu.Unlock()
		done++
		if o.Progress != nil {
			o.Progress(done, len(targets))
		}
		bundles[i] = b
		var l diag.List
		switch {
		case err == nil:
		case errors.As(err, &l):
			problems[i] = l
			if wrong += len(l); wrong > 10*maxReported {
				return l // there is no end to it
			}
		default:
			return fmt.Errorf("render %s: %w", targets[i], err)
		}
		return nil
	}
	var next atomic.Int64
	for range min(parallel, len(targets)) {
		g.Go(func() error {
			for i := next.Add(1) - 1; i < int64(len(targets)); i = next.Add(1) - 1 {
				if err := render(int(i)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	err := g.Wait()
	wrong -= spare(targets, bundles, problems)
	wrong += checkSharedPatches(targets, bundles, problems)
	wrong += checkSharedSecrets(bundles, problems)
	var tooMany diag.List
	if wrong > 0 && o.Failed != nil && (err == nil || errors.As(err, &tooMany)) {
		for i, l := range problems {
			if len(l) > 0 {
				o.Failed(targets[i], l)
			}
		}
		return bundles, nil
	}
	if wrong > 0 {
		return nil, once(inEnvironments(targets, problems))
	}
	if err == nil && !o.MayBeEmpty {
		err = someDocument(targets, bundles)
	}
	return bundles, err
}

// spare forgives programs that have no document in some environments when they have
// some in others, and tells how many.
func spare(targets []Target, bundles []*Bundle, problems []diag.List) (spared int) {
	some := map[string]bool{} // by entry and unit
	name := func(t Target) string { return t.Entry + "\x00" + t.Unit }
	for i, b := range bundles {
		if b != nil && len(b.Documents) > 0 {
			some[name(targets[i])] = true
		}
	}
	for i, l := range problems {
		if len(l) != 1 || l[0].Code != codeNothing {
			continue
		}
		switch t := targets[i]; {
		case some[name(t)]:
			problems[i] = nil
			spared++
		case t.Unit != "" && t.Environment != "":
			problems[i][0].Hint = fmt.Sprintf("to exclude it from %s, list the other units in environments.%s.units of %s, or use an entry such as DIR/...", t.Environment, t.Environment, ProjectFile)
		}
	}
	return spared
}

// someDocument refuses targets that need not have documents when none has one.
func someDocument(targets []Target, bundles []*Bundle) error {
	for i, t := range targets {
		if !t.Optional || len(bundles[i].Documents) > 0 || len(bundles[i].TankaEnvironments) > 1 && t.Environment == "" {
			return nil
		}
	}
	if len(targets) == 0 {
		return nil
	}
	return diag.List{{
		Code: codeNothing, Message: fmt.Sprintf("none of the %d programs produces a document", len(targets)),
		Hint: "a document is an object with apiVersion and kind; it may be nested in other objects and lists",
	}}
}

// inEnvironments is what is wrong with targets, with the environments where it is
// not so in all of them.
func inEnvironments(targets []Target, problems []diag.List) diag.List {
	environments := map[string]bool{}
	where := map[string][]string{}
	for i, l := range problems {
		name := targets[i].Environment
		environments[name] = true
		for _, d := range l {
			if key := identity(d); !slices.Contains(where[key], name) {
				where[key] = append(where[key], name)
			}
		}
	}
	all := slices.Concat(problems...)
	for i, d := range all {
		if in := where[identity(d)]; len(in) < len(environments) {
			all[i].Notes = append(slices.Clip(d.Notes), diag.Note{Text: "in " + strings.Join(in, ", ")})
		}
	}
	return all
}

func identity(d diag.Diagnostic) string {
	text, _ := json.Marshal(d) // strings and numbers only
	return string(text)
}

// once sorts diagnostics and drops those that are there already: a fault in a
// shared file shows in every program that uses it.
func once(l diag.List) error {
	seen := map[string]bool{}
	l = slices.DeleteFunc(diag.From(l.Err()), func(d diag.Diagnostic) bool {
		key := identity(d)
		defer func() { seen[key] = true }()
		return seen[key]
	})
	if more := len(l) - maxReported; more > 0 {
		l = append(l[:maxReported:maxReported], diag.Diagnostic{Code: "RENDER006", Message: fmt.Sprintf("too many errors: %d more not shown", more)})
	}
	return l
}

// CheckOffers reports inputs that no program has, which are most often
// misspelt: of those that were selected, and, when every unit was, of those
// that the project file offers. Bundles are those of targets.
func CheckOffers(p *Project, s Select, targets []Target, bundles []*Bundle) error {
	used, offered := map[string]bool{}, map[string]diag.Position{}
	for name := range s.Inputs {
		offered[name] = diag.Position{}
	}
	for i, t := range targets {
		if len(s.Units) == 0 {
			for name := range t.Offers {
				if _, ok := offered[name]; !ok {
					offered[name] = p.InputSources(t, s, name)[0].Pos
				}
			}
		}
		for name := range bundles[i].Inputs {
			used[name] = true
		}
	}
	var problems diag.List
	for _, name := range slices.Sorted(maps.Keys(offered)) {
		if !used[name] {
			problems = append(problems, describeUndeclaredInput(name, offered[name], bundles))
		}
	}
	return problems.Err()
}

// describeUndeclaredInput has a note, relative to the module root, for each attribute that
// seems meant for the input.
func describeUndeclaredInput(name string, pos diag.Position, bundles []*Bundle) diag.Diagnostic {
	d := diag.Diagnostic{
		Code: "LANG004", Pos: pos,
		Message: fmt.Sprintf("no program declares the input %q", name),
		Hint:    "remove it, or declare it in a program",
	}

	var declared []string
	for _, b := range bundles {
		declared = append(declared, b.InputUsage.Declared...)
	}
	if near := typo.Find(name, declared); near != "" {
		d.Hint = api.DidYouMean(near)
	}

	for _, b := range bundles {
		for _, missed := range b.InputUsage.Missed {
			if missed.Input == name {
				missed.Annotate(&d)
			}
		}
	}
	return d
}

// Merge makes one bundle of those of several targets, which must not write one
// object in two ways: of those that do, the bundle has the first. Definitions are
// CustomResourceDefinitions that are not among the documents.
func Merge(targets []Target, bundles []*Bundle, definitions ...Document) (*Bundle, error) {
	if len(bundles) == 1 && len(definitions) == 0 {
		return bundles[0], nil
	}
	out := &Bundle{Inputs: map[string]string{}}
	var reading sync.WaitGroup
	reading.Go(func() { out.Reads = readsOf(bundles) })
	documents := 0
	for _, b := range bundles {
		documents += len(b.Documents)
	}
	c := collector{docs: make([]Document, 0, documents)}
	for i, b := range bundles {
		c.docs = append(c.docs, b.Documents...)
		out.Pins = append(out.Pins, b.Pins...)
		out.Charts = append(out.Charts, b.Charts...)
		out.Warnings = append(out.Warnings, b.Warnings...)
		for name, value := range b.Inputs {
			secret := slices.Contains(b.SecretInputs, name)
			if slices.Contains(b.KnownSecretInputs, name) && !slices.Contains(out.KnownSecretInputs, name) {
				out.KnownSecretInputs = append(out.KnownSecretInputs, name)
			}
			// Units may be given different values for one name.
			if have, ok := out.Inputs[name]; ok && have != value {
				name = targets[i].Unit + ":" + name
			}
			out.Inputs[name] = value
			if secret {
				out.SecretInputs = append(out.SecretInputs, name)
			}
		}
	}
	slices.Sort(out.KnownSecretInputs)
	slices.Sort(out.SecretInputs)
	out.SecretInputs = slices.Compact(out.SecretInputs)
	c.unplace(definitions)
	c.unite()
	out.Documents, out.Digest = c.docs, digest(c.docs)
	reading.Wait()
	return out, c.errs.Err()
}

// readsOf is all that bundles were made of, sorted by name.
func readsOf(bundles []*Bundle) []lang.Read {
	files := 0
	for _, b := range bundles {
		files += len(b.Reads)
	}
	reads := make(map[string]lang.Read, files/2) // many are of several
	for _, b := range bundles {
		for _, r := range b.Reads {
			reads[r.File] = r
		}
	}
	return slices.SortedFunc(maps.Values(reads), func(a, b lang.Read) int { return strings.Compare(a.File, b.File) })
}
