package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/gitops"
	"github.com/writ-dev/writ/render"
)

const unconfinedUsage = "run helm and sops for Sources even if the kernel cannot confine them"

// registerCapFlags adds the flags that cap the limits of a Source's writ.yaml.
func registerCapFlags(f *pflag.FlagSet, prefix string, l *render.Limits) {
	f.Func(prefix+"max-time", fmt.Sprintf("cap on the CPU `time` limit of Sources (default: %s)", gitops.DefaultMaxTime), func(text string) (err error) {
		l.Time, err = render.ParseTime(text)
		return err
	})
	f.Func(prefix+"max-memory", fmt.Sprintf("cap on the memory limit of Sources, as a `size` (default: %dGiB)", gitops.DefaultMaxMemory>>30), func(text string) (err error) {
		l.Memory, err = render.ParseSize(text)
		return err
	})
	f.Func(prefix+"max-stack", fmt.Sprintf("cap on the stack `depth` limit of Sources (default: %d)", gitops.DefaultMaxStack), func(text string) (err error) {
		l.Stack, err = render.ParseStack(text)
		return err
	})
}

// registerRestrictionFlags adds the flags that sync install passes on to sync run.
func registerRestrictionFlags(f *pflag.FlagSet, r *gitops.Restrictions) {
	f.BoolVar(&r.AllowUnconfined, "allow-unconfined-tools", false, unconfinedUsage)
	registerCapFlags(f, "", &r.MaxLimits)
	registerNotifyHostFlag(f, "", &r.NotifyHosts)
	registerChartHostFlag(f, "", &r.ChartHosts)

	f.Func("prometheus-host", "`host` that Sources may name in kubernetes.prometheus.url, as HOST[:PORT], *.DOMAIN or http://HOST[:PORT] (repeatable; default: none)", func(text string) error {
		entries := strings.Split(text, ",")
		r.PrometheusHosts = append(r.PrometheusHosts, entries...)
		return gitsync.ValidatePrometheusHosts(entries...)
	})
}

// registerNotifyHostFlag adds the flag that lists the hosts which Sources may notify.
func registerNotifyHostFlag(f *pflag.FlagSet, prefix string, hosts *[]string) {
	f.Func(prefix+"notify-host", "`host` that Sources may send notifications to, as HOST[:PORT], *.DOMAIN or http://HOST[:PORT] (repeatable; default: none)", func(text string) error {
		entries := strings.Split(text, ",")
		*hosts = append(*hosts, entries...)
		return gitsync.ValidateNotifyHosts(entries...)
	})
}

// registerChartHostFlag adds the flag that lists the hosts from which sync downloads charts.
func registerChartHostFlag(f *pflag.FlagSet, prefix string, hosts *[]string) {
	f.Func(prefix+"chart-host", "`host` from which the charts that writ.lock pins may be downloaded, as HOST[:PORT], *.DOMAIN or http://HOST[:PORT] (repeatable; default: none)", func(text string) error {
		entries := strings.Split(text, ",")
		*hosts = append(*hosts, entries...)
		return gitsync.ValidateChartHosts(entries...)
	})
}
