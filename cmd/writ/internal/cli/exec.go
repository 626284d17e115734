package cli

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/copies"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/execute"
	"github.com/writ-dev/writ/render/project"
)

func (a *app) execCmd() *cobra.Command {
	var o execute.Options
	var copyRequest copies.Request
	source := sourceFlags{purpose: project.ToCheck, needsAllUnits: true}
	cmd := &cobra.Command{
		Use:   "exec WORKLOAD | INSTANCE [-- COMMAND [ARG...]]",
		Short: "Run a command as a workload, or open the client of an instance",
		Long: `Run COMMAND, or a shell, with standard input and a terminal if there is one, and exit with
its exit code. WORKLOAD is a name or KIND/NAME. The command runs in one of three places:

  by default   in the newest ready pod of the workload
  --new        in a new pod with the workload's image, variables, volumes and access. The pod
               gets no traffic and is removed afterwards. The image's entry point does not run.
  --local      on this machine, with the workload's variables and bindings. The Services that
               it declares are forwarded to 127.0.0.1, and the variables name those ports.

--new and --local need no running pod.

For an instance of the project, open its class's client, such as psql, in a temporary pod. A
COMMAND runs there in place of the client, with the same credentials. Name statefulset/NAME to enter
the server's own pod.`,
		Example: `  writ exec web
  writ exec web --new -- python manage.py createsuperuser
  writ exec web --local -- npm run dev
  writ exec db
  writ exec db -e prod -- psql -c 'SELECT count(*) FROM users'`,
		ValidArgsFunction: a.completePods,
		Args:              checkExecArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Target = args[0]
			o.Command = args[1:]
			switch {
			case o.New && o.Local:
				return terminal.UsageError("--new and --local name different places; choose one")
			case o.Local && len(o.Command) == 0:
				return terminal.Usagef("--local needs a command, as in: writ exec %s --local -- npm run dev", o.Target)
			case cmd.Flags().Changed("copy"):
				o.Copy = &copyRequest
			case copyRequest.Namespace != "":
				return terminal.UsageError("--copy-namespace needs --copy")
			}

			source.Environments = a.cluster.Environments
			o.OpenProject = func(dir string) (*project.Project, error) { return a.openProject(&source, dir) }
			return execute.Run(cmd.Context(), a.cluster, o)
		},
	}

	a.namespaceFlag(cmd, &o.Namespace)
	a.targetFlag(cmd)
	registerCopyName(cmd, &copyRequest)

	f := cmd.Flags()
	f.BoolVar(&o.New, "new", false, "run the command in a new pod, and remove it afterwards")
	f.BoolVar(&o.Local, "local", false, "run the command on this machine")
	f.StringVarP(&o.Container, "container", "c", "", "container name (default: the first)")
	f.BoolVarP(&o.NoTTY, "no-tty", "T", false, "give the command no terminal")
	f.StringVar(&o.Image, "image", "", "image with the client of an instance (default: the instance's image)")
	f.StringArrayVar(&source.inputs, "input", nil, "program input, as name=value, if the project must be rendered (repeatable)")
	f.DurationVar(&o.Timeout, "timeout", 5*time.Minute, "how long to wait for a pod to start; the command has no limit")

	// kubectl's -it is the default.
	for name, letter := range map[string]string{"stdin": "i", "tty": "t"} {
		f.BoolP(name, letter, true, "")
		_ = f.MarkHidden(name) // the flag exists
	}
	return cmd
}

func checkExecArgs(cmd *cobra.Command, args []string) error {
	switch dash := cmd.ArgsLenAtDash(); {
	case len(args) == 0 || dash == 0:
		return terminal.UsageError("name a workload or an instance")
	case dash > 1 || (dash < 0 && len(args) > 1):
		return terminal.Usagef("put -- before the command, as in: writ exec %s -- %s", args[0], args[1])
	}
	return nil
}
