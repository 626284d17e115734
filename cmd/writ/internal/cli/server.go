package cli

import (
	"cmp"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/setup"
	"github.com/writ-dev/writ/cmd/writ/internal/base/crash"
	"github.com/writ-dev/writ/cmd/writ/internal/base/gctuning"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/gitops"
)

func (a *app) serverCmd() *cobra.Command {
	var (
		o                      server.Options
		auditMaxSize           int64
		syncSources, syncFiles bool
		restrictions           gitops.Restrictions
		snapshotKiB            uint32
		verbose                bool
	)
	cmd := &cobra.Command{
		Use:   "server --data DIR",
		Short: "Run a control plane: API server, store, controllers and scheduler",
		Long: `Run a control plane until interrupted. The data directory contains the Raft log, the
cluster CA, admin.kubeconfig for administrators and node.kubeconfig for 'writ agent'.
Writes are on the disks of a majority of the servers before they are acknowledged.

The log and snapshots are encrypted at rest (AES-256-GCM) with the key in
DATA/encryption.key, or in --encryption-key-file. Rotate it with 'writ key rotate'.

Three servers tolerate one failure, and five tolerate two. To add one, run the line that
'writ token create --server' prints; every server needs a --listen address that the others
can reach. Any server answers requests, and writ and agents fail over by themselves. See
'writ status' and 'writ server remove'.

'writ backup' saves a running cluster, 'writ restore' creates a data directory from the
backup, and 'writ recover' repairs a cluster that has lost most of its servers.

--audit-log-path logs every request except health checks, including denied requests. Each
line is a JSON audit.k8s.io/v1 Event at level Metadata, with the user, action, authorization
decision and reason, result and latency. Request and response bodies are never logged.

The server also runs GitOps sync (see 'writ sync') and serves Prometheus metrics to
authorized clients at /metrics.

Raise --election-timeout on all servers if a round trip plus a disk sync can take more
than a tenth of it. --tls-cert-file is reread hourly. --pod-cidr and --service-cidr are
each a /12 to a /24.`,
		Example: `  writ server --data data
  KUBECONFIG=data/admin.kubeconfig writ status
  writ server --data /var/lib/writ-server --listen :6443
  writ server --data /var/lib/writ-server --listen :6443 --join https://192.0.2.1:6443 --token TOKEN`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			crash.EnableAbort()
			if o.Data == "" {
				return terminal.UsageError("--data DIR is required to store the cluster state")
			}
			if auditMaxSize < 1 || o.AuditMaxBackups < 1 {
				return terminal.UsageError("--audit-log-maxsize and --audit-log-maxbackup must be positive")
			}
			if o.NodeGracePeriod < 3*time.Second {
				return terminal.Usagef("--node-grace-period must be at least 3s, to exceed the heartbeat interval; got %s", o.NodeGracePeriod)
			}
			for _, path := range []*string{&o.Data, &o.EncryptionKeyFile, &o.AuditPath} {
				if *path == "" {
					continue
				}
				abs, err := filepath.Abs(*path)
				if err != nil {
					return err
				}
				*path = abs
			}
			if err := git.Exclude(cmd.Context(), o.Data); err != nil {
				return err
			}
			o.AuditMaxSize, o.Version, o.Logger = auditMaxSize<<20, host.Version(), a.logger(verbose)
			o.SnapshotBytes = int64(snapshotKiB) << 10
			if o.Join != "" {
				o.JoinToken = cmp.Or(o.JoinToken, os.Getenv("WRIT_TOKEN"))
			}
			if o.Advertise == "" {
				address, err := readAddressVariable()
				if err != nil {
					return err
				}
				if address.IsValid() {
					o.Advertise = address.String()
				}
			}
			gitops.AddCanarySweeper(&o)
			if syncSources {
				if err := gitops.AddToServer(&o, syncFiles, restrictions); err != nil {
					return err
				}
			}
			gctuning.Stay()
			s, err := server.New(o)
			if err != nil {
				return err
			}
			g, ctx := errgroup.WithContext(cmd.Context())
			g.Go(func() error { return s.Run(ctx) })
			g.Go(func() error {
				select {
				case <-s.Ready():
				case <-ctx.Done():
					return nil
				}
				fmt.Fprint(a.err, setup.FormatServing(s))
				return nil
			})
			return g.Wait()
		},
	}
	cmd.AddCommand(a.useCluster(a.serverRemoveCmd()))
	f := cmd.Flags()
	f.StringVar(&o.Data, "data", "", "directory for cluster state (required)")
	f.StringVar(&o.Listen, "listen", "127.0.0.1:6443", "address to serve the API on")
	f.StringVar(&o.Advertise, "advertise", "", "`HOST[:PORT]` at which nodes and other servers reach the API (default: $WRIT_ADDRESS, then from --listen)")
	f.StringSliceVar(&o.CertificateNames, "tls-san", nil, "extra DNS `names` or IP addresses for the API's certificate")
	f.StringVar(&o.CertFile, "tls-cert-file", "", "certificate from another CA, served to clients that ask for one of its DNS names")
	f.StringVar(&o.KeyFile, "tls-key-file", "", "private key of --tls-cert-file")
	f.StringVar(&o.Join, "join", "", "`URL` of a server whose cluster to join")
	f.StringVar(&o.JoinToken, "token", "", "token for --join (default: $WRIT_TOKEN)")
	f.DurationVar(&o.ElectionTimeout, "election-timeout", 0, "how long servers wait for the leader before electing another (default: 500ms)")
	f.Uint32Var(&snapshotKiB, "snapshot-kib", 128<<10, "KiB by which the Raft log grows between snapshots")
	f.DurationVar(&o.NodeGracePeriod, "node-grace-period", 40*time.Second, "how long a node may miss heartbeats before it is unreachable")
	f.StringVar(&o.EncryptionKeyFile, "encryption-key-file", "", "key file for encryption at rest (default: DATA/encryption.key, created if missing)")
	f.BoolVar(&o.FromBackup, "from-backup", false, "start from a copy of a single server's data directory and force clients to relist")
	f.StringVar(&o.AuditPath, "audit-log-path", "", "audit log file (default: no audit log)")
	f.Int64Var(&auditMaxSize, "audit-log-maxsize", 100, "size in MiB at which the audit log is rotated")
	f.IntVar(&o.AuditMaxBackups, "audit-log-maxbackup", 10, "number of rotated audit logs to keep")
	registerServersFlag(cmd, &o.Servers)
	registerRangeFlags(f, &o.Networks)
	registerMonitoringFlags(f, &o.Monitoring)
	f.StringVar(&o.ACME.Directory, "acme-directory", "", "`URL` of the ACME authority that issues the certificates of Ingresses; this accepts its terms of service")
	f.StringVar(&o.ACME.Email, "acme-email", "", "contact `address` of the ACME account")
	f.StringVar(&o.ACME.CAFile, "acme-ca-file", "", "`file` with the CA of a private --acme-directory (default: the system's CAs)")
	f.BoolVar(&o.Observe, "observe", false, observeUsage)
	f.BoolVar(&syncSources, "sync", true, "run GitOps sync for Sources")
	f.BoolVar(&syncFiles, "sync-files", false, "allow Sources to use local repositories (file:///PATH)")
	f.BoolVar(&restrictions.AllowUnconfined, "sync-unconfined-tools", false, unconfinedUsage)
	registerCapFlags(f, "sync-", &restrictions.MaxLimits)
	registerNotifyHostFlag(f, "sync-", &restrictions.NotifyHosts)
	registerChartHostFlag(f, "sync-", &restrictions.ChartHosts)
	f.BoolVarP(&verbose, "verbose", "v", false, "enable verbose logging")
	return cmd
}

