package admission

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// CodeDeprecated is the code of warnings about deprecated APIs, fields and labels.
const CodeDeprecated = "DeprecatedAPI"

// nodeLabels are the labels of nodes that have other names now.
var nodeLabels = map[string]string{
	"beta.kubernetes.io/arch":                  "kubernetes.io/arch",
	"beta.kubernetes.io/instance-type":         "node.kubernetes.io/instance-type",
	"beta.kubernetes.io/os":                    "kubernetes.io/os",
	"failure-domain.beta.kubernetes.io/region": "topology.kubernetes.io/region",
	"failure-domain.beta.kubernetes.io/zone":   "topology.kubernetes.io/zone",
	"node-role.kubernetes.io/master":           "node-role.kubernetes.io/control-plane",
}

// warnDeprecatedNodeLabel warns of an old name, which new nodes may not have.
func (p *problems) warnDeprecatedNodeLabel(at, name string) {
	if now := nodeLabels[name]; now != "" {
		p.warn(CodeDeprecated, at, "use "+now, "node label %s is deprecated", name)
	}
}

// goneVolumes are the volumes that Kubernetes still has fields for, and the release
// since which no node can mount them.
var goneVolumes = map[string]string{
	"cephfs": "1.31", "flocker": "1.25", "glusterfs": "1.26", "photonPersistentDisk": "1.16", "quobyte": "1.25", "rbd": "1.31", "scaleIO": "1.22", "storageos": "1.25",
}

func (p *problems) warnRemovedVolume(at string, sources map[string]bool) {
	for _, name := range slices.Sorted(maps.Keys(goneVolumes)) {
		if sources[name] {
			p.warn(CodeDeprecated, at+"."+name, "use a CSI volume", "%s volumes were removed in Kubernetes %s", name, goneVolumes[name])
		}
	}
}

// warnClassAnnotation warns of the storage class where it was before it had a field.
func (p *problems) warnClassAnnotation(annotations map[string]string) {
	if _, ok := annotations[corev1.BetaStorageClassAnnotation]; ok {
		p.warn(CodeDeprecated, api.FieldPath(".metadata.annotations", corev1.BetaStorageClassAnnotation), "use spec.storageClassName", "the annotation is deprecated since Kubernetes 1.8")
	}
}
