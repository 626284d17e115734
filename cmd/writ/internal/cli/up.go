package cli

import (
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/contextup"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/devloop"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/localcluster"
)

func (a *app) upCmd() *cobra.Command {
	var o localcluster.Options
	src := sourceFlags{needsAllUnits: true}
	var verbose bool
	var remote contextup.Options
	var localFlags []string
	cmd := &cobra.Command{
		Use:   "up [DIR] [-- COMMAND [ARG...]]",
		Short: "Run a project in a local cluster, or in a Kubernetes context",
		Long: `Start a single-node cluster in this process, build the project's images, then render, plan
and apply DIR. The environment defaults to dev. Once the application is ready, print its
URLs and report crashes and denied connections, with the declarations they need, until Ctrl-C.

With --watch, build, plan and apply again whenever a source file is saved. A save that fails
prints its error and leaves the application running. A first build or render that fails also
waits for a save.

With a COMMAND, run it on this machine once the application is ready, stop, and exit with its
exit code. It gets KUBECONFIG, WRIT_KUBECONFIG, WRIT_URL_NAME for each published Ingress or
Service, and WRIT_URL if there is only one HTTP(S) URL or only one address. The run starts
without data and keeps none, unless --data is set. It has a cluster of its own, so the project
may be up meanwhile. If the application does not become ready, the exit code is 1.

The URLs stay the same between runs. So does the data of each environment, until --reset or
--delete-data deletes it. Claims that the project no longer has are kept too.

Requires Linux, but neither root nor a daemon.
Where the machine forbids pods, print the fix, run only the control plane, and exit with 1.

Commands such as 'writ get', 'writ logs' and 'writ apply' find the cluster of their
project automatically. For kubectl, use the printed kubeconfig.

With --context, which also works on macOS and Windows, run a temporary copy of the environment
in that kubeconfig context instead. Deliver the images, forward the public ports to this
machine, test whether the cluster enforces NetworkPolicies, and remove the copy on Ctrl-C.
If you may not create namespaces, the copy runs in the context's namespace.

Without a registry, images are loaded into kind, k3d, minikube, Docker Desktop, OrbStack,
Rancher Desktop or Colima. For any other cluster, set WRIT_IMAGE_LOADER to a command that
loads an image archive from standard input, or from the path that replaces {archive}.

The copy is also removed if it does not become ready, except with --watch. If the command
is killed, the copy expires in a day; until then, the next run in that directory resumes
it.`,
		Example: `  writ up examples/guestbook
  writ up examples/shop --data ~/shop-data
  writ up . --watch
  writ up . --only web
  writ up -- npm test
  writ up . --context kind-kind --watch
  writ up manifests --observe
  writ up . --env prod`,
		ValidArgsFunction: completeDirs,
		Args: func(cmd *cobra.Command, args []string) error {
			dirs, _ := splitUpArguments(cmd, args)
			return cobra.MaximumNArgs(1)(cmd, dirs)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			dirs, command := splitUpArguments(cmd, args)
			dir := strings.Join(dirs, "")
			if o.Watch && (o.UntilReady || dir == "-") {
				return terminal.UsageError("--watch cannot be used with --until-ready or standard input")
			}
			if err := checkUpFlags(cmd, o, a.cluster.Context, localFlags); err != nil {
				return err
			}
			if err := checkUpMode(cmd, o, len(command) > 0); err != nil {
				return err
			}
			if len(command) > 0 {
				var err error
				if o.Command, err = devloop.FindCommand(a.ui, command); err != nil {
					return err
				}
			}

			config, err := a.buildConfig(&src, dir)
			if err != nil {
				return err
			}

			config.IgnorePins = true
			o.Select = o.Select.Accumulate()
			if a.cluster.Context != "" {
				return contextup.Up(cmd.Context(), a.cluster, config, completeContextOptions(remote, o))
			}
			o.Logger = a.ui.NewLogger()
			if verbose {
				o.Logger = a.logger(verbose)
			}
			return localcluster.Up(cmd.Context(), a.ui, config, o)
		},
	}

	f := cmd.Flags()
	f.StringVar(&o.Data, "data", "", "persist cluster state and volumes in this directory (default: in the state directory)")
	f.BoolVar(&o.Reset, "reset", false, "delete the data of earlier runs, and start afresh")
	f.BoolVar(&o.DeleteData, "delete-data", false, "delete the data of earlier runs, and exit")
	f.StringVar(&o.Listen, "listen", "127.0.0.1:0", "address to serve the API on; port 0 picks a free port")
	f.BoolVar(&o.Observe, "observe", false, observeUsage)
	registerNotifyHostFlag(f, "sync-", &o.NotifyHosts)
	registerRangeFlags(f, &o.Networks)
	registerMonitoringFlags(f, &o.Monitoring)
	registerNetworkFlags(f, &o.AgentOptions)
	registerLogSizeFlag(f, &o.LogMaxBytes)
	registerRuntimeFlags(cmd, &o.Runtime)
	f.BoolVarP(&verbose, "verbose", "v", false, "enable verbose server and agent logging")
	f.VisitAll(func(flag *pflag.Flag) { localFlags = append(localFlags, flag.Name) })

	src.register(cmd)
	src.registerNamespace(cmd)
	registerSelectionFlags(cmd, &o.Select)
	f.DurationVar(&o.Timeout, "timeout", 5*time.Minute, "how long to wait for readiness")
	f.BoolVar(&o.UntilReady, "until-ready", false, "clean up and exit once the application is ready")
	f.BoolVarP(&o.Watch, "watch", "w", false, "build, plan and apply again on each save")
	registerAcceptFlag(cmd, &o.Accept)

	f.StringVar(&a.cluster.Context, "context", "", "run a temporary copy in this kubeconfig context, instead of in a local cluster")
	a.completeContext(cmd)
	registerCopyNamespace(cmd, &remote.Namespace, "with --context, the existing `namespace` to run the copy in (default: a new one, or the context's if you may not create any)")
	f.BoolVar(&remote.CreateShared, "create-shared", false, "with --context, "+createSharedUsage)
	f.StringVar(&remote.BusyBox, "busybox", "busybox:1", "with --context, the `image` that tests NetworkPolicies and runs a new project's placeholder")
	return cmd
}

