package custody

import (
	"path"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Mount is a directory of a workload's containers that is on a claim, or on a volume that starts empty.
type Mount struct {
	Workload object.Key
	Path     string
	// Claim is zero for an empty volume. For a claim template, it is the claim of the first replica.
	Claim   object.Key
	SubPath string
}

// DescribeStorage names the claim and its directory.
func (m Mount) DescribeStorage() string {
	if m.Claim.Name == "" {
		return "an empty volume"
	}
	return "the claim " + path.Join(FormatName(m.Claim), m.SubPath)
}

func (m Mount) sharesStorage(other Mount) bool {
	return m.Claim == other.Claim && m.SubPath == other.SubPath
}

// Remount says that a workload, or its successor, gets other storage in place of a claim.
type Remount struct{ Old, New Mount }

// CompareMounts returns the claims that workloads leave between two versions. Removing a mount
// or a whole workload moves nothing.
func CompareMounts(before, after []object.Object) (remounts []Remount) {
	old, existed := readMounts(before)
	if !slices.ContainsFunc(old, func(m Mount) bool { return m.Claim.Name != "" }) {
		return nil
	}
	next, remains := readMounts(after)

	for _, m := range old {
		// Documents do not declare renames, so any new workload may continue a removed one.
		continues := func(n Mount) bool {
			if remains[m.Workload] {
				return n.Workload == m.Workload
			}
			return !existed[n.Workload] && (n.Path == m.Path || n.sharesStorage(m))
		}
		successors := slices.DeleteFunc(slices.Clone(next), func(n Mount) bool { return !continues(n) })

		i := slices.IndexFunc(successors, func(n Mount) bool { return n.Path == m.Path && !slices.Contains(old, n) })
		if i < 0 && !slices.ContainsFunc(successors, m.sharesStorage) {
			i = slices.IndexFunc(successors, func(n Mount) bool { return n.Claim.Name != "" && !slices.ContainsFunc(old, n.sharesStorage) })
		}

		isKept := slices.ContainsFunc(successors, func(n Mount) bool { return n.Path == m.Path && n.sharesStorage(m) })
		if m.Claim.Name != "" && i >= 0 && !isKept {
			remounts = append(remounts, Remount{Old: m, New: successors[i]})
		}
	}
	return remounts
}

// readMounts leaves out Jobs and Pods, which run once, and the workloads of instances, which
// are stores of their own.
func readMounts(objects []object.Object) (mounts []Mount, workloads map[object.Key]bool) {
	workloads = map[object.Key]bool{}
	for _, o := range objects {
		isLasting := api.Deployment.Is(o) || api.StatefulSet.Is(o) || api.DaemonSet.Is(o) || api.CronJob.Is(o)
		if !isLasting || lower.IsOfInstance(o) {
			continue
		}
		pod, _ := workload.ReadPods(o)
		if pod == nil {
			continue
		}

		workloads[o.Key()] = true
		claims := indexVolumes(o, pod)
		for _, c := range slices.Concat(pod.Containers, pod.InitContainers) {
			for _, v := range c.VolumeMounts {
				if claim, isStorage := claims[v.Name]; isStorage {
					mounts = append(mounts, Mount{Workload: o.Key(), Path: path.Clean(v.MountPath), Claim: claim, SubPath: v.SubPath + v.SubPathExpr})
				}
			}
		}
	}
	return mounts, workloads
}

// indexVolumes returns Mount.Claim for each volume of a workload that is on a claim or starts empty.
func indexVolumes(o object.Object, pod *corev1.PodSpec) map[string]object.Key {
	claims := map[string]object.Key{}
	for _, v := range pod.Volumes {
		if v.PersistentVolumeClaim != nil {
			claims[v.Name] = api.PersistentVolumeClaim.Key(o.Namespace(), v.PersistentVolumeClaim.ClaimName)
		} else if v.EmptyDir != nil || v.Ephemeral != nil || v.VolumeSource == (corev1.VolumeSource{}) {
			claims[v.Name] = object.Key{}
		}
	}

	if !api.StatefulSet.Is(o) {
		return claims
	}
	if set, err := api.Decode[appsv1.StatefulSet](o); err == nil {
		first, _ := workload.FindOrdinals(set)
		for _, template := range set.Spec.VolumeClaimTemplates {
			claims[template.Name] = api.PersistentVolumeClaim.Key(o.Namespace(), workload.FormatClaimName(template.Name, set, first))
		}
	}
	return claims
}
