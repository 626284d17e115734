package registry

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// addTokenVolume mounts API credentials in a new pod's containers, unless the pod
// or else its ServiceAccount opts out. If the ServiceAccount does not exist yet,
// the node decides when the pod starts. spec is the pod's, after defaulting.
func (t *tx) addTokenVolume(pod *corev1.Pod, spec map[string]any) {
	o, exists := t.get(api.ServiceAccount.Key(pod.Namespace, pod.Spec.ServiceAccountName))
	if !exists {
		return
	}
	account, err := api.Decode[corev1.ServiceAccount](o)
	if err != nil || !*cmp.Or(pod.Spec.AutomountServiceAccountToken, account.AutomountServiceAccountToken, new(true)) {
		return
	}
	volume := findTokenVolume(spec) // A copy of another pod has one.
	if volume == nil {
		// The name is the same in every dry run, so that plans are repeatable.
		h := fnv.New32a()
		_, _ = h.Write([]byte(pod.Name))
		volume = newTokenVolume(fmt.Sprintf("%s%05x", api.TokenVolumePrefix, h.Sum32()>>12))
	}
	mountTokenVolume(spec, volume)
}

// carryTokenVolume keeps the token volume if an update omits it.
func carryTokenVolume(spec, was map[string]any) {
	if volume := findTokenVolume(was); volume != nil && findTokenVolume(spec) == nil {
		mountTokenVolume(spec, volume)
	}
}

func findTokenVolume(spec map[string]any) map[string]any {
	for _, v := range listObjects(spec, "volumes") {
		if name, _ := v["name"].(string); strings.HasPrefix(name, api.TokenVolumePrefix) {
			return v
		}
	}
	return nil
}

// mountTokenVolume mounts volume in each container that leaves its path free,
// and adds it to spec if it is needed.
func mountTokenVolume(spec, volume map[string]any) {
	mounted := false
	for _, c := range slices.Concat(listObjects(spec, "initContainers"), listObjects(spec, "containers")) {
		if !slices.ContainsFunc(listObjects(c, "volumeMounts"), isAtTokenPath) {
			mounts, _ := c["volumeMounts"].([]any)
			c["volumeMounts"] = append(mounts, map[string]any{"name": volume["name"], "mountPath": api.TokenMountPath, "readOnly": true})
			mounted = true
		}
	}
	if mounted && findTokenVolume(spec) == nil {
		volumes, _ := spec["volumes"].([]any)
		spec["volumes"] = append(volumes, volume)
	}
}

func isAtTokenPath(mount map[string]any) bool {
	at, _ := mount["mountPath"].(string)
	return path.Clean(at) == api.TokenMountPath
}

// listObjects returns the elements of a list field that are objects.
func listObjects(tree map[string]any, field string) (objects []map[string]any) {
	list, _ := tree[field].([]any)
	for _, e := range list {
		if o, ok := e.(map[string]any); ok {
			objects = append(objects, o)
		}
	}
	return objects
}

// newTokenVolume returns the volume with its defaults.
func newTokenVolume(name string) map[string]any {
	type fields = map[string]any
	return fields{"name": name, "projected": fields{"defaultMode": json.Number("420"), "sources": []any{
		fields{"serviceAccountToken": fields{"path": corev1.ServiceAccountTokenKey, "expirationSeconds": json.Number("3607")}},
		fields{"configMap": fields{"name": "kube-root-ca.crt", "items": []any{
			fields{"key": corev1.ServiceAccountRootCAKey, "path": corev1.ServiceAccountRootCAKey},
		}}},
		fields{"downwardAPI": fields{"items": []any{
			fields{"path": corev1.ServiceAccountNamespaceKey, "fieldRef": fields{"apiVersion": "v1", "fieldPath": "metadata.namespace"}},
		}}},
	}}}
}
