package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/lang/diag"
)

// editSource changes a Source, again if somebody else was faster.
func editSource(ctx context.Context, c *client.Client, namespace, name string, edit func(*api.Source) error) (*api.Source, error) {
	for {
		s, err := sourceNamed(ctx, c, namespace, name)
		if err != nil {
			return nil, err
		}
		if s.Annotations == nil {
			s.Annotations = map[string]string{}
		}
		if err := edit(s); err != nil {
			return nil, err
		}
		o, err := api.Encode(api.SourceKind, s)
		if err != nil {
			return nil, err
		}
		if o, err = c.Update(ctx, o); apierrors.IsConflict(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		return api.Decode[api.Source](o)
	}
}

// editing is a verb that changes a Source, and waits for what comes of it.
func (a *app) editing(cmd *cobra.Command, edit func(*api.Source, []string) error) *cobra.Command {
	var f syncFlags
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.onSources(cmd, &f, func(ctx context.Context, c *client.Client) error {
			mark := syncMark()
			_, err := editSource(ctx, c, f.namespace, args[0], func(s *api.Source) error {
				s.Annotations[api.AnnotationSync] = mark
				return edit(s, args[1:])
			})
			if err != nil {
				return err
			}
			return a.outcome(ctx, c, f.namespace, args[0], mark, f)
		})
	}
	a.syncRegister(cmd, &f)
	f.waits(cmd)
	return cmd
}

func (a *app) syncNowCmd() *cobra.Command {
	return a.editing(&cobra.Command{
		Use:   "now NAME",
		Short: "Sync at once, and show what comes of it",
		Long: `Fetches the repository of the Source NAME now, instead of when its interval is over, and
waits until it is applied, or it is known why not: then the exit code is 1.`,
		Example: `  git push && writ sync now shop`,
		Args:    cobra.ExactArgs(1),
	}, func(*api.Source, []string) error { return nil })
}

func (a *app) syncApproveCmd() *cobra.Command {
	return a.editing(&cobra.Command{
		Use:   "approve NAME [APPROVAL]",
		Short: "Let a plan go that waits for approval",
		Long: `Approves what 'writ sync status NAME' shows as waiting: these documents and these reasons,
and no others. With APPROVAL, the value that the status shows, it must still be that.`,
		Example: `  writ sync status shop
  writ sync approve shop`,
		Args: cobra.RangeArgs(1, 2),
	}, func(s *api.Source, args []string) error {
		p := s.Status.Pending
		switch {
		case p == nil:
			return diag.List{{Code: "SYNC", Message: fmt.Sprintf("nothing of source %s/%s waits for approval", s.Namespace, s.Name), Hint: "see 'writ sync status " + s.Name + inNamespace(s.Namespace) + "'"}}
		case len(args) == 1 && args[0] != p.Approval:
			return diag.List{{Code: "SYNC", Message: fmt.Sprintf("what waits is %s, not %s", p.Approval, args[0]), Hint: "look at it again with 'writ sync status " + s.Name + inNamespace(s.Namespace) + "'"}}
		}
		s.Annotations[api.AnnotationApprove] = p.Approval
		return nil
	})
}

func (a *app) syncSuspendCmd(suspend bool) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "resume NAME",
		Short:   "Sync again after a suspension, and show what comes of it",
		Example: `  writ sync resume shop`,
		Args:    cobra.ExactArgs(1),
	}
	if suspend {
		cmd.Use, cmd.Short = "suspend NAME", "Leave everything as it is until it is resumed"
		cmd.Example = `  writ sync suspend shop    # and change what you like by hand`
	}
	return a.editing(cmd, func(s *api.Source, _ []string) error {
		s.Spec.Suspend = suspend
		return nil
	})
}
