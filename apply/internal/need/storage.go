package need

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/cluster/volume"
)

// maxOrdinals bounds the replicas of a StatefulSet whose claims are read.
const maxOrdinals = 10

// checkStorageClasses requires a StorageClass, or a prepared volume, for each claim that is not bound yet.
func checkStorageClasses(in Input, o Object) (findings []Finding) {
	switch {
	case api.PersistentVolumeClaim.Is(o.Object):
		return checkClaim(in, o.Object)
	case !api.StatefulSet.Is(o.Object):
		return nil
	}

	set, err := api.Decode[appsv1.StatefulSet](o.Object)
	if err != nil || set.Status.ReadyReplicas >= *cmp.Or(set.Spec.Replicas, new(int32(1))) {
		return nil
	}
	for _, template := range set.Spec.VolumeClaimTemplates {
		findings = append(findings, checkTemplate(in, set, template)...)
	}
	return slices.Compact(findings)
}

// checkTemplate also checks the claims that an earlier template has left, because those keep their class.
func checkTemplate(in Input, set *appsv1.StatefulSet, template corev1.PersistentVolumeClaim) []Finding {
	if findings := checkStorageClass(in, template); len(findings) > 0 {
		return findings
	}

	first, end := workload.FindOrdinals(set)
	for ordinal := first; ordinal < min(end, first+maxOrdinals); ordinal++ {
		name := workload.FormatClaimName(template.Name, set, ordinal)
		claim := in.Facts.Get(api.PersistentVolumeClaim.Key(set.Namespace, name)).Value
		if claim.IsZero() {
			continue
		}

		if findings := checkClaim(in, claim); len(findings) > 0 && !findings[0].IsUnknown {
			fix := fmt.Sprintf("that claim is unbound, so run 'kubectl -n %s delete pvc/%s pod/%s-%d' once the StatefulSet has the new class", set.Namespace, name, set.Name, ordinal)
			return []Finding{{Problem: "claim " + name + " keeps its earlier class, so " + findings[0].Problem, Fix: fix}}
		}
	}
	return nil
}

func checkClaim(in Input, o object.Object) []Finding {
	claim, err := api.Decode[corev1.PersistentVolumeClaim](o)
	if err != nil || claim.Spec.VolumeName != "" {
		return nil
	}
	return checkStorageClass(in, *claim)
}

func checkStorageClass(in Input, claim corev1.PersistentVolumeClaim) []Finding {
	classes := in.Facts.List(api.StorageClass, "")

	var names []string
	for _, class := range classes.Value {
		names = append(names, class.Name())
	}

	name := cmp.Or(claim.Annotations[corev1.BetaStorageClassAnnotation], admission.FindDefaultClass(slices.Values(classes.Value), volume.DefaultClassAnnotation))
	missing := "the cluster has no default StorageClass"
	if wanted := claim.Spec.StorageClassName; wanted != nil {
		name = *wanted
		missing = "the cluster has no StorageClass " + name
	}
	if name == "" && claim.Spec.StorageClassName != nil {
		missing = "it asks for no StorageClass, and no PersistentVolume waits for it"
	}

	hasClass := func(o object.Object) bool {
		return reference.Node{Value: o.Tree()}.Text("spec.storageClassName") == name
	}
	switch {
	case slices.Contains(names, name):
		return nil
	case !classes.IsKnown():
		return reportUnknown(classes.Unknown, "", "its volume will be provisioned")
	case slices.ContainsFunc(in.Facts.List(api.PersistentVolume, "").Value, hasClass):
		return nil
	case len(names) == 0:
		return reportUnmet("install a storage provisioner", "its volume will not be provisioned: %s", missing)
	}
	return reportUnmet("name one of the classes "+strings.Join(names, ", "), "its volume will not be provisioned: %s", missing)
}
