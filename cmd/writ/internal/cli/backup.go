package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/backups"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

func (a *app) backupCmd() *cobra.Command {
	var o backups.Options
	var output, retired string
	cmd := &cobra.Command{
		Use: "backup FILE|DIR", Short: "Save a running cluster's objects, keys and volumes",
		Long: `Save all objects at one revision, with the cluster's CA and token signing keys. Writes
continue meanwhile. FILE gets mode 0600, and replaces an earlier backup only after it has
been verified. In a directory, each backup is a new file.

--volumes adds the volumes and the uploaded images. PostgreSQL, MySQL and Redis are dumped
and keep serving; other volumes are copied on their node, and their pods are paused only for
the last changes or, after a warning that the node has no room, for the whole transfer. If a
volume cannot be copied, the rest is saved under a name with "incomplete", and the exit code
is 1.

The file gives full control of the cluster. Encrypt it with a key from 'writ key new'.

FILE may be s3://BUCKET/KEY, and DIR s3://BUCKET/PREFIX/; both need --key-file. Set
AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION, and for storage other than Amazon's
AWS_ENDPOINT_URL. Any other URL or HOST:PATH is rejected.

AWS_SESSION_TOKEN, AWS_DEFAULT_REGION, AWS_ENDPOINT_URL_S3, AWS_CA_BUNDLE and
AWS_MAX_ATTEMPTS (5) are read too. Without keys in variables, the profile AWS_PROFILE gives
the keys, and region, endpoint_url, services and ca_bundle unless a variable is set. It is read
from ~/.aws/credentials and ~/.aws/config, or AWS_SHARED_CREDENTIALS_FILE and AWS_CONFIG_FILE.
Roles, SSO and credential_process are not supported. The default region is us-east-1.

On S3, a backup is verified during its upload and read back afterwards. In DIR it counts
once it has a marker, NAME.verified-complete or NAME.verified-incomplete. An incomplete
backup to FILE is discarded and made again as FILE.incomplete.

A restore needs s3:ListBucket and s3:GetObject. A backup also needs s3:PutObject,
s3:DeleteObject, s3:AbortMultipartUpload and s3:ListBucketMultipartUploads.

With --schedule, the command keeps running, makes each backup that is due, and repeats a
failed backup. Each destination has its own record, which 'writ status' shows with an ID.
A schedule that has stopped is a problem there until you retire it.

A backup stays if any of the --keep flags keeps it, or if a schedule for the same directory
does. Days, weeks and months are in UTC, and count only if they have a backup. Full,
incomplete and object-only backups count separately, as do the backups of each cluster.
The number in a name decides the order.`,
		Example: `  writ backup cluster.backup --volumes --key-file backup.key
  writ backup backups/ --volumes --key-file backup.key --schedule @daily --keep-daily 7 --keep-weekly 4
  writ backup s3://acme-backups/prod/ --volumes --key-file backup.key --keep 7
  writ backup --retire 3fa1c09e`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("retire") {
				return cobra.NoArgs(cmd, args)
			}
			if err := cobra.ExactArgs(1)(cmd, args); err != nil {
				return err
			}
			return backups.CheckLocation(args[0])
		},
		RunE: a.withClient(func(ctx context.Context, c *client.Client, args []string) error {
			if len(args) == 0 {
				return backups.Retire(ctx, a.ui, c, retired)
			}

			o.Path = args[0]
			return backups.Run(ctx, a.ui, c, o, func(info server.BackupInfo) error {
				if output != "" {
					return a.ui.Encode(output, info)
				}
				return backups.PrintSaved(a.out, a.ui, info)
			})
		}),
	}
	f := cmd.Flags()
	f.StringVar(&o.KeyFile, "key-file", "", "encrypt the backup with the first key of this file")
	f.BoolVar(&o.Volumes, "volumes", false, "also save the volumes and the uploaded images (needs --key-file)")
	f.StringVar(&o.Schedule, "schedule", "", "keep running, and back up on this cron schedule, in UTC (needs DIR)")
	f.IntVar(&o.Keep.Last, "keep", 0, "keep this many of the newest backups in DIR, and delete the others (default: keep all)")
	f.IntVar(&o.Keep.Daily, "keep-daily", 0, "keep the newest backup, and the first of each of this many days")
	f.IntVar(&o.Keep.Weekly, "keep-weekly", 0, "keep the newest backup, and the first of each of this many weeks")
	f.IntVar(&o.Keep.Monthly, "keep-monthly", 0, "keep the newest backup, and the first of each of this many months")
	f.StringVar(&retired, "retire", "", "make no backup, but forget the schedule with this `ID` from 'writ status'")
	a.outputFlag(cmd, &output)
	return cmd
}

