package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/terminal"
)

func (a *app) backupCmd() *cobra.Command {
	var output, keyFile string
	cmd := &cobra.Command{
		Use: "backup FILE", Short: "Save a running cluster's objects and keys to a file",
		Long: `Save all objects at one revision, with the cluster's CA and token signing keys. Writes
continue meanwhile. FILE gets mode 0600, and replaces an earlier backup only after it has
been verified. Volumes and images are not included.

The file gives full control of the cluster. Encrypt it with a key from 'writ key new'.`,
		Example: "  writ backup cluster.backup\n  writ backup cluster.backup --key-file backup.key", Args: cobra.ExactArgs(1),
		RunE: a.withClient(func(ctx context.Context, c *client.Client, args []string) error {
			if args[0] == "-" || args[0] == "" {
				return terminal.UsageError("FILE must name a file, because the backup is read back to verify it")
			}
			stream, err := c.OpenBackup(ctx)
			if err != nil {
				return err
			}
			defer stream.Close()
			info, err := server.BackupFile{Path: args[0], KeyFile: keyFile}.Save(stream)
			if err != nil {
				return err
			}
			if output != "" {
				return a.ui.Encode(output, info)
			}
			if !info.Encrypted {
				a.ui.Step("note", "the backup contains all Secrets and the CA key; --key-file encrypts it")
			}
			_, err = fmt.Fprintf(a.out, "saved revision %d to %s\n", info.Revision, info.File)
			return err
		}),
	}
	cmd.Flags().StringVar(&keyFile, "key-file", "", "encrypt the backup with the first key of this file")
	a.outputFlag(cmd, &output)
	return cmd
}

func (a *app) restoreCmd() *cobra.Command {
	var o server.Options
	var output, keyFile string
	cmd := &cobra.Command{
		Use: "restore FILE --data DIR", Short: "Create a server's data directory from a backup",
		Long: `Verify a backup and restore it into a new or empty directory, as a cluster of one server.
Stop all servers of the old cluster, run 'writ server --data DIR', and join the others with
empty directories. The CA is unchanged, so kubeconfigs and node identities stay valid.`,
		Example: "  writ restore cluster.backup --data data", Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			info, err := server.BackupFile{Path: args[0], KeyFile: keyFile}.Restore(o)
			if err != nil {
				return err
			}
			if output != "" {
				return a.ui.Encode(output, info)
			}
			_, err = fmt.Fprintf(a.out, "restored revision %d of %s into %s\n", info.Revision, info.Created.Format(time.RFC3339), o.Data)
			return err
		},
	}
	registerDataFlags(cmd, &o)
	cmd.Flags().StringVar(&keyFile, "key-file", "", "key file that the backup was encrypted with")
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
