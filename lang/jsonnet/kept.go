package jsonnet

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/google/go-jsonnet"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/bundler"
	"github.com/writ-dev/writ/lang/jsonnet/internal/engine"
)

// maxPrograms is after how many programs what is kept is made anew: a
// jsonnet.VM never forgets a file.
const maxPrograms = 200

// Reusing is the front end for many programs that import the same files: an
// imported file is parsed and evaluated again only when it, or a file that any
// program before read, is another, or the inputs are. Results are those of
// Evaluator. It evaluates one program at a time.
func Reusing() lang.Evaluator { return &reusing{} }

// errChanged says that a program reads a file that is another than before.
var errChanged = errors.New("a file has changed")

type reusing struct {
	mu   sync.Mutex
	kept *kept
	// linted is of analyses, which look for imports in more places.
	linted *kept
}

// Eval satisfies lang.Evaluator.
func (e *reusing) Eval(ctx context.Context, p lang.Program) (*lang.Result, error) {
	if p.Cover || p.Tests || len(p.Explain) > 0 || len(p.Overlay) > 0 || p.Expression != "" {
		return Evaluator{}.Eval(ctx, p)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.kept = e.kept.next(p)
	r, err := eval(ctx, p, e.kept)
	if err == nil {
		return r, nil
	}
	// What a failure left behind is not known; and it is no failure that a
	// file is another than before.
	again := e.kept.importer.changed
	e.kept = nil
	if !again {
		return nil, err
	}
	fresh := e.kept.next(p)
	if r, err = eval(ctx, p, fresh); err == nil {
		e.kept = fresh
	}
	return r, err
}

// Lint satisfies lang.Linter.
func (e *reusing) Lint(ctx context.Context, p lang.Program) (found diag.List, reads []lang.Read, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.linted = e.linted.next(p)
	found, reads, err = lint(p, e.linted)
	if e.linted.importer.changed {
		e.linted = nil
		return Evaluator{}.Lint(ctx, p)
	}
	return found, reads, err
}

// kept is what programs of one process share.
type kept struct {
	// signatureTimeout, if set, bounds the search for parameters. They are then guessed.
	signatureTimeout time.Duration

	vm       *jsonnet.VM
	machine  *engine.Machine
	importer *importer
	programs int
	// external is the external variables of the program before, and code those
	// that are expressions; values that were made with others must not be used
	// again.
	external map[string]string
	code     []string
	surveys  map[string]*findings // by file
	natives  map[string]*jsonnet.NativeFunction
	tools    toolCalls
	// comparisons caches listComparisons.
	comparisons map[string][]comparison
}

func newKept() *kept {
	k := &kept{vm: newVM(), importer: newImporter(), surveys: map[string]*findings{}, comparisons: map[string][]comparison{}}
	k.vm.Importer(k.importer)
	k.registerTools()
	k.machine = engine.New(engine.Options{VM: k.vm, Natives: k.natives})
	return k
}

// next is what another program may use: k, if there is one and it is not worn out.
func (k *kept) next(p lang.Program) *kept {
	// What an import means depends on where it is looked for.
	if k == nil || k.programs >= maxPrograms || !k.finds(p) {
		k = newKept()
	}
	k.programs++
	return k
}

// finds reports whether the imports of another program mean the same files.
func (k *kept) finds(p lang.Program) bool {
	if !slices.Equal(k.importer.search, p.Settings.Search) {
		return false
	}
	reader := lang.NewReader(p)
	exists := func(name string) bool {
		_, err := reader.Stat(name)
		return err == nil
	}
	// An entry that is a directory is where its program is.
	return bundler.Home(path.Join(p.Entry, mainFile), exists) == bundler.Home(k.importer.entry, exists)
}

// begin makes ready for another program.
func (k *kept) begin(r *lang.Reader, entry string, search []string) {
	k.importer.begin(r, entry, search)
}

// forget forgets the values of imported files: whoever needs them makes them again.
func (k *kept) forget() {
	k.vm.ExtReset()
	k.machine.Forget()
	k.external, k.code = nil, nil
}

// give sets external variables, those of code as expressions.
func (k *kept) give(have bound) {
	external, code := have.text, slices.Sorted(maps.Keys(have.code))
	if maps.Equal(k.external, external) && slices.Equal(k.code, code) {
		return
	}
	k.forget()
	for name, value := range external {
		if have.code[name] != nil {
			k.vm.ExtCode(name, value)
		} else {
			k.vm.ExtVar(name, value)
		}
	}
	k.external, k.code = external, code
}
