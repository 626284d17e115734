package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/gitops"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/render"
)

// syncFlags are those of every verb below sync.
type syncFlags struct {
	namespace, output string
	timeout           time.Duration
	all, noWait       bool
}

func (a *app) syncCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "sync",
		Short: "Sync the cluster from Git repositories (GitOps)",
		Long: `Manage GitOps sync. A Source is a directory in a Git repository that the cluster reconciles
continuously: each new commit is rendered, planned and applied, and
drift is corrected. If a commit is invalid or needs approval, the last good state remains
and 'writ sync status' shows why.

Sources are API objects, so 'writ get sources -A', kubectl and manifests also work.
On Kubernetes, run 'writ sync install' first.`,
		Example: `  writ sync add shop https://github.com/example/shop --path deploy --env prod
  writ sync status shop`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.syncAddCmd(), a.syncStatusCmd(), a.syncNowCmd(), a.syncApproveCmd(), a.syncSuspendCmd(true), a.syncSuspendCmd(false), a.syncRemoveCmd(), a.syncRunCmd(), a.syncInstallCmd())
	return cmd
}

func (a *app) syncRegister(cmd *cobra.Command, f *syncFlags) {
	a.outputFlag(cmd, &f.output)
	a.targetFlag(cmd)
	a.namespaceFlag(cmd, &f.namespace)
	cmd.ValidArgsFunction = a.completeFirstName(api.SourceKind)
}

func (f *syncFlags) waits(cmd *cobra.Command) {
	cmd.Flags().DurationVar(&f.timeout, "timeout", 5*time.Minute, "how long to wait for the result; 0 means do not wait")
	cmd.Flags().BoolVar(&f.noWait, "no-wait", false, "do not wait for the result")
}

// sourceOptions is a Source as flags say it.
type sourceOptions struct {
	spec          api.SourceSpec
	inputs, unset []string
	dependsOn     []string
	ignored       []string
	notify        []string
	notification  api.SourceNotification
	secret        string
	webhook       string
	decryption    string
	signers       string
	pgp           string
	keepRemoved   bool
	maxDeletes    int32
	approve       bool
	reportDrift   bool
	print, update bool
}

