// Package gitsync keeps what is in Git repositories applied: for each Source it
// fetches a commit, renders it, plans, asks the Source's gates, and commits one
// transaction, or on Kubernetes a staged apply that the next sync can resume.
// It does so with the rights of the Source's ServiceAccount or author.
//
// It is a loop over Sources like those of the control plane, and keeps nothing
// that counts. What was applied is in the Release, what is to be said in the
// Source's status: whoever dies at any point leaves either the old state or the
// new one, and the next looks again.
//
// A Source has two jobs. attempt.go moves its release to the newest commit, which
// loader.go fetches and renders in the background. Whenever that fails, hangs or waits,
// maintain.go keeps the live revision true: it continues a begun rollout and repairs drift.
//
// How a directory becomes documents is for whoever starts the loop to say; this
// package knows no language.
package gitsync

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/internal/notify"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

const (
	// component is who the loop's Events are from.
	component = "writ-sync"
	// atOnce is how many Sources are synced at a time, and rendersAtOnce how many of
	// them may render: that takes processors and memory, the rest is mostly waiting.
	atOnce        = 16
	rendersAtOnce = 2
	// passTime bounds one look at a Source.
	passTime = 10 * time.Minute
	// firstRetry is how soon something that may go away by itself is tried
	// again; the time doubles, up to the Source's interval.
	firstRetry = 5 * time.Second
)

// Options configure a Loop. Dir and Render are required.
type Options struct {
	// Dir is an absolute directory for mirrors of the repositories.
	Dir string
	// AllowFile allows repositories of this machine, by file URLs.
	AllowFile bool
	// Render makes the documents of a commit, for each environment of the request
	// in its order. An error is of any of them.
	Render func(context.Context, Request) ([]*Rendering, error)
	// Target is the type of the cluster.
	Target apply.Target
	// Impersonate returns a client that applies releases to Target as a user. Without it,
	// Sources fail if they name a ServiceAccount or their author is not in system:masters.
	Impersonate func(context.Context, api.SourceUser) (api.Client, error)
	// NotifyHosts are the hosts that notifications may be sent to, as HOST[:PORT],
	// *.DOMAIN or http://HOST[:PORT]. By default there are none.
	NotifyHosts []string
	// PrometheusHosts are the hosts that canaries may query by kubernetes.prometheus.url,
	// in the form of NotifyHosts. By default there are none.
	PrometheusHosts []string
}

// Request is what is to be rendered. Many environments at once are much quicker
// than each by itself.
type Request struct {
	// Tree has the files of the commit, and Path is the project's directory in it.
	Tree, Path string
	// Environments are one without a name where the project has none.
	Environments []string
	Inputs       map[string]string
	// FallbackNamespace, if set, is for projects that name no namespace.
	FallbackNamespace string
	// ListFiles, if set, returns the commit's files as Git stores them.
	ListFiles func(context.Context) ([]git.File, error)
}

// Rendering is a rendered project, and the release that it is.
type Rendering struct {
	*render.Bundle
	Release, Namespace string
	// Locate makes the positions in an error those of the repository's files. The
	// errors of Render have them already.
	Locate func(error) error
	// DecryptSecrets returns Bundle with its SOPS-encrypted Secrets decrypted by
	// ageKeys, which is never empty. Without it, such a bundle is refused.
	DecryptSecrets func(ctx context.Context, ageKeys []string) (*render.Bundle, error)
	// RenderCharts, which is set if the project has Helm charts, renders it with them as they are to be applied.
	RenderCharts func(context.Context, ChartRequest) (*Rendering, error)
	// ImagePins becomes [api.SourceStatus.Pins].
	ImagePins []api.SourcePin
}

// ChartRequest has what charts need beyond a commit.
type ChartRequest struct {
	IsUpgrade bool
	// Client has the rights of the Source.
	Client api.Client
	// FindAgeKeys returns the Source's keys for encrypted values.
	FindAgeKeys func() ([]string, error)
}

// Loop syncs the Sources of one cluster.
type Loop struct {
	o       Options
	counts  *counts
	renders chan struct{} // holds a token for each that is going on
	// loadSlots holds a token for each of the loads that is at work.
	loadSlots chan struct{}
	loads     sync.WaitGroup
	// drivesWorkflows is set by Run on Kubernetes.
	drivesWorkflows atomic.Bool

	notifyHosts     notify.Hosts
	prometheusHosts notify.Hosts
	senders         sync.WaitGroup
	// flush closes flushing.
	flush    func()
	flushing chan struct{}

	mu sync.Mutex // guards all below
	// env and controller are set by Controller.
	env          controller.Env
	controller   *controller.Controller
	memories     map[object.Key]*memory
	repositories map[string]*repository
	// holders are the Sources that keep releases.
	holders map[string]object.Key

	tidied sync.Once
}

