package admission

import "github.com/writ-dev/writ/cluster/api"

// volumeFields are the supported pod fields for volumes and their mounts.
const volumeFields = `
	containers[].volumeMounts[].mountPath
	containers[].volumeMounts[].mountPropagation = None
	containers[].volumeMounts[].name
	containers[].volumeMounts[].readOnly
	containers[].volumeMounts[].recursiveReadOnly
	containers[].volumeMounts[].subPath
	containers[].volumeMounts[].subPathExpr
	volumes[].configMap.defaultMode
	volumes[].configMap.items[].key
	volumes[].configMap.items[].mode
	volumes[].configMap.items[].path
	volumes[].configMap.name
	volumes[].configMap.optional
	volumes[].downwardAPI.defaultMode
	volumes[].downwardAPI.items[].fieldRef.*
	volumes[].downwardAPI.items[].mode
	volumes[].downwardAPI.items[].path
	volumes[].downwardAPI.items[].resourceFieldRef.*
	volumes[].emptyDir.medium = Memory
	volumes[].emptyDir.sizeLimit
	volumes[].name
	volumes[].persistentVolumeClaim.*
	volumes[].projected.defaultMode
	volumes[].projected.sources[].configMap.items[].key
	volumes[].projected.sources[].configMap.items[].mode
	volumes[].projected.sources[].configMap.items[].path
	volumes[].projected.sources[].configMap.name
	volumes[].projected.sources[].configMap.optional
	volumes[].projected.sources[].downwardAPI.items[].fieldRef.*
	volumes[].projected.sources[].downwardAPI.items[].mode
	volumes[].projected.sources[].downwardAPI.items[].path
	volumes[].projected.sources[].downwardAPI.items[].resourceFieldRef.*
	volumes[].projected.sources[].secret.items[].key
	volumes[].projected.sources[].secret.items[].mode
	volumes[].projected.sources[].secret.items[].path
	volumes[].projected.sources[].secret.name
	volumes[].projected.sources[].secret.optional
	volumes[].projected.sources[].serviceAccountToken.audience
	volumes[].projected.sources[].serviceAccountToken.expirationSeconds
	volumes[].projected.sources[].serviceAccountToken.path
	volumes[].secret.defaultMode
	volumes[].secret.items[].key
	volumes[].secret.items[].mode
	volumes[].secret.items[].path
	volumes[].secret.optional
	volumes[].secret.secretName
`

var volumeRefusals = []refusal{
	{".spec.volumes[].hostPath", "", api.CodeUnsupported, "not supported by Writ: a shared hostPath could bypass declared dependencies", "use persistentVolumeClaim, emptyDir, configMap or secret" + orTargetKube},
}
