package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/drain"
	"github.com/writ-dev/writ/cmd/writ/internal/view/members"
)

func (a *app) drainCmd() *cobra.Command {
	o := drain.Options{RemoveServer: members.Remove}
	cmd := a.nodeCmd("drain", "Cordon a node and evict its pods, or retire a lost machine", func(ctx context.Context, c *client.Client, node string) (drain.Result, error) {
		return drain.Run(ctx, a.ui, c, node, o)
	})
	cmd.Long = `Cordon NODE, evict its pods as fast as their PodDisruptionBudgets allow, and wait until
they are gone. DaemonSet pods stay. 'writ uncordon' returns the node to service.

A pod with a local volume can run nowhere else, so it needs --move-volumes-to or
--leave-volumes. It is down while its volume moves.

--lost retires a machine that is gone for good. It shows a plan and asks first. Then it
removes the machine's server, deletes the Node, and restores its volumes from --backup to
the node of --move-volumes-to. If it is interrupted, run it again.`
	cmd.Example += "\n  writ drain node-2 --lost --move-volumes-to node-1 --backup /mnt/backups --key-file backup.key"
	f := cmd.Flags()
	f.BoolVar(&o.Force, "force", false, "also evict pods that no controller will replace")
	f.BoolVar(&o.DeleteEmptyDirData, "delete-emptydir-data", false, "also evict pods with emptyDir volumes, whose data is lost")
	f.StringVar(&o.MoveVolumesTo, "move-volumes-to", "", "move the node's volumes, and with them their pods, to this node")
	f.BoolVar(&o.LeaveVolumes, "leave-volumes", false, "also evict pods with local volumes, which stay down until 'writ uncordon'")
	f.BoolVar(&o.Lost, "lost", false, "remove a machine that is gone for good, with its server")
	f.StringVar(&o.Backup, "backup", "", "with --lost: restore the volumes from this backup, directory or s3:// URL")
	f.StringVar(&o.KeyFile, "key-file", "", "with --backup: the key file that the backup was encrypted with")
	f.BoolVarP(&o.Yes, "yes", "y", false, "with --lost: do not ask for confirmation")
	f.DurationVar(&o.Timeout, "timeout", 5*time.Minute, "how long to wait for evictions, and for the pods of each moved volume to be ready; 0 waits forever")
	return cmd
}

func (a *app) cordonCmd() *cobra.Command {
	return a.nodeCmd("cordon", "Mark a node as unschedulable", func(ctx context.Context, c *client.Client, node string) (drain.Result, error) {
		return drain.SetUnschedulable(ctx, c, node, true)
	})
}

func (a *app) uncordonCmd() *cobra.Command {
	return a.nodeCmd("uncordon", "Mark a node as schedulable", func(ctx context.Context, c *client.Client, node string) (drain.Result, error) {
		return drain.SetUnschedulable(ctx, c, node, false)
	})
}

// nodeCmd builds a command that acts on one node.
func (a *app) nodeCmd(verb, short string, run func(context.Context, *client.Client, string) (drain.Result, error)) *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use: verb + " NODE", Short: short, Example: "  writ " + verb + " node-2",
		Args: cobra.ExactArgs(1), ValidArgsFunction: a.completeFirstName(api.Node),
		RunE: a.withClient(func(ctx context.Context, c *client.Client, args []string) error {
			result, err := run(ctx, c, args[0])
			if err != nil {
				return err
			}
			if output != "" {
				return a.ui.Encode(output, result)
			}
			if result.Retired {
				_, err = fmt.Fprintf(a.out, "node/%s retired\n", result.Node)
				return err
			}
			if len(result.Stranded) > 0 {
				_, err = fmt.Fprintf(a.out, "node/%s emptied; down until 'writ uncordon %[1]s': %s\n", result.Node, strings.Join(result.Stranded, ", "))
				return err
			}
			_, err = fmt.Fprintf(a.out, "node/%s %sed\n", result.Node, verb)
			return err
		}),
	}
	a.outputFlag(cmd, &output)
	return cmd
}
