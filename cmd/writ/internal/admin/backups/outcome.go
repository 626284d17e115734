package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cluster/volume"
)

// Outcome is what becomes of the saved data of a volume.
type Outcome string

const (
	// Restored data has gone to a volume that had none.
	Restored Outcome = "restored"
	// Replaced data has taken the place of other data, which is now a claim of its own.
	Replaced Outcome = "replaced"
	// Kept means that the live data continues the saved data.
	Kept Outcome = "kept"
	// KeptByChoice means that the user prefers other data to the saved data.
	KeptByChoice Outcome = "kept-by-choice"
	// LeftOut data is not in the cluster, and fails the restore.
	LeftOut Outcome = "left-out"
)

// VolumeOutcome is the outcome of one saved volume. After a dry run, it is a forecast.
type VolumeOutcome struct {
	// Claim is the saved claim as NAMESPACE/NAME, if the volume was bound.
	Claim string `json:"claim,omitempty"`
	// Volume is the live PersistentVolume, if there is one.
	Volume  string  `json:"volume,omitempty"`
	Node    string  `json:"node,omitempty"`
	Outcome Outcome `json:"outcome"`
	// Reason says why the data is left out, and what to do.
	Reason string `json:"reason,omitempty"`
	// KeptClaim is the new claim, in the same namespace, that has the replaced data.
	KeptClaim string `json:"keptClaim,omitempty"`
	// Pods are restarted for a replacement.
	Pods []string `json:"pods,omitempty"`

	description string
}

func (o VolumeOutcome) writesData() bool { return o.Outcome == Restored || o.Outcome == Replaced }

func (o VolumeOutcome) leaveOut(format string, args ...any) VolumeOutcome {
	o.Outcome = LeftOut
	o.Reason = fmt.Sprintf(format, args...)
	o.KeptClaim = ""
	o.Pods = nil
	return o
}

// liveClaim is what the cluster has in the place of a saved volume.
type liveClaim struct {
	// claim and volume are nil if they do not exist.
	claim  *corev1.PersistentVolumeClaim
	volume *corev1.PersistentVolume
	// state is nil if there is no volume, or its Node was deleted.
	state *api.VolumeState
	// pods use the claim, and have not ended.
	pods []*corev1.Pod
	// err is why any of the above is unknown.
	err error
}

// isSelectable reports whether a saved volume had data, even if the backup lacks that data.
func isSelectable(saved server.BackupVolume) bool {
	return saved.HasData() || (isOmitted(saved) && saved.Volume.Annotations[volume.StateAnnotation] != "")
}

// decideOutcome decides, for every mode, what becomes of a selectable volume. It changes nothing.
// mayCreate says that the restore creates the claim if it is gone.
func (r *restorer) decideOutcome(saved server.BackupVolume, live liveClaim, mayCreate bool) VolumeOutcome {
	o := VolumeOutcome{Claim: saved.Claim, description: describe(saved)}
	if r.o.As != "" {
		o.description += " as " + r.o.As
	}
	v := live.volume
	if v != nil {
		o.Volume = v.Name
		o.Node = volume.NodeName(v)
	}

	hasData := live.state != nil && live.state.Exists
	isOwn := v != nil && isMeantFor(v, saved)
	hasLostOtherData := v != nil && !isOwn && !hasData && v.Annotations[volume.StateAnnotation] != ""

	switch {
	case live.err != nil:
		return o.leaveOut("%v", live.err)
	case live.claim != nil && live.claim.DeletionTimestamp != nil:
		return o.leaveOut("the claim is being deleted; stop its pods, wait until it is gone, and run: %s", r.formatCommand(saved))
	case r.o.As != "" && live.claim != nil && !isOwn:
		return o.leaveOut("another claim has the name %s; delete it, or choose another name with --as", r.o.As)
	case r.o.As != "" && hasData:
		return o.leaveOut("the claim %s has data; delete it, or choose another name with --as", r.o.As)
	case hasData && r.result.isAdopted(o):
		o.Outcome = KeptByChoice
		return o
	case hasData && !r.o.Replace && continuesBackup(v, saved, r.result.BackupInfo):
		o.Outcome = Kept
		return o
	case hasData && r.o.Prefer == preferNode:
		o.Outcome = KeptByChoice
		return o
	case !saved.HasData():
		return o.leaveOut("the backup lacks its data, and %s", r.explainUnsaved(saved, hasData))
	case live.claim == nil && v == nil && !mayCreate:
		return o.leaveOut("it is not in this cluster; to create it again, %s", r.suggestCommand(saved))
	case hasData && !r.o.Replace:
		return o.leaveOut("its data is unrelated to the backup, for example because it was deleted and created again; to restore the backup's data and keep the present data as a new claim, %s", r.suggestCommand(saved, "--replace"))
	case hasLostOtherData && !r.o.Replace:
		return o.leaveOut("it has another volume, whose data is missing; use a newer backup, or %s", r.suggestCommand(saved, "--replace"))
	}

	if err := r.checkWritable(saved, live); err != nil {
		return o.leaveOut("%v", err)
	}
	o.Outcome = Restored
	if hasData {
		o.Outcome = Replaced
		for _, p := range live.pods {
			o.Pods = append(o.Pods, p.Name)
		}
	}
	return o
}

