package project

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/worker"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/cache"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/units"
	"github.com/writ-dev/writ/render/why"
	"github.com/writ-dev/writ/stdlib"
)

// Result holds the rendered documents of a project.
type Result struct {
	// Project is the project that was loaded.
	Project *Project
	// Programs has one entry for each unit in each environment.
	Programs []why.Rendering
	// Environments has one entry for each environment, or several if units overlap.
	Environments []Environment
	// Overlapping names the discovered units that are alternatives to others, such as a
	// base and its overlays. No entry of Environments contains two units that overlap.
	Overlapping []string
	// Unchecked names the documents that were not validated because their kinds are
	// unknown.
	Unchecked []string

	validated check.Judgements
	followed  followed
	// The rest is set with Discover.
	builds []Build
	roles  map[Part]Role
	reads  []lang.Read // those made outside of programs
	// unread caches findUnreadFiles.
	unread diag.List
	// isFullyListed means that writ.yaml lists all programs, and that all have been rendered.
	// It is set by findIneffective.
	isFullyListed bool
	// delegated is the result of ListDelegated.
	delegated []string
}

// Environment holds the merged documents of one environment.
type Environment struct {
	// Bundle holds the documents of all of Programs.
	*render.Bundle
	// Spec is the environment's definition. It is zero if the project has no
	// environments.
	Spec render.Environment
	// Programs has one entry for each unit that was merged into Bundle.
	Programs []why.Rendering
}

// Load opens, renders and checks the project that c describes. Errors in the project
// are returned as a [diag.List]. If only the checks fail, Load returns both the result
// and the error.
func Load(ctx context.Context, c Config) (*Result, error) {
	p, err := Open(c)
	if err != nil {
		return nil, err
	}
	return p.Load(ctx)
}

// Load renders and checks the project with its current Config. It reports errors like
// the function [Load].
func (p *Project) Load(ctx context.Context) (*Result, error) {
	l, err := p.newLoader()
	if err != nil {
		return nil, err
	}
	defer l.close()
	l.warnOfSetup()
	r, err := l.load(ctx, p.Mode)
	l.warnOfResult(ctx, r, err)
	return r, err
}

// warnOfResult passes on what was not followed and, unless loading has failed, what was not read.
func (l *loader) warnOfResult(ctx context.Context, r *Result, err error) {
	if r != nil {
		l.warn(diag.From(l.Locate(r.followed.warnings.Err())))
	}
	if err == nil && (l.isTree() || l.WarnUnread) && l.Warn != nil {
		l.warn(diag.From(l.Locate(l.findUnreadFiles(ctx, r).Err())))
	}
}

// loader holds the resources of one pass over a project.
type loader struct {
	*Project
	root    *moduleRoot
	session *cache.Session // nil without a cache
	pool    *worker.Pool
	// renderer and renderProgram are set by openRenderer.
	renderer      *units.Renderer
	renderProgram renderFunc
	// isReporting means that check.Run validates the documents, so they need no judgements.
	isReporting bool
	// hasReplaced means that entry points have taken the place of some targets.
	hasReplaced bool
	// reads are those made outside of programs: listings, lock files and CRDs.
	reads    []lang.Read
	warnings []diag.List
	traced   atomic.Bool
	// pins holds the image pins by environment. It is set by listTargets.
	pins map[string]render.ImagePins
	// included caches readIncludedProjects.
	included map[string]*render.Project
	// discovery is set by resolveUnits.
	discovery *discovery
	// failures has the errors of the last evaluation, if OnError is set.
	failures map[Part]diag.List
	// onUnchosen is optional; see interceptUnchosen.
	onUnchosen func() error
}

func (p *Project) newLoader() (*loader, error) {
	root, err := p.openRoot()
	if err != nil {
		return nil, err
	}
	l := &loader{Project: p, root: root}
	if p.OpenCache != nil && !p.Prove && lang.Edits(root.FS()) == nil {
		if c, err := p.OpenCache(); err == nil {
			l.session = c.Session(p.Root, root.FS(), stdlib.FS())
		}
	}

	// Discovery and following look at each file several times. The session needs fresh results.
	if p.isDiscovering() && !p.Prove {
		root.view = root.view.Freeze()
	}
	return l, nil
}