func (o *sourceOptions) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.spec.Ref, "ref", "", "branch, tag or full commit ID (default: the repository's default branch)")
	f.StringVar(&o.spec.Path, "path", "", "project directory in the repository (default: the root)")
	f.StringVarP(&o.spec.Environment, "env", "e", "", "environment in writ.yaml; in a checkout of the project, it also chooses the cluster")
	f.StringArrayVarP(&o.inputs, "input", "i", nil, "program input that is not secret, as name=value (repeatable)")
	f.StringVar(&o.spec.Interval, "interval", "", "interval between checks for new commits and drift (default 1m)")
	f.StringVar(&o.spec.ServiceAccountName, "service-account", "", "apply with the rights of this ServiceAccount; required on Kubernetes (default: yours, in the Source's and the project's namespace)")
	f.StringSliceVar(&o.dependsOn, "depends-on", nil, "Source that must be ready first, as [NAMESPACE/]NAME (repeatable)")
	f.StringArrayVar(&o.ignored, "ignore-field", nil, "field to leave to others, as KIND[/NAME]:PATH, such as Deployment/web:.spec.replicas (repeatable)")
	f.BoolVar(&o.spec.SkipSubmodules, "skip-submodules", false, "do not check out Git submodules")
	f.StringVar(&o.secret, "secret", "", "Secret with Git credentials: username and password, or ssh-privatekey and known_hosts")
	f.StringVar(&o.webhook, "webhook", "", "Secret whose 'token' key authenticates webhooks to /hooks/NAMESPACE/NAME")
	f.StringVar(&o.decryption, "decryption-secret", "", "Secret with the age keys for SOPS files, under keys that end in .agekey")
	f.StringArrayVar(&o.notify, "notify", nil, "report each commit's result, as TYPE=SECRET: github or gitlab with a 'token' key, slack or webhook with an 'address' key (repeatable)")
	f.StringVar(&o.notification.APIURL, "notify-api-url", "", "base URL of the GitHub or GitLab API (default: derived from REPO)")
	f.StringVar(&o.notification.Repository, "notify-repository", "", "project that gets the commit statuses, as OWNER/NAME (default: derived from REPO)")
	f.StringVar(&o.notification.Context, "notify-context", "", "name of the commit status and of the sender (default: writ/NAMESPACE/NAME)")
	f.StringVar(&o.signers, "allowed-signers", "", "require commits to be signed by a key in this SSH allowed signers file")
	f.StringVar(&o.pgp, "openpgp-keys", "", "require commits to be signed by a key in this armored OpenPGP key file")
	f.BoolVar(&o.keepRemoved, "orphan", false, "orphan objects removed from the configuration instead of pruning them")
	f.BoolVar(&o.spec.Adopt, "adopt", false, "adopt existing objects")
	f.Int32Var(&o.maxDeletes, "max-deletes", -1, "require approval to prune or replace more objects than this")
	f.BoolVar(&o.approve, "approve-access", false, "require approval for changes that open network access")
	f.StringVar(&o.spec.RollbackAfter, "rollback-after", "", "restore the last ready revision if a commit fails or is not ready within this time, such as 10m")
	f.BoolVar(&o.reportDrift, "report-drift", false, "report drift instead of correcting it")
	f.BoolVar(&o.update, "update", false, "if the Source exists, change the settings that are given, and keep the others")
	f.StringSliceVar(&o.unset, "unset", nil, "with --update, remove a setting, named as its flag or as input=NAME (repeatable)")
	f.BoolVar(&o.print, "dry-run", false, "print the Source without creating it")
}

// source makes the object.
func (o *sourceOptions) source(namespace, name, repo string) (*api.Source, error) {
	s := &api.Source{Spec: o.spec}
	s.Namespace, s.Name = namespace, name
	s.Spec.Repo = repo
	if strings.HasPrefix(repo, ".") || filepath.IsAbs(repo) {
		abs, err := filepath.Abs(repo)
		if err != nil {
			return nil, err
		}
		s.Spec.Repo = locate.FormatURI(abs)
	}
	for _, i := range o.inputs {
		name, value, ok := strings.Cut(i, "=")
		if !ok || name == "" {
			return nil, terminal.Usagef("--input %q: want name=value", i)
		}
		if render.IsCredential(name, value) {
			return nil, gitsync.NewSecretInputError(name)
		}
		if s.Spec.Inputs == nil {
			s.Spec.Inputs = map[string]string{}
		}
		s.Spec.Inputs[name] = value
	}
	for _, ref := range o.dependsOn {
		namespace, name := path.Split(ref)
		s.Spec.DependsOn = append(s.Spec.DependsOn, api.SourceReference{Namespace: strings.TrimSuffix(namespace, "/"), Name: name})
	}
	for _, text := range o.ignored {
		selector, field, _ := strings.Cut(text, ":")
		kind, name, _ := strings.Cut(selector, "/")
		kind, group, _ := strings.Cut(kind, ".")
		if kind == "" || field == "" {
			return nil, terminal.Usagef("--ignore-field %q: want KIND[/NAME]:PATH", text)
		}
		s.Spec.IgnoreFields = append(s.Spec.IgnoreFields, api.SourceIgnoreRule{Group: group, Kind: kind, Name: name, Paths: []string{field}})
	}
	if o.secret != "" {
		s.Spec.SecretRef = &corev1.LocalObjectReference{Name: o.secret}
	}
	if o.webhook != "" {
		s.Spec.Webhook = &api.SourceWebhook{SecretRef: corev1.LocalObjectReference{Name: o.webhook}}
	}
	if o.decryption != "" {
		s.Spec.Decryption = &api.SourceDecryption{SecretRef: corev1.LocalObjectReference{Name: o.decryption}}
	}
	if o.keepRemoved {
		s.Spec.Prune = new(bool)
	}
	if o.maxDeletes >= 0 {
		s.Spec.Gates.MaxDeletes = &o.maxDeletes
	}
	if o.approve {
		s.Spec.Gates.OpenAccess = "approve"
	}
	if o.reportDrift {
		s.Spec.Drift = "report"
	}
	var err error
	if s.Spec.Notifications, err = gitops.ParseNotifications(o.notify, o.notification); err != nil {
		return nil, err
	}
	return s, o.verify(s)
}