// checkWritable fails if something is known to keep the saved data from its volume.
func (r *restorer) checkWritable(saved server.BackupVolume, live liveClaim) error {
	if err := r.checkNewest(saved); err != nil {
		return err
	}
	if live.volume == nil {
		return nil
	}

	node := volume.NodeName(live.volume)
	switch {
	case live.state == nil && r.o.Node == "":
		return newMissingNodeError(node)
	case live.state == nil:
		return nil
	case !live.state.Exists:
	case volume.MoveTarget(live.volume) != "":
		return fmt.Errorf("it is moving to node %s; try again afterwards", volume.MoveTarget(live.volume))
	default:
		if err := volume.CheckRestartable(live.pods); err != nil {
			return err
		}
	}
	return volume.CheckSpace(node, saved.Bytes, live.state.FreeBytes)
}

// explainUnsaved says what a claim has whose data the backup lacks, and what to do.
func (r *restorer) explainUnsaved(saved server.BackupVolume, hasData bool) string {
	if hasData {
		return "the claim keeps its present data; use a full backup with --claim " + cmp.Or(saved.Claim, "NAMESPACE/NAME") + " --replace"
	}
	if other, ok := r.findOtherCopy(saved.Name, ""); ok {
		return "node " + other.Node + " has a copy; use it with --volumes --prefer node"
	}
	return "so does the cluster; use a full backup with --claim " + cmp.Or(saved.Claim, "NAMESPACE/NAME") + ", or delete the claim and its pods to start empty"
}

func (r *restorer) suggestCommand(saved server.BackupVolume, flags ...string) string {
	if saved.Claim == "" {
		return "use --claim with a backup in which it was bound"
	}
	return "run: " + r.formatCommand(saved, flags...)
}

// suggestRetry names only the unfinished claim of a replacement, because the same command
// would replace the finished claims again.
func (r *restorer) suggestRetry(saved server.BackupVolume) string {
	if r.o.Replace {
		return "to try again, " + r.suggestCommand(saved, "--replace")
	}
	return "run this command again"
}

// describeCause does not blame the server for the user's interrupt.
func describeCause(ctx context.Context, err error) string {
	if errors.Is(ctx.Err(), context.Canceled) {
		return "the restore was interrupted"
	}
	return fmt.Sprint(err)
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// formatCommand returns the shell command that restores one claim from the same backup into
// the same cluster.
func (r *restorer) formatCommand(saved server.BackupVolume, flags ...string) string {
	words := []string{"writ", "restore", r.result.File}
	if r.o.KeyFile != "" {
		words = append(words, "--key-file", r.o.KeyFile)
	}
	words = append(words, r.o.ClusterFlags...)
	if r.o.Node != "" {
		words = append(words, "--node", r.o.Node)
	}
	words = append(words, "--claim", saved.Claim)
	words = append(words, flags...)

	for i, word := range words {
		if !plainWord.MatchString(word) {
			words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}
