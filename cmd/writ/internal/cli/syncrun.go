package cli

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/destination"
	"github.com/writ-dev/writ/cmd/writ/internal/quickstart"
)

func (a *app) syncRunCmd() *cobra.Command {
	var f syncFlags
	var follow bool
	cmd := &cobra.Command{
		Use:   "run [NAME...]",
		Short: "Sync Sources from here, once or for as long as this runs",
		Long: `Does what the server does with Sources, in this process: for a server that is started with
--sync=false, or that cannot reach the repositories. Without NAME it syncs every Source of
the namespace. The exit code is 1 when one of them is not applied then.

With --follow it goes on, for all namespaces, until it is interrupted.`,
		Example: `  writ sync run shop
  writ sync run --follow`,
		RunE: func(cmd *cobra.Command, names []string) error {
			if follow && (len(names) > 0 || f.output != "") {
				return usageError{errors.New("--follow is for all Sources, and goes without NAME and -o")}
			}
			return a.onSources(cmd, &f, func(ctx context.Context, c *client.Client) error {
				cache, err := cacheHome()
				if err != nil {
					return err
				}
				// Each cluster has its own Sources.
				dir := filepath.Join(cache, "sync", url.QueryEscape(c.URL()))
				if system, err := c.Get(ctx, api.Namespace.Key("", "kube-system")); err == nil {
					dir = filepath.Join(cache, "sync", system.Meta().UID)
				} else if !apierrors.IsForbidden(err) {
					return err
				}
				loop, err := gitsync.New(gitsync.Options{Dir: dir, AllowFile: true, Render: sourceRenderer{destination.Syncer{Server: c.URL()}}.renderSource})
				if err != nil {
					return err
				}
				if follow {
					quickstart.Stay()
					fmt.Fprintln(a.err, "syncing until Ctrl-C")
					return loop.Run(ctx, c, a.logger(true))
				}
				return a.syncOnce(ctx, c, loop, names, f)
			})
		},
	}
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "go on until interrupted")
	a.syncRegister(cmd, &f)
	return cmd
}

func (a *app) syncOnce(ctx context.Context, c *client.Client, loop *gitsync.Loop, names []string, f syncFlags) error {
	if len(names) == 0 {
		if names = namesOf(ctx, c, api.SourceKind, f.namespace); len(names) == 0 {
			return errNoSources
		}
	}
	all, ready := []*api.Source{}, true
	for _, name := range names {
		if _, err := sourceNamed(ctx, c, f.namespace, name); err != nil {
			return err
		}
		if err := loop.Sync(ctx, c, api.SourceKind.Key(f.namespace, name)); err != nil {
			return err
		}
		s, err := sourceNamed(ctx, c, f.namespace, name)
		if err != nil {
			return err
		}
		if f.output == "" {
			if len(all) > 0 {
				fmt.Fprintln(a.out)
			}
			a.describeSource(a.out, s)
		}
		all = append(all, s)
		ready = ready && (s.Spec.Suspend || meta.IsStatusConditionTrue(s.Status.Conditions, api.SourceReady))
	}
	if f.output != "" {
		if err := a.encode(f.output, map[string]any{"apiVersion": "v1", "kind": "List", "items": all}); err != nil {
			return err
		}
	}
	if !ready {
		return exitError(exitFailed)
	}
	return nil
}
