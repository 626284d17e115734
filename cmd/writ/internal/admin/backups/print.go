package backups

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

func describe(v server.BackupVolume) string { return volume.Describe(v.Volume) }

func isOmitted(v server.BackupVolume) bool { return v.Method == server.MethodOmitted }

// listNames describes the volumes that match.
func listNames(volumes []server.BackupVolume, matches func(server.BackupVolume) bool) string {
	var names []string
	for _, v := range volumes {
		if matches(v) {
			names = append(names, describe(v))
		}
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// notableDelay is how much newer than a backup's time its data may be without a note.
const notableDelay = 30 * time.Second

// describeDelay returns "" unless a volume was copied much later than the backup began.
func describeDelay(v server.BackupVolume, backup server.BackupInfo) string {
	delay := v.Copied.Sub(backup.Created)
	if !v.HasData() || delay < notableDelay {
		return ""
	}
	return fmt.Sprintf("the data of %s is from %s, %s after the backup began", describe(v), v.Copied.Format(time.RFC3339), delay)
}

// PrintSaved reports a backup, with a line for each volume.
func PrintSaved(out io.Writer, ui *terminal.Printer, info server.BackupInfo) error {
	var text strings.Builder
	for _, v := range info.Volumes {
		size := fmt.Sprintf("%.1f MiB", float64(v.Bytes)/(1<<20))
		switch {
		case v.Method == server.MethodDump:
			fmt.Fprintf(&text, "dumped %s: %s, without a pause\n", describe(v), size)
		case v.Method == server.MethodEmpty && v.Warning == "":
			fmt.Fprintf(&text, "skipped %s: it has no data\n", describe(v))
		case isOmitted(v) && info.HasVolumes:
			fmt.Fprintf(&text, "omitted %s: the backup is incomplete\n", describe(v))
		case v.PausedMillis > 0:
			fmt.Fprintf(&text, "copied %s: %s, with its pods paused for %s\n", describe(v), size, time.Duration(v.PausedMillis)*time.Millisecond)
		case v.Method == server.MethodCopy:
			fmt.Fprintf(&text, "copied %s: %s, with no pod to pause\n", describe(v), size)
		}
		if note := describeDelay(v, info); note != "" {
			ui.Step("note", "%s", note)
		}
		if v.Warning != "" {
			ui.Warnf("%s: %s", describe(v), terminal.Sanitize(v.Warning))
		}
	}
	if info.Images > 0 {
		fmt.Fprintf(&text, "copied uploaded images: %d\n", info.Images)
	}
	for _, problem := range info.ImageErrors {
		ui.Warnf("an uploaded image was left out: %s; apply its project to upload it again", terminal.Sanitize(problem))
	}
	if !info.Encrypted {
		ui.Step("note", "the backup contains all Secrets and the CA key; --key-file encrypts it")
	}
	if omitted := listNames(info.Volumes, isOmitted); omitted != "" && !info.HasVolumes {
		ui.Warnf("the backup leaves out the data of %s; --volumes includes it", omitted)
	}
	_, err := fmt.Fprintf(out, "%ssaved revision %d to %s\n", &text, info.Revision, info.File)
	return err
}

// formatOutcome returns the lines for an outcome. The restore's error reports what is left out.
func formatOutcome(o VolumeOutcome) string {
	switch o.Outcome {
	case Restored:
		return fmt.Sprintf("restored %s on node %s\n", o.description, o.Node)
	case Replaced:
		namespace := parseClaimKey(o.Claim).Namespace
		return fmt.Sprintf("replaced the data of %s on node %s; its earlier data is now the claim %s\n", o.description, o.Node, o.KeptClaim) +
			fmt.Sprintf("  to read that data, mount it in a pod with 'claimName: %s'\n", o.KeptClaim) +
			fmt.Sprintf("  to delete it, run 'kubectl delete pvc %s -n %s'\n", o.KeptClaim, namespace)
	case Kept:
		if o.Claim == "" {
			return fmt.Sprintf("kept %s: node %s has its data\n", o.description, o.Node)
		}
		return fmt.Sprintf("kept %s: node %s has the volume that was backed up, which may hold newer data; to go back to the backup, use --claim %s --replace\n", o.description, o.Node, o.Claim)
	case KeptByChoice:
		return fmt.Sprintf("kept %s: node %s has other data than the backup, as --prefer node allows\n", o.description, o.Node)
	}
	return ""
}

// Print reports a restore.
func (r RestoreResult) Print(out io.Writer, ui *terminal.Printer, o RestoreOptions) error {
	var text strings.Builder
	if r.Committed && !r.Plan.IsEmpty() {
		text.WriteString("restored the objects; 'writ status' shows whether their pods start\n")
	}
	for _, outcome := range r.Outcomes {
		if !o.DryRun && !r.isAdopted(outcome) {
			text.WriteString(formatOutcome(outcome))
		}
	}
	for _, v := range r.Adopted {
		fmt.Fprintf(&text, "adopted %s: it uses the data on node %s\n", terminal.Sanitize(v.description), v.Node)
	}
	if o.Server.Data != "" {
		fmt.Fprintf(&text, "restored revision %d of %s into %s\n", r.Revision, r.Created.Format(time.RFC3339), o.Server.Data)
		for _, h := range r.Held {
			fmt.Fprintf(&text, "held %s, which may have finished since\n  to resume it, %s\n  to abandon it, %s\n", h, h.Resume, h.Abandon)
		}
		for _, schedule := range r.Skipped {
			fmt.Fprintf(&text, "skipped %s\n", schedule)
		}
		for _, login := range r.Logins {
			fmt.Fprintf(&text, "login %[1]s is valid again, until %[2]s; if it was revoked since, run 'writ login revoke %[1]s'\n", login.Name, login.Expires.Format(time.RFC3339))
		}

		ui.Step("note", "the administrator's kubeconfigs of that time are valid again; if they were revoked since, run 'writ login rotate-admin'")
		ui.Step("note", "rotations and revocations after the backup are undone, so the passwords and access of that time are valid again; repeat them, as with 'writ rotate NAME --now'")
		if slices.ContainsFunc(r.Objects, api.SourceKind.Is) {
			ui.Step("note", "sync applies the commits after the backup again, with their hooks; to prevent that, start the server with --sync=false and run 'writ sync suspend NAME'")
		}
		if len(r.Volumes) > 0 {
			ui.Step("note", "pods with claims wait until every node has listed its volumes; delete the Node of a machine that is gone")
		}
		ui.Step("note", "nodes that were added after the backup are unknown, and until they join, their claims can get empty volumes on other nodes; join them first")
		if omitted := listNames(r.Volumes, isOmitted); omitted != "" {
			ui.Warnf("the backup lacks the data of %s", omitted)
		}
		if slices.ContainsFunc(r.Volumes, server.BackupVolume.HasData) {
			ui.Step("next", "start the server, join the nodes under their names, and run this command with --volumes instead of --data")
		}
	}
	_, err := io.WriteString(out, text.String())
	return err
}
