package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/copies"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/subset"
)

const createSharedUsage = "create the classes and CRDs that the copy needs and the cluster lacks; they outlive the copy"

// registerSelectionFlags adds the flags that narrow an environment to some workloads.
func registerSelectionFlags(cmd *cobra.Command, o *subset.Options) {
	f := cmd.Flags()
	f.StringSliceVar(&o.Only, "only", nil, "run only these `workloads`, as NAME or KIND/NAME, and all that they depend on (repeatable)")
	f.StringVar(&o.Base, "base", "", "run only the workloads that have changed since HEAD branched off this Git `revision`, and all that they depend on")
}

// checkSelectionFlags rejects what an unset variable leaves, which would select everything.
func checkSelectionFlags(cmd *cobra.Command, o subset.Options) error {
	if cmd.Flags().Changed("only") && len(o.Only) == 0 {
		return terminal.UsageError("--only is empty; name a workload")
	}
	if cmd.Flags().Changed("base") && o.Base == "" {
		return terminal.UsageError("--base is empty; name a Git revision")
	}
	return nil
}

// registerCopyFlags adds the flags with which plan and apply act on a copy.
func registerCopyFlags(cmd *cobra.Command, r *copies.Request) {
	registerCopyName(cmd, r)
	registerSelectionFlags(cmd, &r.Select)
}

func registerCopyName(cmd *cobra.Command, r *copies.Request) {
	cmd.Flags().StringVar(&r.Name, "copy", "", "act on the temporary copy of the environment that has this `name`, such as a branch's")
	registerCopyNamespace(cmd, &r.Namespace, "with --copy, the existing `namespace` that the copy runs in, instead of one of its own")
}

func registerCopyNamespace(cmd *cobra.Command, namespace *string, usage string) {
	cmd.Flags().Var((*namespaceValue)(namespace), "copy-namespace", usage)
}

// namespaceValue is a flag that accepts only the name of a namespace.
type namespaceValue string

func (v *namespaceValue) String() string { return string(*v) }

func (v *namespaceValue) Type() string { return "string" }

func (v *namespaceValue) Set(text string) error {
	if len(validation.IsDNS1123Label(text)) > 0 {
		return errors.New("not the name of a namespace; see 'kubectl config get-contexts' for yours")
	}

	*v = namespaceValue(text)
	return nil
}

// checkCopyFlags reports whether a command acts on a copy.
func checkCopyFlags(cmd *cobra.Command, r copies.Request) (isCopy bool, _ error) {
	if !cmd.Flags().Changed("copy") {
		return false, rejectFlags(cmd, "--%s needs --copy", "only", "base", "expires", "create-shared", "copy-namespace")
	}

	if err := rejectFlags(cmd, "--%s cannot be used with --copy", "out", "plan", "checksum", "orphan"); err != nil {
		return true, err
	}
	if err := checkSelectionFlags(cmd, r.Select); err != nil {
		return true, err
	}
	return true, copies.ValidateName(r.Name)
}

// rejectFlags returns a usage error for the first of the flags that is set.
func rejectFlags(cmd *cobra.Command, format string, names ...string) error {
	for _, name := range names {
		if cmd.Flags().Changed(name) {
			return terminal.UsageError(fmt.Sprintf(format, name))
		}
	}
	return nil
}

// getCopies is `writ get copies`.
func (a *app) getCopies(cmd *cobra.Command, names []string, namespace, output string) error {
	if err := rejectFlags(cmd, "--%s cannot be used with copies", "namespace", "selector", "watch", "prometheus"); err != nil {
		return err
	}
	if output != "" && output != "json" && output != "yaml" && output != "name" {
		return terminal.UsageError("copies support -o text, json, yaml and name")
	}
	return a.withCatalog(cmd.Context(), namespace, func(c *copies.Catalog) error { return c.Print(cmd.Context(), names, output) })
}

// copyDeletion has the flags with which writ delete removes copies.
type copyDeletion struct {
	name, namespace      string
	expired, mayBeAbsent bool
}

func (d *copyDeletion) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&d.name, "copy", "", "remove the copy that has this `name` or namespace, with its data")
	f.BoolVar(&d.expired, "expired", false, "remove all copies that are past their expiry, with their data")
	f.BoolVar(&d.mayBeAbsent, "ignore-not-found", false, "with --copy, succeed if there is no such copy")
	registerCopyNamespace(cmd, &d.namespace, "with --copy or --expired, look only for the copy that runs in this existing `namespace`")
}

func (a *app) deleteCopies(cmd *cobra.Command, args []string, d copyDeletion, o deploy.Options) error {
	if len(args) > 0 || d.expired && cmd.Flags().Changed("copy") {
		return terminal.UsageError("pass only one of a release, --copy and --expired")
	}
	if err := rejectFlags(cmd, "--%s cannot be used with copies", "namespace", "orphan", "claim"); err != nil {
		return err
	}

	ctx := cmd.Context()
	if d.expired {
		return a.withCatalog(ctx, d.namespace, func(c *copies.Catalog) error { return c.RemoveExpired(ctx, o) })
	}
	if err := copies.ValidateName(d.name); err != nil {
		return err
	}
	return a.withCatalog(ctx, d.namespace, func(c *copies.Catalog) error { return c.Remove(ctx, d.name, d.mayBeAbsent, o) })
}

func (a *app) withCatalog(ctx context.Context, namespace string, run func(*copies.Catalog) error) error {
	c, err := copies.OpenCatalog(ctx, a.cluster, namespace)
	if err != nil {
		return err
	}
	defer c.Close()
	return run(c)
}
