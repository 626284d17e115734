// Package cli is the writ command: one file per verb, each of which parses,
// calls the packages that do the work, and prints. Results go to standard
// output, everything said about the work to standard error.
package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/hello"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/worker"
	"github.com/writ-dev/writ/render/project"
)

// The exit codes, as documented by `writ help`.
const (
	exitOK      = 0
	exitFailed  = 1
	exitUsage   = 2
	exitChanges = 3
)

// app is what the verbs share.
type app struct {
	out, err io.Writer
	ui       *terminal.Printer
	cluster  deploy.Connector
	// workers counts the evaluator pools that are still exiting.
	workers sync.WaitGroup
}

// Main runs the command line and returns its exit code.
func Main(args []string, stdout, stderr *os.File) int {
	a := &app{out: stdout, err: stderr, ui: terminal.New(stdout, stderr)}
	if len(args) > 0 && args[0] == worker.Argument {
		return a.report(project.ServeWorker(context.Background()))
	}
	if len(args) > 0 && args[0] == host.BuildWorkerArgument {
		host.ServeBuilds()
		return exitOK
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	// A second Ctrl-C ends the process at once: containers die with it. The delay keeps one
	// signal from counting twice, when it is sent to the process group and a parent forwards it too.
	context.AfterFunc(ctx, func() { time.AfterFunc(time.Second, stop) })

	if hello.IsInvoked() {
		return a.report(hello.Serve(ctx, stdout))
	}
	a.cluster.UI = a.ui
	a.ui.Arguments = args
	defer a.workers.Wait()
	root := a.root()
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	return a.report(a.execute(ctx, root, args))
}

func isUsageError(err error) bool {
	return errors.As(err, new(terminal.UsageError)) || errors.As(err, new(project.ConfigError))
}

func (a *app) report(err error) int {
	var code terminal.ExitError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &code):
		return int(code)
	case isUsageError(err):
		fmt.Fprintf(a.err, "error: %v\n", err)
		return exitUsage
	case errors.Is(err, context.Canceled):
		fmt.Fprintln(a.err, "interrupted")
		return exitFailed
	}
	diag.Print(a.err, err)
	return exitFailed
}

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "writ",
		Short: "Render, validate, deploy and run Kubernetes configuration",
		Long: `Writ renders CUE, Jsonnet and YAML to Kubernetes manifests, validates them, and deploys
them through reviewable plans. It targets any Kubernetes cluster, or its own, which applies
each plan as one transaction, supports GitOps sync and denies undeclared connections.

Start here:
  writ init demo    create a project
  writ up demo      run it in a local cluster until Ctrl-C

Exit codes: 0 success, 1 failure, 2 usage error, 3 changes found (with --exit-code).
With -o json, a failure is also reported on standard output, in the fields error and
diagnostics.`,
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          cobra.NoArgs,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.Version = versionLine()
	root.SetVersionTemplate("{{.Version}}\n")
	printUsage := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		hideSwitchValues(cmd)
		return printUsage(cmd)
	})
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if args := cmd.Flags().Args(); cmd.HasSubCommands() && len(args) > 0 {
			return cmd.ValidateArgs(args) // the unknown command, rather than its flags
		}
		return terminal.Usagef("%v%s; see '%s --help'", err, cmp.Or(suggestEquivalent(cmd, err), suggestFlag(cmd, err)), cmd.CommandPath())
	})
	root.PersistentFlags().StringVar(&a.cluster.Kubeconfig, "kubeconfig", "", "path to the kubeconfig file (default: $WRIT_KUBECONFIG, $KUBECONFIG, then the project's running local cluster, or ~/.kube/config for target kube)")
	add := func(title string, cmds ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		for _, c := range cmds {
			c.GroupID = title
			root.AddCommand(c)
		}
	}
	live := a.useCluster
	add("Start a project", a.initCmd(), a.importCmd(), a.upCmd())
	add("Write configuration", a.renderCmd(), a.evalCmd(), a.replCmd(), a.debugCmd(), a.whyCmd(), a.fmtCmd(), a.docsCmd(), a.lspCmd(),
		a.fetchCmd(), a.vendorCmd(), live(a.schemaCmd()), a.imageCmd(), a.cacheCmd())
	add("Test and review changes", a.checkCmd(), a.lintCmd(), a.testCmd(), live(a.diffCmd()), live(a.graphCmd()), a.refactorCmd(), a.unitsCmd())
	add("Deploy", live(a.planCmd()), live(a.applyCmd()), live(a.takeoverCmd()), live(a.syncCmd()), live(a.historyCmd()), live(a.rollbackCmd()), live(a.deleteCmd()))
	add("Inspect and operate applications", live(a.getCmd()), live(a.logsCmd()), live(a.execCmd()), live(a.uiCmd()), live(a.suggestCmd()), live(a.observerCmd()),
		live(a.recommendCmd()), live(a.runCmd()), live(a.offerCmd()), live(a.rotateCmd()), live(a.dumpCmd()), live(a.loadCmd()))
	add("Operate Writ's cluster", a.serverCmd(), a.agentCmd(), live(a.statusCmd()), live(a.loginCmd()), live(a.tokenCmd()), live(a.drainCmd()),
		live(a.cordonCmd()), live(a.uncordonCmd()), live(a.backupCmd()), live(a.restoreCmd()), a.recoverCmd(), a.keyCmd(), a.systemdCmd(), a.appArmorCmd())
	root.AddCommand(a.versionCmd(), projectTopic())
	root.SetHelpCommand(helpCmd())
	usageArgs(root)
	return root
}

// usageArgs makes wrong arguments usage errors throughout the tree. What has
// verbs of its own takes no other arguments: one is a verb that there is not.
func usageArgs(cmd *cobra.Command) {
	if check := cmd.Args; check != nil {
		cmd.Args = func(c *cobra.Command, args []string) error {
			err := check(c, args)
			if err == nil {
				return nil
			}
			if c.HasSubCommands() && len(args) > 0 {
				err = unknownVerb(c, args[0])
			}
			return terminal.Usagef("%v; see '%s --help'", err, c.CommandPath())
		}
	}
	for _, c := range cmd.Commands() {
		usageArgs(c)
	}
}

func unknownVerb(cmd *cobra.Command, name string) error {
	var known []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			known = append(known, c.Name())
		}
	}
	hint := didYouMean("", name, known)
	if !cmd.HasParent() {
		hint = cmp.Or(suggestCommand(name), hint)
	}
	return fmt.Errorf("unknown command '%s %s'%s", cmd.CommandPath(), name, hint)
}

// suggestFlag names the flag that an unknown one was probably meant to be.
func suggestFlag(cmd *cobra.Command, err error) string {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return ""
	}
	var known []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			known = append(known, f.Name)
		}
	})
	return didYouMean("--", unknown.GetSpecifiedName(), known)
}

func didYouMean(before, name string, known []string) string {
	if near := api.Nearest(name, known); near != "" {
		return "; did you mean " + before + near + "?"
	}
	return ""
}