// newVerdictCache returns a cache that keeps verdicts in the session, if there is one.
func (l *loader) newVerdictCache() *check.Cache {
	if l.session == nil {
		return nil
	}
	return &check.Cache{Store: l.session}
}

func (l *loader) close() {
	l.closePool()
	if l.session != nil {
		_ = l.session.Close() // a lost entry is only a cache miss
	}
	l.root.Close()
}

func (l *loader) warn(warnings diag.List) {
	l.warnings = append(l.warnings, warnings)
	if l.Warn != nil && len(warnings) > 0 {
		l.Warn(warnings)
	}
}

// handleError passes diagnostics to OnError if it is set, and returns other errors.
func (p *Project) handleError(environment string, err error) error {
	if list, ok := errors.AsType[diag.List](err); ok && p.OnError != nil {
		p.OnError(environment, list)
		return nil
	}
	return err
}

func (l *loader) loadTargets(ctx context.Context, mode Mode) (*Result, error) {
	defer l.closeRenderer()

	targets, err := l.listTargets()
	if err == nil {
		targets, err = l.dropEmbedded(ctx, targets)
	}
	if err != nil {
		return nil, err
	}
	if l.discovery != nil {
		if err := l.checkRepository(targets).Err(); err != nil {
			return nil, l.Locate(err)
		}
	}

	r := &Result{Project: l.Project}
	all := targets
	targets = l.dropDelegated(r, all)
	if l.Follow != nil {
		if targets, err = l.followEntryPoints(ctx, targets, &r.followed); err != nil {
			return nil, err
		}
	}
	l.hasReplaced = len(targets) < len(all)
	bundles, validated, err := l.evaluateTargets(ctx, targets)
	if err != nil {
		return nil, err
	}
	if err := l.checkImagePins(targets, bundles); err != nil {
		return nil, err
	}

	if l.Discover {
		l.recordBuilds(r, targets, bundles)
		l.assignRoles(ctx, r)
		l.markSelected(r)
		l.shareResult(r)
	}
	l.reportFailures(r, targets)

	if l.Targets == nil && !slices.Contains(bundles, nil) && !l.hasReplaced {
		selected := l.Select
		if l.Entry != "" { // other programs may use the project's inputs
			selected.Units = []string{l.Entry}
		} else if len(l.files) > 0 {
			selected.Units = l.files
		}
		if err := l.handleError("", l.checkOffers(selected, targets, bundles)); err != nil {
			return nil, err
		}
		if len(selected.Units) == 0 {
			if err := l.checkProviders(targets, bundles); err != nil {
				return nil, err
			}
		}
	}
	if l.crds == nil && (l.Render != nil || len(l.Check.Definitions) > 0 || validated.Strange() || l.namesGateway()) {
		if err := l.loadCRDs(ctx); err != nil {
			return nil, err
		}
	}
	r.validated = validated
	for i, b := range bundles {
		if b != nil {
			r.Programs = append(r.Programs, why.Rendering{Target: targets[i], Bundle: b})
		}
	}
	r.Programs = append(r.Programs, r.followed.programs...)
	if l.RefuseMistakes && !l.isReporting {
		mistakes := append(l.findMistakes(r), r.findFilteredFiles()...)
		if err := l.handleError("", l.Locate(mistakes.Err())); err != nil {
			return nil, err
		}
	}

	for _, units := range groupByEnvironment(all) {
		if mode < SkipMerge {
			if err := l.mergeEnvironment(r, units[0].Environment); err != nil {
				return nil, err
			}
		}
	}
	if mode < SkipChecks {
		err = l.validateResult(ctx, r, mode)
	}
	return r, err
}

