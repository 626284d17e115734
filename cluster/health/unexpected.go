package health

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/volume"
)

// UnexpectedData is a volume's directory on a node where the cluster expects none. After
// a restore, that is a volume which was moved or created after the backup.
type UnexpectedData struct {
	// Volume is the name of the directory, and of its PersistentVolume if there is one.
	Volume string `json:"volume"`
	Node   string `json:"node"`
	// Claim is NAMESPACE/NAME, or empty if it is unknown.
	Claim string `json:"claim,omitempty"`
	// ExpectedNode is the node of the PersistentVolume, or empty if there is none.
	ExpectedNode string `json:"expectedNode,omitempty"`
	// Record is what the node remembers of the claim, or nil.
	Record *api.VolumeRecord `json:"-"`
}

// Subject names the claim, or the volume if the claim is unknown.
func (d UnexpectedData) Subject() string {
	if d.Claim == "" {
		return "volume " + d.Volume
	}
	return "claim " + d.Claim
}

// Cause says where the data is, and why that is unexpected.
func (d UnexpectedData) Cause() string {
	if d.ExpectedNode == "" {
		return fmt.Sprintf("node %s has its data in %s, a volume that the cluster does not know", d.Node, d.Volume)
	}
	return fmt.Sprintf("node %s has a copy of its data that may be newer, but the cluster expects it on node %s", d.Node, d.ExpectedNode)
}

// Remedy says how to use the data, or to dismiss it.
func (d UnexpectedData) Remedy() string {
	dismiss := fmt.Sprintf("if it is not needed, move %s out of that node's volume directory", d.Volume)
	if d.Claim == "" {
		return "to use it, create a PersistentVolume of that name on that node; " + dismiss
	}
	return fmt.Sprintf("to use it, run 'writ restore BACKUP --key-file FILE --claim %s --prefer node --node %s'; %s", d.Claim, d.Node, dismiss)
}

// ListUnexpectedData compares the volumes with what the agents have reported.
func ListUnexpectedData(volumes []*corev1.PersistentVolume, agents []api.NodeHealth) (found []UnexpectedData) {
	byName := map[string]*corev1.PersistentVolume{}
	for _, v := range volumes {
		byName[v.Name] = v
	}

	for _, agent := range agents {
		for _, name := range agent.Volumes {
			data := UnexpectedData{Volume: name, Node: agent.Name}
			if record, ok := agent.VolumeRecords[name]; ok {
				data.Record = &record
				data.Claim = record.Namespace + "/" + record.Claim
			}

			v := byName[name]
			if v == nil && !isLostVolume(data) || v != nil && isExpectedOn(v, agent.Name) {
				continue
			}

			if v != nil {
				data.ExpectedNode = volume.NodeName(v)
			}
			if v != nil && volume.IsClaimed(v) {
				data.Claim = v.Spec.ClaimRef.Namespace + "/" + v.Spec.ClaimRef.Name
			}
			found = append(found, data)
		}
	}
	return found
}

// isLostVolume tells a directory without a PersistentVolume from one that was retained
// on purpose, and from those that are not volumes.
func isLostVolume(d UnexpectedData) bool {
	if d.Record != nil {
		return !d.Record.Released
	}
	return strings.HasPrefix(d.Volume, "pvc-") || strings.HasPrefix(d.Volume, "restored-")
}

func isExpectedOn(v *corev1.PersistentVolume, node string) bool {
	return volume.NodeName(v) == node || volume.MoveTarget(v) == node || slices.Contains(volume.ListStale(v), node)
}

func checkUnexpectedData(r *Report, f Facts) {
	if f.Volumes == nil {
		return
	}

	for _, agent := range f.Agents {
		if agent.Volumes == nil { // the checks of its node say why
			r.markUnknown(anySubject, "VolumeDataUnexpected")
		}
	}
	for _, d := range ListUnexpectedData(f.Volumes, f.Agents) {
		r.report("VolumeDataUnexpected", subject{text: d.Subject(), node: d.Node}, d.Cause(), d.Remedy())
	}
}
