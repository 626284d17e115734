package cli

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/render/cache"
)

func (a *app) cacheCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cache",
		Short: "Manage the evaluation cache",
		Long: `Evaluation results are cached until a dependency changes: a file, a directory listing, a
previously missing file, an input, or Writ itself. The cache is in $WRIT_CACHE or the
user's cache directory, and is trimmed to 512 MiB automatically. Recently rendered Git
revisions are stored next to it.

Results are encrypted. The key is cache.key in $XDG_STATE_HOME/writ, by default
~/.local/state/writ.`,
		Example: `  writ cache stats
  writ cache clean`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	var output string
	stats := &cobra.Command{
		Use: "stats", Short: "Print the location and size of the cache", Example: "  writ cache stats -o json", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			c, err := host.OpenCache()
			if err != nil {
				return err
			}
			s, err := c.Stats()
			if err != nil {
				return err
			}
			trees, err := host.RevisionsDir()
			if err != nil {
				return err
			}
			revisions := len(git.ListCachedRevisions(trees))
			if output != "" {
				return a.ui.Encode(output, struct {
					cache.Stats
					Revisions int `json:"revisions"`
				}{s, revisions})
			}
			_, err = fmt.Fprintf(a.out, "%s: %d entries, %.1f MiB of %d\n%s: %s\n", s.Dir, s.Entries, float64(s.Bytes)/(1<<20), cache.MaxSize>>20, trees, phrase.Count(revisions, "Git revision"))
			return err
		},
	}
	a.outputFlag(stats, &output)
	cmd.AddCommand(stats, &cobra.Command{
		Use: "clean", Short: "Clear the cache", Example: "  writ cache clean", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			c, err := host.OpenCache()
			if err != nil {
				return err
			}
			trees, err := host.RevisionsDir()
			if err != nil {
				return err
			}
			err = c.Clean()
			for _, t := range git.ListCachedRevisions(trees) {
				err = errors.Join(err, os.RemoveAll(t.Path))
			}
			return err
		},
	})
	return cmd
}
