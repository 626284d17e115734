package cli

import (
	"cmp"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/nodeagent/runtime/sandbox"
)

func (a *app) imagePullCmd() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "pull NAME",
		Short: "Pull an image from a registry, by tag or digest",
		Long: `Downloads an image into the local store and prints it as NAME@DIGEST. Credentials come
from Docker's config and credential helpers. WRIT_REGISTRY_MIRRORS replaces registries,
as in docker.io=127.0.0.1:5000,*=mirror.example.com.`,
		Example: `  writ image pull redis:8`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			store, err := openImages()
			if err != nil {
				return err
			}
			r, err := store.Pull(cmd.Context(), args[0], image.PullOptions{Progress: func(done, total int64) {
				a.step("pull", "%s  %.1f of %.1f MB", args[0], float64(done)/1e6, float64(total)/1e6)
			}})
			if err != nil {
				return err
			}
			return a.printImage(output, r)
		},
	}
	a.outputFlag(cmd, &output)
	return cmd
}

func (a *app) imagePushCmd() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "push NAME [DESTINATION]",
		Short: "Push a local image to a registry",
		Long: `Uploads an image as DESTINATION, by default under its own name, and prints where it
went as NAME@DIGEST. Credentials and mirrors are those of 'writ image pull'.`,
		Example: `  writ image push shop/web registry.example.com/shop/web:1.0`,
		Args:    cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			store, err := openImages()
			if err != nil {
				return err
			}
			r, err := store.Push(cmd.Context(), args[0], args[len(args)-1])
			if err != nil {
				return err
			}
			return a.printImage(output, r)
		},
	}
	a.outputFlag(cmd, &output)
	return cmd
}

func (a *app) imagePruneCmd() *cobra.Command {
	var output string
	var options image.PruneOptions
	cmd := &cobra.Command{
		Use:     "prune",
		Short:   "Remove pulled images that no container uses",
		Long:    `Removes unused pulled images and prints their names. Built and loaded images stay.`,
		Example: `  writ image prune --unused-for 72h`,
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if done, err := rerunWithSubordinateIDs(); done {
				return err
			}
			store, err := openImages()
			if err != nil {
				return err
			}
			removed, err := store.Prune(options)
			if err != nil {
				return err
			}
			if output != "" {
				return a.encode(output, removed)
			}
			for _, r := range removed {
				fmt.Fprintln(a.out, cmp.Or(r.Ref, r.Digest))
			}
			return nil
		},
	}
	a.outputFlag(cmd, &output)
	cmd.Flags().DurationVar(&options.UnusedFor, "unused-for", 0, "keep images that were pulled or used within this time")
	return cmd
}

// rerunWithSubordinateIDs runs the whole command in a user namespace, where it
// can delete files of subordinate IDs. If there can be no such namespace, done
// is false: the command goes on here and reports what it cannot delete.
func rerunWithSubordinateIDs() (done bool, err error) {
	if sandbox.Privileged() || !sandbox.HasSubordinateIDs() {
		return false, nil
	}
	code, err := sandbox.Reenter(os.Args[1:])
	if code != 0 {
		return true, exitError(code)
	}
	return err == nil, nil
}