// memory is what is known of a Source, to do less. It is used by one worker at a
// time, but for asked.
type memory struct {
	// repository is the id of the one that the Source is of.
	repository string
	// wants is what the Source wants to be rendered; guarded by Loop.mu.
	wants wants
	// asked is when somebody wanted the newest commit, and mark the annotation by
	// which they did last; guarded by Loop.mu.
	asked time.Time
	mark  string
	// fetched is the fetch that was used last, and due when the next is wanted.
	fetched, due time.Time
	// woken is when another Source last had news for this one; guarded by Loop.mu.
	woken time.Time
	// lags has the nodes that have not confirmed earlier commits.
	lags []*apply.NodeLag
	// load is set until a pass takes its result. While it runs, it owns fetched and newest.
	load *load
	// newest is the last candidate that was loaded.
	newest *candidate
	// live has the candidate that was applied last, and begun that of the last rollout.
	live, begun restoration
	// settled is about the last plan of a commit, and repaired about that of a repair.
	settled, repaired *settled
	// undone is the plan that began the current rollout, for its rollback.
	undone *apply.Plan
	// observed is when a pass last left a canary running.
	observed time.Time
	// awaited are the dependencies of a Source that is blocked; guarded by Loop.mu.
	awaited map[object.Key]bool
	// outbox is guarded by Loop.mu.
	outbox *outbox
}

// New makes a Loop that does nothing until the controller runs.
func New(o Options) (*Loop, error) {
	if !filepath.IsAbs(o.Dir) || o.Render == nil {
		return nil, errors.New("gitsync: Dir, absolute, and Render are required")
	}
	hosts, err := notify.ParseHosts(o.NotifyHosts)
	if err != nil {
		return nil, err
	}
	prometheusHosts, err := parsePrometheusHosts(o.PrometheusHosts)
	if err != nil {
		return nil, err
	}

	l := &Loop{o: o, counts: newCounts(), renders: make(chan struct{}, rendersAtOnce), memories: map[object.Key]*memory{}, repositories: map[string]*repository{}, holders: map[string]object.Key{}}
	l.notifyHosts, l.flushing = hosts, make(chan struct{})
	l.prometheusHosts = prometheusHosts
	l.loadSlots = make(chan struct{}, atOnce)
	l.flush = sync.OnceFunc(func() { close(l.flushing) })
	return l, nil
}

// Controller makes the loop's controller. It may be called again once the previous
// controller has stopped, as for each term of a leader.
func (l *Loop) Controller(env controller.Env) (*controller.Controller, error) {
	l.loads.Wait()
	env = env.WithDefaults()
	c, err := controller.New(controller.Options{
		Name: "sync", Env: env, Workers: atOnce, MinBackoff: time.Second,
		Watches: []controller.Watch{{Kind: api.SourceKind, Map: func(ctx context.Context, c controller.Change) []object.Key {
			return append(l.wakes(ctx, c), l.listDependents(c)...)
		}}},
		Reconciler: controller.Func(func(ctx context.Context, k object.Key) (controller.Result, error) { return l.sync(ctx, env, k) }),
	})
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.resetState()
	l.env, l.controller = env, c
	return c, nil
}

// resetState drops what another leader may have outdated. Claims are rebuilt from
// the Sources' status. Every repository is fetched again, which also covers the
// webhooks that were pending. l.mu is held.
func (l *Loop) resetState() {
	for k := range l.memories {
		l.counts.forget(k)
	}
	for _, r := range l.repositories {
		if r.mirror != nil {
			r.mirror.Close()
		}
	}
	clear(l.memories)
	clear(l.repositories)
	clear(l.holders)
	l.tidied = sync.Once{}
}

// wakes says whether a change of a Source asks for a look at it. Its status does
// not: that is written here.
func (l *Loop) wakes(_ context.Context, c controller.Change) []object.Key {
	k := c.Object().Key()
	if c.New.IsZero() {
		return []object.Key{k}
	}
	if !c.Old.IsZero() {
		was, is := c.Old.Meta(), c.New.Meta()
		if was.Generation == is.Generation && was.UID == is.UID && was.Annotations[api.AnnotationSync] == is.Annotations[api.AnnotationSync] &&
			was.Annotations[api.AnnotationApprove] == is.Annotations[api.AnnotationApprove] {
			return nil
		}
	}
	if s, err := api.Decode[api.Source](c.New); err == nil {
		l.heed(k, s)
	}
	return []object.Key{k}
}

