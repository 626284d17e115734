package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/writ-dev/writ/cmd/writ/internal/quickstart"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/worker"
	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/units"
	"github.com/writ-dev/writ/render/why"
	"github.com/writ-dev/writ/stdlib"
)

// render renders and checks an open source, also against the policies of the
// project, in one environment.
func (a *app) render(ctx context.Context, s *sourceFlags) (*render.Bundle, error) {
	if _, err := s.singleEnvironment(); err != nil {
		return nil, err
	}
	all, err := a.renderByRules(ctx, s)
	if err != nil {
		return nil, err
	}
	return all[0].Bundle, nil
}

// renderByRules renders every selected environment, and checks it against the
// policies of the project.
func (a *app) renderByRules(ctx context.Context, s *sourceFlags) ([]rendered, error) {
	s.classify = true
	all, err := a.renderEnvironments(ctx, s)
	if err != nil {
		return nil, err
	}
	return all, a.validateByRules(ctx, s, all)
}

// validateByRules checks documents for s.target and against the project's policies.
func (a *app) validateByRules(ctx context.Context, s *sourceFlags, all []rendered) error {
	rules := s.ruleRoots()
	defer rules.close()
	policies, err := rules.project(s)
	if err != nil {
		return s.locate(err)
	}
	remarks, err := s.validateBundles(ctx, all, check.Options{Target: s.target, Policies: policies})
	a.tell(remarks)
	return err
}

// buildImages builds the images of the project that no input gives, into the
// local store.
func (a *app) buildImages(ctx context.Context, s *sourceFlags) error {
	given, err := s.given()
	if err != nil {
		return err
	}
	s.built = map[string]string{}
	var store *image.Store
	for _, i := range s.project.Images {
		if _, ok := given.Inputs[i.Input()]; ok {
			continue
		}
		if store == nil {
			if store, err = openImages(); err != nil {
				return err
			}
		}
		r, err := a.buildImage(ctx, store, filepath.Join(s.dir, filepath.FromSlash(i.Go)), s.project.Name+"/"+i.Name)
		if ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			return relocate(diag.Errorf(i.Pos, "IMAGE", "%v", err), s.dir)
		}
		s.built[i.Input()] = r.Ref
	}
	return nil
}

// rendered is a project in one environment.
type rendered struct {
	Environment string
	*render.Bundle
	judged check.Judgements
	// of are the programs that the bundle is of.
	of []why.Rendering
}

// renderAll renders every selected environment, in worker processes, and checks
// it as the server would.
func (a *app) renderAll(ctx context.Context, s *sourceFlags, o check.Options) ([]rendered, error) {
	all, remarks, err := a.renderSilently(ctx, s, o)
	if err != nil {
		return nil, err
	}
	a.tell(remarks)
	return all, nil
}

// remark is what is said of the documents of one environment.
type remark struct {
	Environment          string
	Warnings             diag.List
	Unchecked, Documents int
}

func (a *app) renderSilently(ctx context.Context, s *sourceFlags, o check.Options) ([]rendered, []remark, error) {
	all, err := a.renderEnvironments(ctx, s)
	if err != nil {
		return nil, nil, err
	}
	remarks, err := s.validateBundles(ctx, all, o)
	return all, remarks, err
}

func (s *sourceFlags) validateBundles(ctx context.Context, all []rendered, o check.Options) ([]remark, error) {
	var remarks []remark
	for _, r := range all {
		o.Known, o.Definitions = r.judged, s.definitions
		verdict, err := check.Bundle(ctx, r.Bundle, o)
		if err != nil {
			return nil, s.locate(err)
		}
		remarks = append(remarks, remark{r.Environment, diag.From(s.locate(verdict.Warnings.Err())), len(verdict.Unchecked), len(r.Documents)})
	}
	return remarks, nil
}

// tell shows remarks; what there is to say in several environments, once.
func (a *app) tell(remarks []remark) {
	said := map[string]bool{}
	for _, r := range remarks {
		a.warn(slices.DeleteFunc(slices.Clone(r.Warnings), func(w diag.Diagnostic) bool {
			text := w.Error()
			defer func() { said[text] = true }()
			return said[text] && w.Pos.IsValid()
		}))
		if r.Unchecked > 0 {
			in := ""
			if r.Environment != "" {
				in = " in " + r.Environment
			}
			fmt.Fprintf(a.err, "%s %d of %d documents%s are of kinds that are not known and were not checked: name their CustomResourceDefinitions under schemas: in %s\n",
				paint(a.errColor, yellow, "warning:"), r.Unchecked, r.Documents, in, render.ProjectFile)
		}
	}
}

// renderEnvironments renders every selected environment.
func (a *app) renderEnvironments(ctx context.Context, s *sourceFlags) ([]rendered, error) {
	targets, bundles, judged, err := a.renderTargets(ctx, s)
	if err != nil {
		return nil, err
	}
	return s.merge(targets, bundles, judged)
}

// merge makes one bundle of all units of an environment.
func (s *sourceFlags) merge(targets []render.Target, bundles []*render.Bundle, judged check.Judgements) ([]rendered, error) {
	var all []rendered
	for first := 0; first < len(targets); {
		end := first
		for end < len(targets) && targets[end].Environment == targets[first].Environment {
			end++
		}
		b, err := render.Merge(targets[first:end], bundles[first:end], s.definitions...)
		if err = s.fail(targets[first].Environment, s.locate(err)); err != nil {
			return nil, err
		}
		all = append(all, rendered{targets[first].Environment, b, judged, renderings(targets[first:end], bundles[first:end])})
		first = end
	}
	return all, nil
}

