package health

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/volume"
)

// Volume summarizes a PersistentVolume.
type Volume struct {
	Name string `json:"name"`
	// Subject is that of its problems.
	Subject string                       `json:"subject"`
	Node    string                       `json:"node,omitempty"`
	Phase   corev1.PersistentVolumePhase `json:"phase"`
	// Present is true if the node's agent has reported the volume's directory.
	Present bool `json:"present"`
}

func checkVolumes(r *Report, f Facts) {
	if f.Volumes == nil {
		return
	}

	r.Volumes = []Volume{}
	agents := indexAgents(f)
	for _, v := range f.Volumes {
		node := volume.NodeName(v)
		about := subject{text: volume.Describe(v)}
		checkMove(r, v, about)
		isPresent := checkData(r, v, about, agents[node])
		r.Volumes = append(r.Volumes, Volume{Name: v.Name, Subject: CleanText(about.text), Node: node, Phase: v.Status.Phase, Present: isPresent})

		isJoined := slices.ContainsFunc(f.Nodes, func(n *corev1.Node) bool { return n.Name == node })
		if node != "" && f.Nodes != nil && !isJoined {
			r.report("VolumeNodeMissing", about, "its node "+node+" is not in the cluster",
				"join that machine again under the same name, or run 'writ drain "+node+" --lost --move-volumes-to NODE --backup BACKUP --key-file FILE'")
		}
	}
}

func checkMove(r *Report, v *corev1.PersistentVolume, about subject) {
	annotate := func(change string) string { return "'kubectl annotate pv " + v.Name + " " + change + "'" }

	if target := volume.MoveTarget(v); target != "" {
		r.report("VolumeMoving", about, "it is moving to node "+target+", which stops its pods", "wait, or cancel the move with "+annotate(volume.MoveAnnotation+"-"))
	} else if cause := v.Annotations[volume.MoveErrorAnnotation]; cause != "" {
		r.report("VolumeMoveFailed", about, "its last move failed: "+cause,
			"fix that and repeat it with "+annotate(volume.MoveAnnotation+"=NODE")+", or dismiss this with "+annotate(volume.MoveErrorAnnotation+"-"))
	} else if v.Annotations[volume.MoveProgressAnnotation] != "" {
		r.report("VolumeMoving", about, "a move has stopped its pods, which are not ready on node "+volume.NodeName(v)+" yet", "wait, or read their Events")
	} else if stale := volume.ListStale(v); len(stale) > 0 {
		r.report("VolumeStaleCopies", about, "an outdated copy may take space on node "+strings.Join(stale, ", "), "start the agent there, and the server deletes the copy")
	}
}

// checkData reports whether the volume's directory is known to be on its node.
func checkData(r *Report, v *corev1.PersistentVolume, about subject, agent *api.NodeHealth) bool {
	if v.Annotations[volume.StateAnnotation] != volume.StateCreated || volume.ShouldDelete(v) {
		return false
	}

	switch {
	case !hasReported(agent): // listed with its node
		r.markUnknown(about, "VolumeDataMissing")
	case agent.Volumes == nil:
		r.AddUnchecked(Volumes, "data of "+about.text, "the agent of node "+agent.Name+" cannot list "+agent.VolumeDisk.Path)
		r.markUnknown(about, "VolumeDataMissing")
	case !slices.Contains(agent.Volumes, v.Name):
		r.report("VolumeDataMissing", about, "its data is missing on node "+agent.Name,
			"run 'writ restore BACKUP --key-file FILE --volumes', or repeat the restore that was interrupted")
	default:
		return true
	}
	return false
}
