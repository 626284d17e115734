package cli

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/internal/seal"
)

func (a *app) keyCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "key",
		Short: "Manage the keys that encrypt server data at rest",
		Long: `The server encrypts its Raft log and snapshots at rest with the first key in its key file.
It creates DATA/encryption.key unless 'writ server --encryption-key-file' is set. Store
the key file separately from data backups.

Keys can be rotated whether or not the server is running. Within 30 seconds, a running
server re-encrypts its data with the new key and logs that the old keys can be pruned.
Each server has its own key file; 'writ status' shows the key that each one uses.`,
		Example: `  writ key rotate data/encryption.key
  writ key list data/encryption.key
  writ key prune data/encryption.key`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	var output string
	list := &cobra.Command{
		Use: "list FILE", Aliases: []string{"ls"}, Short: "List the keys in a key file, active key first", Example: "  writ key list data/encryption.key", Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			r, err := seal.OpenFile(args[0])
			if err != nil {
				return err
			}
			var names []string
			for _, id := range r.IDs() {
				names = append(names, id.String())
			}
			if output != "" {
				return a.ui.Encode(output, map[string]any{"sealing": names[0], "keys": names})
			}
			for i, n := range names {
				what := "decrypts older data"
				if i == 0 {
					what = "encrypts"
				}
				if _, err := fmt.Fprintf(a.out, "%s  %s\n", n, what); err != nil {
					return err
				}
			}
			return nil
		},
	}
	a.outputFlag(list, &output)
	cmd.AddCommand(&cobra.Command{
		Use: "new FILE", Short: "Create a key file with one key", Example: "  writ key new /etc/writ/encryption.key", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := git.Exclude(cmd.Context(), args[0]); err != nil {
				return err
			}

			id, err := seal.CreateFile(args[0])
			if err == nil {
				_, err = fmt.Fprintln(a.out, id)
			}
			return err
		},
	}, &cobra.Command{
		Use: "rotate FILE", Short: "Add a new active key to a key file", Example: "  writ key rotate data/encryption.key", Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			id, err := seal.Rotate(args[0])
			if err == nil {
				_, err = fmt.Fprintln(a.out, id)
			}
			return err
		},
	}, a.keyPruneCmd(), list)
	return cmd
}

func (a *app) keyPruneCmd() *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use: "prune FILE", Short: "Remove inactive keys from a key file",
		Long: `Remove all keys except the first from FILE. This fails unless the server has re-encrypted
all data with that key, since other data would become unreadable. The check reads the
server's data directory; set --data if FILE is stored elsewhere.`,
		Example: "  writ key prune data/encryption.key\n  writ key prune /etc/writ/encryption.key --data data",
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			n, err := server.PruneKeys(args[0], cmp.Or(data, filepath.Dir(args[0])))
			if err == nil {
				_, err = fmt.Fprintf(a.out, "%d removed\n", n)
			}
			return err
		},
	}
	cmd.Flags().StringVar(&data, "data", "", "server data directory (default: the directory containing FILE)")
	return cmd
}
