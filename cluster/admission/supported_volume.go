package admission

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// volumeFields are the supported pod fields for volumes and their mounts.
const volumeFields = `
	containers[].volumeMounts[].mountPath
	containers[].volumeMounts[].name
	containers[].volumeMounts[].readOnly
	containers[].volumeMounts[].subPath
	volumes[].configMap.*
	volumes[].emptyDir.sizeLimit
	volumes[].name
	volumes[].secret.*
`

var volumeRefusals = []refusal{
	{".spec.volumes[].hostPath", "", api.CodeUnsupported, "not supported by Writ: a host path could be shared behind the back of declared dependencies", "use emptyDir, configMap or secret" + orTargetKube},
	{".spec.volumes[].persistentVolumeClaim", "", api.CodeUnsupported, "not supported by Writ yet: persistent volumes", "use emptyDir for data that may go with the pod"},
}

// restrictMounts rejects the mounts of a container that nodes cannot set up.
func (p *problems) restrictMounts(at string, c *corev1.Container, volumes []corev1.Volume) {
	for i, m := range c.VolumeMounts {
		if m.SubPath != "" && slices.ContainsFunc(volumes, func(v corev1.Volume) bool { return v.Name == m.Name && v.EmptyDir != nil }) {
			p.add(api.CodeUnsupported, api.IndexPath(at+".volumeMounts", i)+".subPath", "mount the whole volume, or use two", "not supported by Writ yet: subPath of an emptyDir")
		}
	}
}