// registerServersFlag adds the flag that writ server and writ agent share, and its validation.
func registerServersFlag(cmd *cobra.Command, addresses *[]string) {
	list := cmd.Flags().String("servers", "", "present addresses of all servers, as `HOST[:PORT],...`, after they have changed (default: $WRIT_SERVERS)")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if *addresses, err = server.ParseServers(cmp.Or(*list, os.Getenv("WRIT_SERVERS"))); err != nil {
			return terminal.Usagef("--servers or $WRIT_SERVERS: %v", err)
		}
		return run(cmd, args)
	}
}

func registerRangeFlags(f *pflag.FlagSet, n *api.Networks) {
	defaults := api.DefaultNetworks()
	f.TextVar(&n.Pods, "pod-cidr", netip.Prefix{}, "address `range` of a new cluster's pods, with a /24 for each node (default: "+defaults.Pods.String()+")")
	f.TextVar(&n.Services, "service-cidr", netip.Prefix{}, "address `range` of a new cluster's Services (default: "+defaults.Services.String()+")")
}

// logger logs to standard error: warnings, or everything.
func (a *app) logger(verbose bool) *slog.Logger {
	level := slog.LevelWarn
	if verbose {
		level = slog.LevelDebug
	}
	return slog.New(slog.NewTextHandler(a.err, &slog.HandlerOptions{Level: level}))
}