// splitUpArguments separates the directory from the command. A directory alone after "--" is
// still the project, since no directory can be run.
func splitUpArguments(cmd *cobra.Command, args []string) (dirs, command []string) {
	dash := cmd.ArgsLenAtDash()
	if dash < 0 || (dash == 0 && len(args) == 1 && devloop.IsProjectPath(args[0])) {
		return args, nil
	}
	return args[:dash], args[dash:]
}

func checkUpMode(cmd *cobra.Command, o localcluster.Options, hasCommand bool) error {
	switch {
	case hasCommand && o.Reset && o.Data == "":
		return terminal.UsageError("--reset needs --data here, since a run with a command starts without data anyway")
	case hasCommand:
		return rejectFlags(cmd, "--%s cannot be used with a command", "watch", "until-ready", "delete-data")
	case o.DeleteData:
		return rejectFlags(cmd, "--%s cannot be used with --delete-data, which starts nothing", "watch", "until-ready")
	}
	return nil
}

func checkUpFlags(cmd *cobra.Command, o localcluster.Options, context string, localFlags []string) error {
	if err := checkSelectionFlags(cmd, o.Select); err != nil {
		return err
	}

	switch {
	case !cmd.Flags().Changed("context"):
		return rejectFlags(cmd, "--%s needs --context", "create-shared", "busybox", "copy-namespace")
	case context == "":
		return terminal.UsageError("--context is empty; 'kubectl config get-contexts' lists the names")
	}
	return rejectFlags(cmd, "--%s is for a local cluster, and cannot be used with --context", localFlags...)
}

// completeContextOptions adds the flags that both kinds of cluster take.
func completeContextOptions(o contextup.Options, common localcluster.Options) contextup.Options {
	o.Select = common.Select
	o.Timeout = common.Timeout
	o.Watch = common.Watch
	o.Command = common.Command
	o.UntilReady = common.UntilReady
	o.Accept = common.Accept
	return o
}