// heed notes what a Source wants, and since when the newest commit, if it says so
// and was not answered.
func (l *Loop) heed(k object.Key, s *api.Source) {
	m, mark := l.memory(k), s.Annotations[api.AnnotationSync]
	l.mu.Lock()
	defer l.mu.Unlock()
	m.wants = wantsOf(s)
	if mark != m.mark && mark != s.Status.SyncHandled {
		m.asked = time.Now()
	}
	m.mark = mark
}

// ask notes that the newest commit is wanted.
func (l *Loop) ask(k object.Key) {
	m := l.memory(k)
	l.mu.Lock()
	defer l.mu.Unlock()
	m.asked = time.Now()
}

func (l *Loop) memory(k object.Key) *memory {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.memories[k]
	if m == nil {
		m = &memory{}
		l.memories[k] = m
	}
	return m
}

// wanted is the time after which a fetch must have begun to be new enough. The
// Sources of one repository share fetches: each wants one that it has not seen.
func (l *Loop) wanted(m *memory) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !m.due.IsZero() && !time.Now().Before(m.due) && m.fetched.After(m.asked) {
		return m.fetched
	}
	return m.asked
}

// Run syncs all Sources that c sees, until ctx ends. On Kubernetes it also drives
// their Workflows.
func (l *Loop) Run(ctx context.Context, c api.Client, log *slog.Logger) error {
	run, err := l.Controller(controller.Env{Client: c, Logger: log})
	if err != nil {
		return err
	}
	defer l.senders.Wait()
	defer l.loads.Wait()
	if l.o.Target.ServesWritKinds() {
		return run.Run(ctx)
	}

	l.drivesWorkflows.Store(true)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return run.Run(ctx) })
	group.Go(func() error { return l.driveWorkflows(ctx, controller.Env{Client: c, Logger: log}.WithDefaults()) })
	return group.Wait()
}

// Sync syncs one Source, once. Its notifications are sent until ctx ends: see FlushNotifications.
func (l *Loop) Sync(ctx context.Context, c api.Client, k object.Key) error {
	env := controller.Env{Client: c}.WithDefaults()
	for {
		result, err := l.sync(ctx, env, k)
		if err != nil || result.RequeueAfter == 0 {
			return err
		}

		pending := l.memory(k).load
		if pending == nil {
			return nil
		}
		select {
		case <-pending.done:
		case <-time.After(result.RequeueAfter):
		}
	}
}

// sync looks at one Source, brings the cluster to what it asks for, and says in
// its status what came of it.
func (l *Loop) sync(ctx context.Context, env controller.Env, k object.Key) (controller.Result, error) {
	l.tidied.Do(func() { l.tidy(ctx, env.Client) })
	o, err := env.Client.Get(ctx, k)
	if apierrors.IsNotFound(err) {
		l.forget(k)
		return controller.Result{}, nil
	}
	if err != nil {
		return controller.Result{}, err
	}
	typed, err := api.Decode[api.Source](o)
	if err != nil {
		return controller.Result{}, err
	}
	if typed.DeletionTimestamp != nil {
		return controller.Result{}, nil
	}
	l.heed(k, typed)
	s := *typed // of which only the status is changed
	s.Status.Conditions = slices.Clone(s.Status.Conditions)
	p := &pass{session: &session{loop: l, env: env, object: o, source: &s, before: &typed.Status, memory: l.memory(k)}}
	p.outbox = l.openOutbox(env, o, typed)

	delay, err := p.run(ctx)
	l.wake(p.siblings, k) // afterwards, so that they do not slow this Source down
	switch {
	case ctx.Err() != nil:
		return controller.Result{}, ctx.Err()
	case apierrors.IsNotFound(err):
		return controller.Result{}, nil // it was removed meanwhile, which is an event of its own
	case err != nil:
		return controller.Result{}, fmt.Errorf("write the status of Source %s/%s: %w%s", k.Namespace, k.Name, err, p.describeUnrecorded())
	}
	return controller.Result{RequeueAfter: delay}, nil
}

// forget drops what was kept for a Source that is gone.
func (l *Loop) forget(k object.Key) {
	l.counts.forget(k)
	l.mu.Lock()
	m := l.memories[k]
	isLoading := m != nil && m.load.isRunning() // it uses the repository, and its end leads here again
	if !isLoading {
		delete(l.memories, k)
	}
	maps.DeleteFunc(l.holders, func(_ string, holder object.Key) bool { return holder == k })
	l.mu.Unlock()
	if m != nil {
		m.outbox.close()
		l.leave(m.repository) // does nothing while the memory is kept
	}
}