// parseUpdate returns nil without --update. A flag that is given as false removes its setting.
func (o *sourceOptions) parseUpdate(flags *pflag.FlagSet) (*gitops.Update, error) {
	if !o.update && len(o.unset) > 0 {
		return nil, terminal.UsageError("--unset requires --update")
	}
	if !o.update {
		return nil, nil
	}

	var disabled []string
	flags.Visit(func(f *pflag.Flag) {
		if f.Value.Type() == "bool" && f.Value.String() == "false" {
			disabled = append(disabled, f.Name)
		}
	})
	return gitops.ParseUpdate(o.unset, disabled)
}

// verify reads the files of whose signature counts.
func (o *sourceOptions) verify(s *api.Source) error {
	if o.signers == "" && o.pgp == "" {
		return nil
	}
	s.Spec.Verify = &api.SourceVerify{}
	for file, to := range map[string]*string{o.signers: &s.Spec.Verify.AllowedSigners, o.pgp: &s.Spec.Verify.OpenPGPKeys} {
		if file == "" {
			continue
		}
		b, err := os.ReadFile(file)
		if err != nil {
			return fmt.Errorf("read trusted signers: %w", err)
		}
		*to = string(b)
	}
	return nil
}

func (a *app) syncAddCmd() *cobra.Command {
	var f syncFlags
	var o sourceOptions
	cmd := &cobra.Command{
		Use:   "add NAME REPO",
		Short: "Create or update a Source, and wait for its sync",
		Long: `Create the Source NAME and wait until its first sync succeeds, fails or needs approval.
REPO is an HTTPS or SSH URL or, if the server allows it, a directory on the server's host.
With --update, the command can be repeated: it also changes an existing Source. Settings
that are not given stay as they are, and --unset removes one. --input changes single inputs,
and the other repeatable flags replace their whole list.

Approval gates hold a plan until 'writ sync approve' is run. Credentials are read from a
Secret in the same namespace, for example:
  kubectl create secret generic shop-git --from-literal=username=robot --from-literal=password=TOKEN
  kubectl create secret generic shop-git --from-file=ssh-privatekey=id_ed25519 --from-file=known_hosts`,
		Example: `  writ sync add shop https://github.com/example/shop --path deploy --env prod
  writ sync add shop git@github.com:example/shop.git --secret shop-git --ref v1.4.0 --update
  writ sync add shop git@github.com:example/shop.git --unset ref --update
  writ sync add shop https://github.com/example/shop --approve-access --max-deletes 0
  writ sync add shop https://github.com/example/shop --dry-run -o yaml > source.yaml`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := o.source(f.namespace, args[0], args[1])
			if err != nil {
				return err
			}

			update, err := o.parseUpdate(cmd.Flags())
			if err != nil {
				return err
			}

			a.cluster.Writes = !o.print
			connector, err := gitops.SelectEnvironment(a.cluster, s.Spec)
			if err != nil {
				return err
			}
			if o.print {
				return a.printNewSource(connector, s, cmp.Or(f.output, "yaml"))
			}

			a.cluster = connector
			return a.addSource(cmd.Context(), s, update, f)
		},
	}
	o.register(cmd)
	a.syncRegister(cmd, &f)
	cmd.ValidArgsFunction = func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		if len(args) == 1 {
			return nil, cobra.ShellCompDirectiveFilterDirs // a repository of this machine
		}
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	for _, name := range []string{"secret", "webhook"} {
		_ = cmd.RegisterFlagCompletionFunc(name, a.completeNames(api.Secret))
	}
	f.waits(cmd)
	return cmd
}