func (a *app) restoreCmd() *cobra.Command {
	var o backups.RestoreOptions
	var output string
	cmd := &cobra.Command{
		Use: "restore FILE|DIR", Short: "Restore a server's data directory, volumes or objects from a backup",
		Long: `Verify a backup, or the latest complete one in a directory, and restore a part of it.
FILE may be s3://BUCKET/KEY, and DIR s3://BUCKET/PREFIX/, as for 'writ backup'.

--data creates the data directory of a cluster of one server. Stop all servers of the old
cluster, run 'writ server --data DIR', and join the others with empty directories. The CA
is unchanged, so kubeconfigs and node identities stay valid.

--volumes gives a running cluster's nodes the volumes that they lack, and --claim one of
them. With --as, the data goes to a new claim. If another node has a copy that may be
newer, choose between it and the backup with --prefer.

--namespace restores one namespace with its volumes into a running cluster, and --object
single objects. Both show a plan and ask first, and delete nothing.

A claim that has data keeps it. If the backup holds other data than an earlier state of
that claim, for example because the claim was deleted and created again, the backup's data
is left out. Whenever data is left out, the rest is restored and the exit code is 1, also
with --dry-run.

--replace gives the selected claims the backup's data, and restarts their pods. The present
data of each becomes a new claim, NAME-replaced-TIME. It shows a plan and asks first.

Workflow runs, Jobs and canaries that were unfinished in the backup are held until you
resume or abandon them, and schedules do not catch up.

If --data is interrupted, empty the directory and start again. Files that root restores
belong to the owner of that directory, or of its parent if it is new.`,
		Example: `  writ restore cluster.backup --key-file backup.key --data data --new-nodes
  writ restore cluster.backup --key-file backup.key --volumes
  writ restore cluster.backup --key-file backup.key --claim shop/api-db --as api-old
  writ restore cluster.backup --key-file backup.key -n shop --replace
  writ restore cluster.backup --key-file backup.key -n shop --object secret/pay`, Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Path = args[0]
			o.PlanOutput = a.out
			if output != "" {
				o.PlanOutput = a.err
			}

			for _, name := range []string{"kubeconfig", "context"} {
				if flag := cmd.Flag(name); flag != nil && flag.Changed {
					o.ClusterFlags = append(o.ClusterFlags, "--"+name, flag.Value.String())
				}
			}

			result, err := backups.Restore(cmd.Context(), a.ui, func() (*client.Client, error) { return a.connectToWrit(cmd, nil) }, o)
			if result.File == "" {
				return err
			}
			if output != "" {
				return errors.Join(a.ui.Encode(output, result), err)
			}
			return errors.Join(result.Print(a.out, a.ui, o), err)
		},
	}
	registerDataFlags(cmd, &o.Server)
	cmd.PreRunE = nil
	f := cmd.Flags()
	f.Lookup("data").Usage = "create this data directory of a server"
	f.StringVar(&o.KeyFile, "key-file", "", "key file that the backup was encrypted with")
	f.BoolVar(&o.NewNodes, "new-nodes", false, "with --data: revoke the nodes' identities, so that empty machines can join under their names")
	f.BoolVar(&o.Volumes, "volumes", false, "restore every volume whose data is missing")
	f.StringVar(&o.Claim, "claim", "", "restore the volume of this NAMESPACE/NAME, and the claim if it is gone")
	f.StringVar(&o.As, "as", "", "with --claim: the name of a new claim in the same namespace")
	f.StringVar(&o.Node, "node", "", "the node for new claims, and for volumes whose Node was deleted")
	f.StringVarP(&o.Namespace, "namespace", "n", "", "restore this namespace, or look for --object in it")
	f.StringSliceVar(&o.Objects, "object", nil, "restore the object `KIND/NAME` (repeatable)")
	f.BoolVar(&o.Replace, "replace", false, "with --claim, --namespace or --object: replace the data of claims, and keep their present data as new claims")
	f.BoolVar(&o.DryRun, "dry-run", false, "with --namespace, --object or --replace: only show the plan")
	f.BoolVarP(&o.Yes, "yes", "y", false, "with --namespace, --object or --replace: do not ask for confirmation")
	f.StringVar(&o.Prefer, "prefer", "", "what to use if a node has data that the cluster does not expect there: node or backup")
	a.outputFlag(cmd, &output)
	return cmd
}

func (a *app) recoverCmd() *cobra.Command {
	var o server.Options
	var output string
	var yes bool
	cmd := &cobra.Command{
		Use: "recover --data DIR", Short: "Make a surviving server a cluster of one after the quorum is lost",
		Long: `Use this only when a majority of the servers is lost for good. Find the survivor with the
highest revision in 'writ status', stop all servers, and recover that one. Then start it
and join the others with empty directories.

Writes that had not reached this server are lost. Never start the other servers with
their old data: a majority of them would form a second cluster.`,
		Example: "  writ recover --data data", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			revision, err := server.Recover(o, func() error {
				if yes {
					return nil
				}
				return a.ui.Confirm("make " + o.Data + " the only server, and lose any writes that it has not received?")
			})
			if err != nil {
				return err
			}
			if output != "" {
				return a.ui.Encode(output, map[string]uint64{"revision": revision})
			}
			_, err = fmt.Fprintf(a.out, "recovered revision %d; %s is now a cluster of one server\n", revision, o.Data)
			return err
		},
	}
	registerDataFlags(cmd, &o)
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	a.outputFlag(cmd, &output)
	return cmd
}

// registerDataFlags is for the commands that work on a stopped server.
func registerDataFlags(cmd *cobra.Command, o *server.Options) {
	cmd.Flags().StringVar(&o.Data, "data", "", "the server's data directory (required)")
	cmd.Flags().StringVar(&o.EncryptionKeyFile, "encryption-key-file", "", "the server's key file for encryption at rest (default: DATA/encryption.key)")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if o.Data == "" {
			return terminal.UsageError("--data DIR is required")
		}
		return nil
	}
}
