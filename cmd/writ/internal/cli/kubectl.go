package cli

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// kubectlCommands has the equivalent of each kubectl or Compose command that Writ lacks. An
// empty one means that kubectl itself is the tool for it.
var kubectlCommands = map[string]string{
	"describe":  "use 'writ get KIND NAME -o yaml', or 'kubectl describe'",
	"events":    "use 'writ get events'",
	"explain":   "use 'writ docs std' for the standard library, or 'kubectl explain'",
	"kustomize": "use 'writ render DIR'",
	"top":       "use 'writ ui' for usage charts, or 'writ recommend'",
	"config":    "use --context, or set an environment's context in writ.yaml; 'kubectl config' edits kubeconfigs",
	"rollout":   "use 'writ history' and 'writ rollback RELEASE'; 'writ apply' waits for the rollout, and 'kubectl rollout restart' restarts pods",
	"wait":      "'writ apply' waits for readiness; for other conditions, use 'kubectl wait'",
	"create":    editSource, "edit": editSource, "patch": editSource, "replace": editSource, "set": editSource,
	"scale": editSource, "autoscale": editSource, "expose": editSource, "label": editSource, "annotate": editSource,
	"restart":      "a change of a workload's source, files or variables restarts it; to restart everything, stop 'writ up' and start it again",
	"down":         "stop 'writ up' with Ctrl-C; 'writ up --delete-data' deletes its data",
	"ps":           "use 'writ get pods'",
	"cluster-info": "use 'writ status'",
	"attach":       "", "cp": "", "port-forward": "", "proxy": "", "auth": "", "taint": "", "api-resources": "", "api-versions": "",
}

const (
	editSource   = "change the project's source and run 'writ apply'"
	findsCluster = "kubectl works with Writ's cluster, and 'writ up' prints its kubeconfig"
)

// suggestCommand returns a hint for a command of kubectl, or "".
func suggestCommand(name string) string {
	hint, known := kubectlCommands[name]
	switch {
	case !known:
		return ""
	case hint == "":
		return "; use 'kubectl " + name + "': " + findsCluster
	}
	return "; " + hint
}

// kubectlFlags has the equivalents of kubectl's flags. The first matching entry applies,
// and one without commands applies to all. CMD stands for the command.
var kubectlFlags = []struct{ commands, flags, hint string }{
	{"apply", "--dry-run", "'writ plan' is the dry run, and 'writ check' validates without a cluster"},
	{"plan", "--dry-run", "a plan is always a dry run"},
	{"rollback", "--dry-run", "--out FILE saves the plan without applying it"},
	{"rollback", "--to-revision", "use 'writ rollback RELEASE REVISION'"},
	{"delete", "--dry-run", "without --yes, 'writ delete' shows its plan and asks first"},
	{"delete", "--cascade", "--orphan keeps the release's objects"},
	{"delete", "-f --filename -k --kustomize -l --selector --all -A --all-namespaces --force", deleteHint},
	{"diff", "-f --filename -k --kustomize", "'writ plan PATH' compares a project with the cluster"},
	{"apply,plan,up,render,check,lint,test,import", "-f --filename -k --kustomize", "pass the path as an argument: 'writ CMD PATH'"},
	{"apply,plan,render,check", "-R --recursive", "use 'writ CMD DIR/...'"},
	{"apply,plan", "--prune --server-side", "Writ always prunes, and always uses server-side apply"},
	{"apply,plan,rollback", "--force-conflicts --force", "use --force-field all for conflicts, --adopt for existing objects, or --accept for a risk"},
	{
		"apply,plan,rollback,delete,up", "--delete-claims --allow-deletes --max-deletes --allow-replace --allow-cut-offs --allow-interruptions",
		"remove it; a plan lists its risks, and --accept NAME accepts one",
	},
	{"apply,rollback,delete", "--wait", "Writ waits by default"},
	{"apply,plan", "-l --selector", "a release is applied as a whole; select an environment with --env"},
	{"check,lint,test", "-n --namespace", "set namespace in writ.yaml"},
	{"check,lint,render,plan,apply", "-w --watch", "'writ up --watch' and 'writ test --watch' run again on each save"},
	{"status", "-w --watch", "use 'writ get nodes -w'"},
	{"status", "-n --namespace -A --all-namespaces", "'writ status' covers the whole cluster"},
	{"history", "-w --watch", "use 'writ get releases -w'"},
	{"sync status", "-w --watch", "use 'writ get sources -w'"},
	{"logs", "-w --watch", "use -f"},
	{"logs", "-l --selector", "use 'writ logs KIND/NAME' for all pods of a workload"},
	{"logs", "--all-containers", "all containers are the default"},
	{"run", "--image", "'writ run' starts a Workflow; for a one-off task, use 'writ exec WORKLOAD --new -- COMMAND'"},
	{"drain", "--ignore-daemonsets", "DaemonSet pods always stay"},
	{"version", "--client", "'writ version' is the client's; 'writ status' has the servers'"},
	{"get", "--field-selector --sort-by --show-labels --no-headers --label-columns -L --raw --watch-only --ignore-not-found -f --filename", "use 'kubectl get': " + findsCluster},
	{"", "--as --as-group --server -s --user --token", "put credentials in a kubeconfig, and select it with --kubeconfig or --context"},
}

const deleteHint = "'writ delete RELEASE' deletes a whole release; for one object, remove it from the source and run 'writ apply', or use 'kubectl delete'"

// suggestEquivalent returns a hint if err is about a flag of kubectl, or "".
func suggestEquivalent(cmd *cobra.Command, err error) string {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return ""
	}
	flag := "--" + unknown.GetSpecifiedName()
	if unknown.GetSpecifiedShortnames() != "" {
		flag = flag[1:]
	}
	name := strings.TrimPrefix(cmd.CommandPath(), "writ ")
	for _, e := range kubectlFlags {
		if (e.commands == "" || slices.Contains(strings.Split(e.commands, ","), name)) && slices.Contains(strings.Fields(e.flags), flag) {
			return "; " + strings.ReplaceAll(e.hint, "CMD", name)
		}
	}
	return ""
}

// suggestFormat returns a hint for an output format of kubectl, or "".
func suggestFormat(cmd *cobra.Command, format string) string {
	switch name, _, _ := strings.Cut(format, "="); {
	case !slices.Contains([]string{"jsonpath", "go-template", "template", "custom-columns"}, strings.TrimSuffix(name, "-file")):
		return ""
	case cmd.Name() == "get":
		return "; for more formats, use 'kubectl get': " + findsCluster
	}
	return "; to select fields, pipe -o json to jq"
}
