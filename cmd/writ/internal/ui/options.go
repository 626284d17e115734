package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// Options say what the page reads.
type Options struct {
	// Client serves release records on either target. Direct is the plain connection.
	Client api.Client
	Direct *client.Client
	// Namespace, if set, limits the lists. Home is read instead of all namespaces by a
	// user without cluster-wide rights.
	Namespace, Home string
	Kubernetes      bool
	// Prometheus is the server to query on Kubernetes. Its address may be empty.
	Prometheus client.PrometheusServer
	// ListURLs, if set, returns the application's current URLs.
	ListURLs func() []URL
	// LoadProject is nil without a project. Its bundle must have classified inputs.
	LoadProject func(context.Context) (*Project, error)
}

// Project is a rendered environment of a project.
type Project struct {
	project.Environment
	Source *project.Project
}

// Connect opens the cluster that the flags and the project select, and completes o.
// config is nil without a project. The caller closes o.Direct.
func (o *Options) Connect(ctx context.Context, flags deploy.Connector, config *project.Config) (err error) {
	if o.Prometheus.Address != "" {
		if _, err := api.ParsePrometheusAddress(o.Prometheus.Address); err != nil {
			return fmt.Errorf("--prometheus %w; want NAMESPACE/NAME:PORT, with any route prefix, or a URL", err)
		}
	}

	var e render.Environment
	p := &project.Project{File: new(render.Project)}
	if config != nil {
		if p, err = project.Open(*config); err != nil {
			return err
		} else if err = p.DiscoverEnvironments(ctx); err != nil {
			return err
		} else if e, err = p.Environment(); err != nil {
			return err
		}
	}
	c, err := flags.ConnectToEnvironment(e, p.Dir)
	if err != nil {
		return err
	}
	if err := c.DetectTarget(ctx); err != nil && o.Prometheus.Address != "" { // otherwise the page reports it
		c.Close()
		return err
	}
	o.Client, o.Direct, o.Kubernetes = c.Client, c.Direct, c.IsKubernetes()
	o.Home = cmp.Or(o.Namespace, e.Namespace, p.File.Namespace, c.Namespace)
	if k := p.File.Kubernetes.Override(e.Kubernetes); o.Kubernetes && k != nil && k.Prometheus != nil {
		o.adoptPrometheus(k.Prometheus, cmp.Or(e.Namespace, p.File.Namespace, o.Home))
	} else if !o.Kubernetes && o.Prometheus.Address != "" {
		return errors.New("--prometheus is for Kubernetes; Writ's cluster has its own metrics")
	}
	if config != nil {
		config.FallbackNamespace = o.Home
		o.LoadProject = func(ctx context.Context) (*Project, error) { return loadProject(ctx, *config) }
	}
	return nil
}

// adoptPrometheus takes the project's server, unless a flag names another. That one
// does not get the project's credentials.
func (o *Options) adoptPrometheus(p *render.Prometheus, releaseNamespace string) {
	o.Prometheus = deploy.SelectPrometheus(o.Prometheus.Address, p, releaseNamespace)
}

func loadProject(ctx context.Context, config project.Config) (*Project, error) {
	config.Mode, config.ClassifyInputs = project.SkipChecks, true
	config.Runtime = project.Runtime{Workers: config.Workers, OpenCache: config.OpenCache} // prints nothing
	p, err := project.Open(config)
	if err != nil {
		return nil, err
	}
	if err := p.DiscoverEnvironments(ctx); err != nil {
		return nil, err
	}
	r, err := p.Load(ctx)
	if err != nil {
		return nil, fmt.Errorf("render the project: %w", err)
	}
	return &Project{r.Environments[0], p}, nil
}

// listVisible lists a kind in a namespace. An empty one means all, or else the user's.
func listVisible[T any](ctx context.Context, s *server, k api.Kind, namespace string) ([]*T, error) {
	items, err := controller.List[T](ctx, s.Client, k, namespace)
	if apierrors.IsForbidden(err) && namespace == "" {
		return controller.List[T](ctx, s.Client, k, s.Home)
	}
	return items, err
}

// memo shares a costly result between requests. It keeps it for a second and four times
// as long as it took, at most 15 seconds, which bounds the load of an open page.
type memo[T any] struct {
	flight singleflight.Group
	last   atomic.Pointer[result[T]]
}

type result[T any] struct {
	value   T
	err     error
	expires time.Time
}

func (m *memo[T]) get(ctx context.Context, read func(context.Context) (T, error)) (T, error) {
	_, _, _ = m.flight.Do("", func() (any, error) {
		if last, start := m.last.Load(), time.Now(); last == nil || start.After(last.expires) {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readTimeout)
			defer cancel()
			value, err := read(ctx)
			m.last.Store(&result[T]{value, err, time.Now().Add(min(time.Second+4*time.Since(start), 15*time.Second))})
		}
		return nil, nil
	})
	last := m.last.Load()
	return last.value, last.err
}