// openRenderer prepares to render some number of programs, unless that is done.
func (l *loader) openRenderer(programs int) error {
	if l.renderer != nil {
		return nil
	}
	evaluate := units.Make
	if l.Workers {
		if err := l.openPool(programs); err != nil {
			return err
		}
		evaluate = units.Elsewhere(l.pool.Do)
		if l.isReporting {
			evaluate = units.ElsewhereUnjudged(l.pool.Do)
		}
	}
	l.renderer = units.New(l.session, evaluate)
	l.renderer.Traced = l.recordTraces
	l.renderer.Split = l.newSplitEvaluator(l.pool, l.session)
	if l.renderProgram = l.Render; l.Render == nil {
		l.renderProgram = l.renderer.Render
	}
	return nil
}

func (l *loader) closeRenderer() {
	l.releasePool()
	l.renderer, l.renderProgram = nil, nil
}

// evaluateTargets returns a bundle for each target, or nil for one in l.failures.
func (l *loader) evaluateTargets(ctx context.Context, targets []render.Target) ([]*render.Bundle, check.Judgements, error) {
	if err := l.openRenderer(len(targets)); err != nil {
		return nil, nil, err
	}
	defer l.closeRenderer()
	o := render.AllOptions{FS: l.root.FS(), Dir: l.subdir, Render: l.renderProgram, Progress: l.Progress, ClassifyInputs: l.ClassifyInputs, RedactErrors: !l.RawErrors, MayBeEmpty: l.hasReplaced || l.mayBeEmpty()}
	if l.Render == nil {
		if err := l.verifyPackages(targets); err != nil {
			return nil, nil, err
		}
	}
	l.interceptUnchosen(&o)
	if l.OnError != nil {
		l.failures = map[Part]diag.List{}
		o.Failed = func(t render.Target, errs diag.List) { l.failures[Part{t.Environment, t.Unit}] = errs }
	}
	if l.Progress != nil {
		l.Progress(0, len(targets))
		defer l.Progress(0, 0)
	}
	bundles, err := render.All(ctx, targets, o)
	for i, b := range bundles {
		l.redactor.Add(b)
		if b != nil && (len(b.Warnings) > 0 || !b.InputUsage.IsZero()) {
			bundles[i] = new(*b) // Config.Render may share it
			bundles[i].Warnings = l.dropIgnored(slices.Concat(b.Warnings, l.findInputMistakes(targets[i], b)))
		}
	}
	if err == nil && l.Prove && !slices.Contains(bundles, nil) {
		err = l.proveReproducible(ctx, targets, bundles)
	}
	if l.isReporting {
		return bundles, nil, l.Locate(err)
	}
	return bundles, l.renderer.Judgements(), l.Locate(err)
}

func (l *loader) mergeEnvironment(r *Result, name string) error {
	programs := slices.DeleteFunc(slices.Clone(r.Programs), func(p why.Rendering) bool { return p.Target.Environment != name })
	sets, conflicting := l.groupPrograms(r, programs)
	if len(conflicting) > 0 {
		_, err := r.mergePrograms(name, conflicting)
		if err := l.handleError(name, l.Locate(err)); err != nil {
			return err
		}
	}

	for _, set := range sets {
		e, err := r.mergePrograms(name, set)
		if err == nil {
			err = l.checkNamespace(e)
		}
		if err == nil && l.Derive != nil {
			err = e.derive(l.Derive)
		}
		r.Environments = append(r.Environments, e)
		if err := l.handleError(name, l.Locate(err)); err != nil {
			return err
		}
	}
	return nil
}

// derive keeps the bundle if the function fails.
func (e *Environment) derive(replace func(*render.Bundle) (*render.Bundle, error)) error {
	derived, err := replace(e.Bundle)
	if err == nil {
		e.Bundle = derived
	}
	return err
}

