package gitops

import (
	"context"
	"fmt"
	"net/url"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/apply/kube"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/base/destination"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/render/check"
)

// AddToServer adds the sync loop to a server's options. allowFile permits file://
// repositories.
func AddToServer(o *server.Options, allowFile bool, r Restrictions) error {
	self := &loopback{kubeconfig: filepath.Join(o.Data, "admin.kubeconfig")}
	loop, err := gitsync.New(gitsync.Options{
		Dir: filepath.Join(o.Data, "sync"), AllowFile: allowFile, Impersonate: self.impersonate, NotifyHosts: r.NotifyHosts,
		Render: sourceRenderer{destination.Syncer{Data: o.Data}, r}.renderSource,
	})
	if err != nil {
		return err
	}
	o.Loops = append(o.Loops, loop.Controller)
	o.Hooks, o.Metrics = loop, loop.Metrics()
	return nil
}

// AddCanarySweeper makes a server end or report abandoned canaries, whether or not it syncs.
func AddCanarySweeper(o *server.Options) {
	o.Loops = append(o.Loops, apply.NewCanarySweeper)
	o.Monitoring.InspectCanary = diagnose.DescribeCanary
}

// loopback connects a server to its own API, where requests are authorized and
// audited. In-process clients are neither.
type loopback struct {
	kubeconfig string

	mu     sync.Mutex
	config client.Config
	client *client.Client
}

func (l *loopback) impersonate(_ context.Context, u api.SourceUser) (api.Client, error) {
	config, err := client.LoadKubeconfig(l.kubeconfig) // it changes when certificates rotate
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !reflect.DeepEqual(config, l.config) {
		c, err := client.New(config)
		if err != nil {
			return nil, err
		}
		l.config, l.client = config, c
	}
	return l.client.Impersonate(u.Username, u.Groups), nil
}

// LoopOptions configure a sync loop that runs as a client.
type LoopOptions struct {
	// AllowFile permits file:// repositories.
	AllowFile bool
	// ServerAliases are other URLs of the cluster, for environments that pin a server.
	ServerAliases []string
	Restrictions  Restrictions
}

// NewLoop returns a sync loop that runs as a client, with its own cache for each cluster.
func NewLoop(ctx context.Context, c *client.Client, o LoopOptions) (*gitsync.Loop, error) {
	base, err := host.CacheDir()
	if err != nil {
		return nil, err
	}
	id := url.QueryEscape(c.URL())
	if system, err := c.Get(ctx, api.Namespace.Key("", "kube-system")); err == nil {
		id = system.Meta().UID
	} else if !apierrors.IsForbidden(err) {
		return nil, fmt.Errorf("connect to %s: %w; nothing was applied", c.URL(), err)
	}
	target, err := detectTarget(ctx, c)
	if err != nil {
		return nil, err
	}
	self, err := c.GetUsername(ctx)
	if err != nil {
		return nil, err
	}
	syncer := destination.Syncer{Server: c.URL(), Members: func() []string { return slices.Concat(c.Servers(), o.ServerAliases) }}
	if target == apply.Kube {
		syncer.Target = check.Kubernetes
	}
	return gitsync.New(gitsync.Options{
		Dir: filepath.Join(base, "sync", id), AllowFile: o.AllowFile, Target: target, Render: sourceRenderer{syncer, o.Restrictions}.renderSource,
		NotifyHosts: o.Restrictions.NotifyHosts, PrometheusHosts: o.Restrictions.PrometheusHosts,
		Impersonate: func(_ context.Context, u api.SourceUser) (api.Client, error) {
			as := c
			if u.Username != self {
				as = c.Impersonate(u.Username, u.Groups)
			}
			if target == apply.Kube {
				return &kube.Cluster{Client: as}, nil
			}
			return as, nil
		},
	})
}

// detectTarget asks the server, because trusting status.author must not depend on a flag.
func detectTarget(ctx context.Context, c *client.Client) (apply.Target, error) {
	isWrit, err := inspect.IsWritServer(ctx, c)
	if isWrit {
		return apply.Writ, err
	}
	return apply.Kube, err
}

// SyncOnce syncs the named Sources, each after its dependencies, and returns them
// with their new status. It waits up to timeout for them to become ready, and then for
// their notifications.
func SyncOnce(ctx context.Context, c *client.Client, loop *gitsync.Loop, namespace string, names []string, timeout time.Duration) ([]*api.Source, error) {
	all, err := syncUntilReady(ctx, c, loop, namespace, names, timeout)
	loop.FlushNotifications()
	for i, s := range all {
		if len(s.Spec.Notifications) > 0 {
			if all[i], err = GetSource(ctx, c, namespace, s.Name); err != nil {
				return nil, err
			}
		}
	}
	return all, err
}

func syncUntilReady(ctx context.Context, c *client.Client, loop *gitsync.Loop, namespace string, names []string, timeout time.Duration) ([]*api.Source, error) {
	all := make([]*api.Source, len(names))
	for deadline := time.Now().Add(timeout); ; {
		advanced := false
		for i, name := range names {
			if all[i] != nil && !isProgressing(all[i]) {
				continue
			}
			err := loop.Sync(ctx, c, api.SourceKind.Key(namespace, name))
			if err == nil {
				all[i], err = GetSource(ctx, c, namespace, name)
			}
			if err != nil {
				return nil, err
			}
			advanced = advanced || !isProgressing(all[i])
		}
		if advanced {
			continue
		}
		if !slices.ContainsFunc(all, isProgressing) || !time.Now().Before(deadline) {
			return all, nil
		}
		if !sleep.For(ctx, time.Second) {
			return nil, ctx.Err()
		}
	}
}

// isProgressing reports whether a Source waits for its objects or for another Source.
func isProgressing(s *api.Source) bool {
	c := meta.FindStatusCondition(s.Status.Conditions, api.SourceReady)
	return !s.Spec.Suspend && c != nil && (c.Reason == gitsync.Progressing || c.Reason == gitsync.DependencyNotReady)
}
