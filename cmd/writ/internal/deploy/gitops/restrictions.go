package gitops

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/internal/confine"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/cache"
)

// The default caps on a repository's limits.
const (
	DefaultMaxTime   = 2 * time.Minute
	DefaultMaxMemory = 2 << 30 // bytes
	DefaultMaxStack  = 10_000
)

// Restrictions are what the administrator imposes on every Source.
type Restrictions struct {
	// AllowUnconfined runs helm and sops even if they cannot be confined.
	AllowUnconfined bool
	// MaxLimits cap the limits in writ.yaml. A zero field means its default.
	MaxLimits render.Limits
	// NotifyHosts and PrometheusHosts are as in gitsync.Options.
	NotifyHosts, PrometheusHosts []string
	// ChartHosts are the repositories from which pinned charts are downloaded, in the same form.
	ChartHosts []string
}

func (r Restrictions) checkChartRepository(repository string) error {
	return gitsync.CheckChartRepository(r.ChartHosts, repository)
}

func (r Restrictions) resolveLimits() render.Limits {
	l := r.MaxLimits
	return render.Limits{Time: cmp.Or(l.Time, DefaultMaxTime), Memory: cmp.Or(l.Memory, DefaultMaxMemory), Stack: cmp.Or(l.Stack, DefaultMaxStack)}
}

// confineTools returns the context to render and decrypt with.
func (r Restrictions) confineTools(ctx context.Context) context.Context {
	if r.AllowUnconfined {
		return confine.WithPolicy(ctx, confine.Optional)
	}
	return confine.WithPolicy(ctx, confine.Required)
}

// openCache returns a checkout's own part of the cache. Results are not reused for
// another repository, nor under other restrictions.
func (r Restrictions) openCache(tree string) (*cache.Cache, error) {
	c, err := host.OpenCache()
	if err != nil {
		return nil, err
	}
	return c.Partition(fmt.Sprintf("%q {%v %v}", tree, r.AllowUnconfined, r.MaxLimits)), nil
}

// explainCaps adds the cap to each hint that suggests raising a limit.
func (r Restrictions) explainCaps(err error) error {
	l := r.resolveLimits()
	caps := map[string]string{"time": l.Time.String(), "memory": formatSize(l.Memory), "stack": fmt.Sprint(l.Stack)}
	limitByCode := map[string]string{lang.CodeTime: "time", lang.CodeMemory: "memory", lang.CodeStack: "stack", lang.CodeCallDepth: "stack"}

	return locate.MapDiagnostics(err, func(d *diag.Diagnostic) {
		if name, ok := limitByCode[d.Code]; ok {
			d.Hint += fmt.Sprintf("; the sync controller caps it at %s, which an administrator can change with 'writ server --sync-max-%s' or 'writ sync run --max-%[2]s'", caps[name], name)
		}
	})
}

// formatFlags returns the flags of writ sync run that differ from their defaults.
func (r Restrictions) formatFlags() (flags []string) {
	if r.AllowUnconfined {
		flags = append(flags, "--allow-unconfined-tools")
	}
	l := r.MaxLimits
	if l.Time != 0 {
		flags = append(flags, "--max-time="+l.Time.String())
	}
	if l.Memory != 0 {
		flags = append(flags, "--max-memory="+formatSize(l.Memory))
	}
	if l.Stack != 0 {
		flags = append(flags, fmt.Sprint("--max-stack=", l.Stack))
	}
	for _, entry := range r.NotifyHosts {
		flags = append(flags, "--notify-host="+entry)
	}
	for _, entry := range r.PrometheusHosts {
		flags = append(flags, "--prometheus-host="+entry)
	}
	for _, entry := range r.ChartHosts {
		flags = append(flags, "--chart-host="+entry)
	}
	return flags
}

// formatSize is the inverse of render.ParseSize.
func formatSize(n int64) string {
	unit := ""
	for _, next := range []string{"KiB", "MiB", "GiB"} {
		if n%1024 != 0 {
			break
		}
		n, unit = n/1024, next
	}
	return fmt.Sprint(n, unit)
}