// mergePrograms merges programs of the named environment.
func (r *Result) mergePrograms(name string, programs []why.Rendering) (e Environment, err error) {
	e = Environment{Bundle: render.FromObjects(nil), Programs: programs}
	for _, spec := range r.Project.File.Environments {
		if spec.Name == name {
			e.Spec = spec
		}
	}
	var targets []render.Target
	var bundles []*render.Bundle
	for _, p := range programs {
		targets, bundles = append(targets, p.Target), append(bundles, p.Bundle)
	}
	if len(targets) > 0 {
		e.Bundle, err = render.Merge(targets, bundles, r.Project.crds...)
	}
	if err == nil {
		e.Bundle, err = e.Bind(r.Project.listProviders(name))
	}
	if err == nil && r.Project.File.DescribesRelease {
		e.Bundle, err = e.WithDefaults()
	}
	if err == nil {
		e.Bundle, err = e.WithGateway(r.Project.findGateway(e.Spec))
	}
	if e.Bundle == nil {
		return e, err
	}

	e.Bundle = new(*e.Bundle) // environments can share a program's bundle
	e.Kubernetes = cmp.Or(r.Project.File.Kubernetes.Override(e.Spec.Kubernetes), e.Kubernetes)
	e.DescribesRelease = r.Project.File.DescribesRelease
	e.Unprotected = r.Project.File.FindUnprotected(e.Spec)
	for _, other := range r.Project.File.Environments {
		if other.Name != name {
			release, _ := r.Project.Release(other)
			e.Siblings = append(e.Siblings, release)
		}
	}
	return e, err
}

// Encode loads the project and returns the output of encode. Policies are not enforced.
//
// If [Runtime.OpenCache] is set, the output may be cached under format, which must
// uniquely identify encode. Until a source changes, later calls then return the cached
// output without loading the project.
func (p *Project) Encode(ctx context.Context, format string, encode func(*Result) ([]byte, error)) ([]byte, error) {
	l, err := p.newLoader()
	if err != nil {
		return nil, err
	}
	defer l.close()
	l.warnOfSetup()
	wd, _ := os.Getwd() // positions in warnings depend on it
	key, err := json.Marshal([]any{"render", format, p.Root, p.Dir, wd, p.File, p.Selection, p.KubeVersion, p.Mode, p.Check.Target, p.Check.Anywhere, p.RenderFor, p.CRDs, p.ClassifyInputs, p.RawErrors})
	if err != nil {
		return nil, err
	}
	start := sync.OnceFunc(l.prestartWorkers)
	hasCallbacks := p.OnError != nil || p.Render != nil || p.Derive != nil
	hasCustomChecks := p.Check.Definitions != nil || p.Check.Fallback != nil || p.Check.Policies != nil
	cacheable := l.session != nil && !p.Discover && p.Follow == nil && !hasCallbacks && !hasCustomChecks
	if cacheable {
		l.session.Changed = start
		entry, _, ok := l.session.Recall(string(key))
		var warnings []diag.List
		if header, text, _ := bytes.Cut(entry, []byte{'\n'}); ok && json.Unmarshal(header, &warnings) == nil {
			for _, w := range warnings {
				l.warn(w)
			}
			return text, nil
		}
	}
	start()
	p.crds, p.savedCRDs = nil, 0 // load them again, to record their reads
	r, err := l.load(ctx, max(p.Mode, SkipPolicies))
	if err != nil {
		return nil, err
	}
	if err := r.CheckCharts(); err != nil {
		return nil, err
	}

	l.warn(r.ListEncrypted())
	text, err := encode(r)
	if header, e := json.Marshal(l.warnings); err == nil && e == nil && cacheable && !l.traced.Load() {
		l.session.Remember(string(key), l.collectReads(r.Programs), append(header, '\n'), text)
	}
	return text, err
}

// collectReads lists everything a result depends on, except absent paths below a file.
func (l *loader) collectReads(all []why.Rendering) []lang.Read {
	exists := make(map[string]bool, len(all))
	var reads []lang.Read
	for _, r := range all {
		for _, read := range r.Bundle.Reads {
			if _, twice := exists[read.File]; !twice {
				exists[read.File] = read.SHA256 != ""
				reads = append(reads, read)
			}
		}
	}
	for _, r := range append(l.listSchemaReads(), l.reads...) {
		if r.SHA256 != "" || !exists[path.Dir(r.File)] {
			reads = append(reads, r)
		}
	}
	return reads
}
