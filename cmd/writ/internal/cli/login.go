package cli

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/logins"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

func (a *app) loginCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "login",
		Short: "Issue, list and revoke the kubeconfigs of people",
		Long: `A login is one person's kubeconfig, with a role, namespaces and an expiry. The cluster
stores only the hash of its secret. History and the audit log show the user login:NAME.`,
		Example: "  writ login create alice --role edit -n shop\n  writ login list\n  writ login revoke alice",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.loginCreateCmd(), a.loginListCmd(), a.loginRevokeCmd(), a.loginRotateAdminCmd())
	return cmd
}

func (a *app) loginCreateCmd() *cobra.Command {
	var request logins.Request
	var ttl, output string
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Issue a kubeconfig for a person",
		Long: `Store a login for the person NAME, and write its kubeconfig to a file that only you can
read. The file is the only copy of the credential. You must hold the rights that you issue.

Of the default roles, only cluster-admin in all namespaces may create logins. A login with
fewer rights cannot issue one that outlasts it.`,
		Example: `  writ login create alice --role edit -n shop,shop-staging
  writ login create bob --role cluster-admin -A --ttl 30d
  writ login create alice --role view -n shop --replace`,
		Args: cobra.ExactArgs(1),
		PreRunE: func(_ *cobra.Command, args []string) error {
			lifetime, err := logins.ParseLifetime(ttl)
			if err != nil {
				return terminal.Usagef("--ttl: %v", err)
			}

			request.Lifetime = lifetime
			request.Name = args[0]
			request.File = cmp.Or(request.File, request.Name+".kubeconfig")
			return validateLoginFlags(request)
		},
		RunE: a.withClient(func(ctx context.Context, c *client.Client, _ []string) error {
			issued, err := logins.Issue(ctx, c, request)
			if err != nil {
				return err
			}
			if output != "" {
				return a.ui.Encode(output, issued)
			}

			_, err = fmt.Fprintf(a.out, "login %s issued for %s until %s; give %s to that person\n", issued.Name, issued.Server, issued.Expires.Format(time.RFC3339), issued.File)
			return err
		}),
	}

	flags := cmd.Flags()
	flags.StringVar(&request.Role, "role", "", "the ClusterRole, such as view, edit, admin or cluster-admin (required)")
	flags.StringSliceVarP(&request.Namespaces, "namespace", "n", nil, "the namespaces in which the role applies; the first is the kubeconfig's default")
	flags.BoolVarP(&request.AllNamespaces, "all-namespaces", "A", false, "apply the role to all namespaces and to cluster-scoped objects")
	flags.StringVar(&ttl, "ttl", "90d", "how long the login is valid, such as 8h or 30d")
	flags.StringVar(&request.File, "file", "", "the kubeconfig to write (default: NAME.kubeconfig)")
	flags.StringVar(&request.Server, "server", "", "the URL in the kubeconfig, such as a load balancer's (default: the server's advertised address)")
	flags.BoolVar(&request.Replace, "replace", false, "revoke the present kubeconfig of this login, and overwrite it")
	flags.BoolVar(&request.KeepBindings, "keep-bindings", false, "accept the role bindings that already name the user login:NAME")
	a.outputFlag(cmd, &output)
	return cmd
}

func validateLoginFlags(r logins.Request) error {
	if err := validateLoginName(r.Name); err != nil {
		return err
	}

	switch {
	case r.Role == "":
		return terminal.Usagef("--role is required: use view, edit, admin, cluster-admin or another ClusterRole")
	case r.AllNamespaces == (len(r.Namespaces) > 0):
		return terminal.Usagef("say where the role applies with either --namespace or --all-namespaces")
	case slices.Contains(r.Namespaces, ""):
		return terminal.Usagef("--namespace has an empty name; use a list such as shop,shop-staging")
	case r.File == "-":
		return terminal.Usagef("--file must be a path; the credential is never printed")
	case r.Server == "":
		return nil
	}

	if server, err := url.Parse(r.Server); err != nil || server.Scheme != "https" || server.Host == "" {
		return terminal.Usagef("--server %q must be a URL such as https://writ.example.com:6443", r.Server)
	}
	return nil
}

func validateLoginName(name string) error {
	if len(validation.IsDNS1123Subdomain(name)) > 0 {
		return terminal.Usagef("invalid login name %q: use lower-case letters, digits, '-' and '.', as in alice or a.smith", name)
	}
	return nil
}

func (a *app) loginListCmd() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List logins, including expired logins",
		Example: "  writ login list\n  writ login list -o json",
		Args:    cobra.NoArgs,
		RunE: a.withClient(func(ctx context.Context, c *client.Client, _ []string) error {
			all, err := logins.List(ctx, c)
			if err != nil {
				return err
			}
			if output != "" {
				return a.ui.Encode(output, all)
			}

			w := tabwriter.NewWriter(a.out, 0, 0, 3, ' ', 0)
			fmt.Fprintln(w, "NAME\tROLE\tNAMESPACES\tEXPIRES\tSTATUS")
			for _, l := range all {
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", l.Name, l.Role, l.DescribeNamespaces(), l.Expires.Format(time.RFC3339), l.Status)
			}
			return w.Flush()
		}),
	}
	a.outputFlag(cmd, &output)
	return cmd
}

func (a *app) loginRevokeCmd() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:     "revoke NAME",
		Aliases: []string{"delete", "rm"},
		Short:   "Revoke a login, and end its open watches and streams",
		Example: "  writ login revoke alice",
		Args:    cobra.ExactArgs(1),
		PreRunE: func(_ *cobra.Command, args []string) error { return validateLoginName(args[0]) },
		RunE: a.withClient(func(ctx context.Context, c *client.Client, args []string) error {
			if err := logins.Revoke(ctx, c, args[0]); err != nil {
				return err
			}
			if output != "" {
				return a.ui.Encode(output, map[string]string{"name": args[0], "status": "revoked"})
			}

			_, err := fmt.Fprintf(a.out, "login %s revoked\n", args[0])
			return err
		}),
		ValidArgsFunction: a.completeFirstName(api.LoginKind),
	}
	a.outputFlag(cmd, &output)
	return cmd
}

func (a *app) loginRotateAdminCmd() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "rotate-admin",
		Short: "Revoke and replace the administrator's kubeconfigs",
		Long: `Revoke every server's admin.kubeconfig and remote.kubeconfig, and all copies of them. Each
server writes new kubeconfigs to its data directory within seconds, or when it returns. Logins
stay valid.`,
		Example: "  writ login rotate-admin",
		Args:    cobra.NoArgs,
		RunE: a.withClient(func(ctx context.Context, c *client.Client, _ []string) error {
			warnings, err := logins.RotateAdmin(ctx, c)
			if err != nil {
				return err
			}

			for _, warning := range warnings {
				a.ui.Warnf("%s", warning)
			}
			if output != "" {
				return a.ui.Encode(output, map[string]string{"status": "revoked"})
			}

			_, err = fmt.Fprintln(a.out, "the administrator's kubeconfigs are revoked; each server writes new kubeconfigs to its data directory")
			return err
		}),
	}
	a.outputFlag(cmd, &output)
	return cmd
}