// withCache opens a session of the cache for f, unless there is one. Without a
// place for it there is no cache, and all goes slower.
func (s *sourceFlags) withCache(m *module, f func() error) error {
	if s.session != nil || s.noCache || s.prove {
		return f()
	}
	c, err := openCache()
	if err != nil {
		return f()
	}
	s.session = c.Session(s.root, m.root.FS(), stdlib.FS())
	defer func() {
		_ = s.session.Close() // what could not be kept is made again
		s.session = nil
	}()
	return f()
}

// forRendering makes a short command ready for much that is rendered, which stays until
// it is printed or written: there is little to collect before the command ends.
var forRendering = sync.OnceFunc(func() {
	if !quickstart.Stays() {
		debug.SetGCPercent(800) // first: it waits for a collection, which the other may begin
		worker.PrepareHeap()
	}
})

// renderTargets evaluates every selected unit in every selected environment.
// The judgements are of some of their documents.
func (a *app) renderTargets(ctx context.Context, s *sourceFlags) (targets []render.Target, bundles []*render.Bundle, judged check.Judgements, err error) {
	m, err := s.module()
	if err != nil {
		return nil, nil, nil, err
	}
	defer m.close()
	targets, selected, err := s.targets(m)
	if err != nil {
		return nil, nil, nil, err
	}
	forRendering()
	err = s.withCache(m, func() error {
		bundles, judged, err = a.renderThese(ctx, s, m, targets)
		return err
	})
	if err != nil {
		return nil, nil, nil, err
	}
	if !slices.Contains(bundles, nil) {
		if s.entry != "" { // what the project offers is for others too
			selected.Units = []string{s.entry}
		}
		err := render.CheckOffers(s.project, selected, targets, bundles)
		if err = s.fail("", relocate(err, s.dir)); err != nil {
			return nil, nil, nil, err
		}
	}
	if s.definitions == nil && judged.Strange() {
		s.definitions, err = a.schemas(ctx, s)
	}
	return targets, bundles, judged, err
}

// fail passes on what is wrong with programs, or returns it when nobody waits for
// it.
func (s *sourceFlags) fail(environment string, err error) error {
	var l diag.List
	if s.failed == nil || !errors.As(err, &l) {
		return err
	}
	s.failed(environment, l)
	return nil
}

// start starts a process that evaluates, for who knows that one will be needed: it
// takes as long to start as to find out what for. What is wrong with it shows when it
// is used.
func (a *app) start(s *sourceFlags) {
	programs := 1
	if len(s.project.Units) > 0 || s.several() {
		programs = runtime.GOMAXPROCS(0)
	}
	if pool, err := a.newPool(s, programs); err == nil {
		s.pool = pool
		pool.Start()
	}
}

// newPool makes a pool for so many programs. It is for one rendering only.
func (a *app) newPool(s *sourceFlags, programs int) (*worker.Pool, error) {
	options := workers(s.root, s.project.Limits)
	options.Traced = a.traced.below(s.root)
	options.Still = true
	options.Size = min(runtime.GOMAXPROCS(0), programs)
	return worker.NewPool(options)
}

func (a *app) renderThese(ctx context.Context, s *sourceFlags, m *module, targets []render.Target) ([]*render.Bundle, check.Judgements, error) {
	pool := s.pool
	s.pool = nil
	if pool == nil {
		var err error
		if pool, err = a.newPool(s, len(targets)); err != nil {
			return nil, nil, err
		}
	}
	defer a.ending.Go(pool.Close)
	if err := a.verifyPackages(s, m, targets); err != nil {
		return nil, nil, err
	}
	counted := a.counter("rendering")
	counted.set(0, len(targets))
	r := units.New(s.session, units.Elsewhere(pool.Do))
	r.Traced = a.traced.below(s.root)
	o := render.AllOptions{FS: m.root.FS(), Dir: m.below, Render: r.Render, Progress: counted.set, ClassifyInputs: s.classify, RedactErrors: true}
	if s.failed != nil {
		o.Failed = func(t render.Target, l diag.List) { _ = s.fail(t.Environment, s.locate(l)) }
	}
	bundles, err := render.All(ctx, targets, o)
	counted.end()
	for _, b := range bundles {
		s.redactor.Add(b)
	}
	s.traced = a.showTraces()
	if err != nil {
		return nil, nil, s.locate(err)
	}
	if s.prove {
		if err := s.proveElsewhere(ctx, m, targets, bundles); err != nil {
			return nil, nil, err
		}
	}
	return bundles, r.Judgements(), nil
}

// maxWarnings bounds how many are shown.
const maxWarnings = 20

// warn shows warnings; those about one field of one source, which many
// documents have, are one.
func (a *app) warn(warnings diag.List) {
	all := warnings.Joined()
	for i, w := range all {
		if i == maxWarnings {
			fmt.Fprintf(a.err, "%s %d more\n", paint(a.errColor, yellow, "warning:"), len(all)-i)
			break
		}
		fmt.Fprintf(a.err, "%s %s\n", paint(a.errColor, yellow, "warning:"), w.Error())
	}
}