func (a *app) addSource(ctx context.Context, s *api.Source, update *gitops.Update, f syncFlags) error {
	c, err := gitops.Connect(a.cluster)
	if err != nil {
		return err
	}
	defer c.Close()

	if s.Namespace == "" {
		s.Namespace, err = gitops.PlaceSource(ctx, c, s, update != nil)
		if err != nil {
			return err
		}
	}

	stored, err := gitops.CreateSource(ctx, c.Direct, s, update)
	if err != nil {
		return err
	}

	err = a.reportSync(ctx, c.Direct, stored, f)
	if err != nil {
		a.ui.Step("note", "source %s/%s is stored and keeps trying; correct it with --update, or delete it with 'writ sync remove'", s.Namespace, s.Name)
	}
	return err
}

// printNewSource implements --dry-run, which needs no cluster.
func (a *app) printNewSource(connector deploy.Connector, s *api.Source, output string) error {
	if c, err := gitops.Connect(connector); err == nil {
		s.Namespace = cmp.Or(s.Namespace, c.Namespace)
		c.Close()
	}

	s.Namespace = cmp.Or(s.Namespace, "default")
	return a.printSource(s, output)
}

func (a *app) printSource(s *api.Source, output string) error {
	o, err := api.Encode(api.SourceKind, s)
	if err != nil {
		return err
	}
	return a.ui.Encode(output, o)
}

// onSources runs a verb with a client, after setting the default of f.namespace.
func (a *app) onSources(cmd *cobra.Command, f *syncFlags, do func(context.Context, *client.Client) error) error {
	c, err := gitops.Connect(a.cluster)
	if err != nil {
		return err
	}
	defer c.Close()
	if f.all {
		f.namespace = ""
	} else if f.namespace == "" {
		if f.namespace, err = gitops.FindNamespace(cmd.Context(), c, cmd.Flags().Arg(0)); err != nil {
			return err
		}
	}
	return do(cmd.Context(), c.Direct)
}

func (a *app) syncRemoveCmd() *cobra.Command {
	var f syncFlags
	cmd := &cobra.Command{
		Use: "remove NAME", Aliases: []string{"rm", "delete"},
		Short: "Delete a Source but keep its release",
		Long: `Delete the Source NAME. Its release is left unchanged, and the next apply takes it over.
To delete the release too, run 'writ delete RELEASE'.`,
		Example: `  writ sync remove shop`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.onSources(cmd, &f, func(ctx context.Context, c *client.Client) error {
				s, err := gitops.GetSource(ctx, c, f.namespace, args[0])
				if err != nil {
					return err
				}
				if err := c.Delete(ctx, api.SourceKind.Key(f.namespace, args[0]), string(s.UID)); err != nil {
					return err
				}
				if f.output != "" {
					return a.printSource(s, f.output)
				}
				if isWrit, err := inspect.IsWritServer(ctx, c); err == nil && !isWrit {
					a.cluster.Target = "kube" // writ delete does not detect it
				}
				stays := ""
				if namespace, release, ok := strings.Cut(s.Status.Release, "/"); ok {
					stays = fmt.Sprintf("; release %s was kept: delete it with 'writ delete %s -n %s%s'", s.Status.Release, release, namespace, a.formatTargetFlag())
				}
				fmt.Fprintf(a.out, "source %s/%s removed%s\n", f.namespace, args[0], stays)
				return nil
			})
		},
	}
	a.syncRegister(cmd, &f)
	return cmd
}

var errNoSources = errors.New("no sources; create one with 'writ sync add NAME REPO'")
