package cli

import (
	"cmp"
	"context"
	"fmt"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
)

func (a *app) historyCmd() *cobra.Command {
	var namespace, output string
	var all bool
	cmd := &cobra.Command{
		Use:   "history [RELEASE]",
		Short: "Show the revision history of a release",
		Long: `List the retained revisions of RELEASE, or of all releases in the namespace, newest first,
with their outcome (succeeded, failed or unknown), time, author and sources. Compare two
with 'writ diff RELEASE REV1 REV2', or restore one with 'writ rollback RELEASE REV'.`,
		Example: `  writ history
  writ history shop-prod -n shop -o json`,
		ValidArgsFunction: a.completeFirstName(api.ReleaseKind),
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if all && len(args) > 0 {
				return errNameInAllNamespaces
			}
			if all {
				namespace = "default" // do not search for it
			}
			c, err := a.cluster.ForReading().ConnectToRelease(cmd.Context(), &namespace, cmd.Flags().Arg(0))
			if err != nil {
				return err
			}
			defer c.Close()
			if all {
				namespace = ""
			}
			releases, err := deploy.FindReleases(cmd.Context(), c, namespace, cmd.Flags().Arg(0))
			if err != nil {
				return err
			}
			return a.history(cmd.Context(), c, releases, all, output)
		},
	}
	a.outputFlag(cmd, &output)
	a.namespaceFlag(cmd, &namespace)
	allNamespacesFlag(cmd, &all)
	a.targetFlag(cmd)
	return cmd
}

// entry is one revision of a release.
type entry struct {
	Namespace string `json:"namespace"`
	Release   string `json:"release"`
	// Revision is the number in the release's history.
	Revision  int64     `json:"revision"`
	AppliedAt time.Time `json:"appliedAt"`
	// AppliedBy is the user who applied the revision.
	AppliedBy string `json:"appliedBy,omitempty"`
	// Author is the user whose rights limit a rollback to the revision. It is absent for
	// administrators, and on Kubernetes.
	Author string `json:"author,omitempty"`
	// Source says where the documents came from, such as a Git commit.
	Source string `json:"source,omitempty"`
	// Digest identifies the documents.
	Digest string `json:"digest"`
	// Rollback is the number of the revision that this revision has restored.
	Rollback int64 `json:"rollback,omitempty"`
	// Inputs are the values of the inputs that are not secret.
	Inputs map[string]string `json:"inputs,omitempty"`
	// Summary counts the changes of the last plan. If the apply was resumed, as sync does after
	// each wave, the counts omit what was already written.
	Summary api.PlanSummary `json:"summary"`
	// Outcome says whether the revision became ready.
	Outcome api.Outcome `json:"outcome"`
	// Unpruned counts the removed objects that the release still has.
	Unpruned int `json:"unpruned,omitempty"`
}

func (a *app) history(ctx context.Context, c api.Client, releases []deploy.ReleaseName, all bool, output string) error {
	entries := []entry{}
	for _, release := range releases {
		revisions, err := apply.History(ctx, c, release.Namespace, release.Name)
		if err != nil {
			return err
		}
		for i, r := range revisions {
			s := r.Spec
			unpruned := 0
			if i == 0 && s.Summary.Deleted > 0 {
				keys, err := apply.ListUnpruned(ctx, c, release.Namespace, release.Name)
				if err != nil {
					a.ui.Step("warning", "it is unknown whether the deletions of %s are done: %v", release.Name, err)
				}
				unpruned = len(keys)
			}

			entries = append(entries, entry{release.Namespace, release.Name, s.Revision, s.AppliedAt.UTC(), s.AppliedBy, r.Author(), s.Source, s.Digest, s.Rollback, r.PublicInputs(), s.Summary, r.ReadOutcome(), unpruned})
		}
	}
	if output != "" {
		return a.ui.Encode(output, entries)
	}
	w := tabwriter.NewWriter(a.out, 0, 0, 3, ' ', 0)
	if all {
		fmt.Fprint(w, "NAMESPACE\t")
	}
	fmt.Fprintln(w, "RELEASE\tREVISION\tOUTCOME\tAPPLIED\tBY\tSOURCE\tDIGEST\tDID")
	for _, e := range entries {
		if all {
			fmt.Fprint(w, e.Namespace, "\t")
		}
		fmt.Fprintf(w, "%s\t%d\t%s\t%s\t%s\t%s\t%.19s\t%s\n", e.Release, e.Revision, e.Outcome, e.AppliedAt.Format(time.DateTime), e.describeUser(), cmp.Or(e.Source, "-"), e.Digest, e.did())
	}
	return w.Flush()
}

func (e entry) describeUser() string {
	if e.Author == "" {
		return cmp.Or(e.AppliedBy, "-")
	}
	return cmp.Or(e.AppliedBy, "-") + " as " + e.Author
}

// did is what an application came to, in words.
func (e entry) did() string {
	text := e.Summary.String()
	if e.Rollback > 0 {
		text += fmt.Sprintf(", back to revision %d", e.Rollback)
	}
	if e.Unpruned > 0 {
		text += fmt.Sprintf("; removed objects still in the release: %d", e.Unpruned)
	}
	return text
}
