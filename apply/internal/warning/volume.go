package warning

import (
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/scheduler"
	"github.com/writ-dev/writ/cluster/volume"
)

// maxForecastOrdinals bounds the replicas of a StatefulSet whose claims are predicted.
const maxForecastOrdinals = 100

// checkVolumes warns of the claims and volumeClaimTemplates that nothing can satisfy.
func checkVolumes(in Input) (warnings []string, _ error) {
	claims, sets := findClaimants(in.listWritten())
	if len(claims)+len(sets) == 0 {
		return nil, nil
	}

	classes, isComplete, err := listPlanned[storagev1.StorageClass](in, api.StorageClass, "")
	if !isComplete {
		return nil, err
	}
	volumes, seesVolumes, err := listPlanned[corev1.PersistentVolume](in, api.PersistentVolume, "")
	if err != nil {
		return nil, err
	}

	check := claimCheck{scheduler.NewVolumeForecast(claims, volumes, classes), seesVolumes}
	for _, c := range claims {
		if problem := check.explainClaim(c); problem != "" {
			warnings = append(warnings, fmt.Sprintf("%s: %s", api.PersistentVolumeClaim.Key(c.Namespace, c.Name), problem))
		}
	}

	existing := map[string][]*corev1.PersistentVolumeClaim{}
	defaultClass := findDefaultClass(classes)
	for _, s := range sets {
		if _, isListed := existing[s.Namespace]; !isListed {
			if existing[s.Namespace], _, err = listPlanned[corev1.PersistentVolumeClaim](in, api.PersistentVolumeClaim, s.Namespace); err != nil {
				return nil, err
			}
		}

		for _, template := range s.Spec.VolumeClaimTemplates {
			if template.Spec.StorageClassName == nil {
				template.Spec.StorageClassName = defaultClass
			}
			if problem := check.explainTemplate(s, template, existing[s.Namespace]); problem != "" {
				warnings = append(warnings, fmt.Sprintf("%s: volumeClaimTemplate %s: %s", api.StatefulSet.Key(s.Namespace, s.Name), template.Name, problem))
			}
		}
	}
	return warnings, nil
}

// findClaimants returns the unbound claims and the StatefulSets with volumeClaimTemplates.
func findClaimants(objects []object.Object) (claims []*corev1.PersistentVolumeClaim, sets []*appsv1.StatefulSet) {
	for _, o := range objects {
		switch {
		case api.PersistentVolumeClaim.Is(o):
			if c, err := api.Decode[corev1.PersistentVolumeClaim](o); err == nil && c.Status.Phase != corev1.ClaimBound {
				claims = append(claims, c)
			}
		case api.StatefulSet.Is(o):
			if s, err := api.Decode[appsv1.StatefulSet](o); err == nil && len(s.Spec.VolumeClaimTemplates) > 0 {
				sets = append(sets, s)
			}
		}
	}
	return claims, sets
}

// findDefaultClass predicts the class of a claim that names none.
func findDefaultClass(classes []*storagev1.StorageClass) *string {
	var objects []object.Object
	for _, c := range classes {
		if o, err := api.Encode(api.StorageClass, c); err == nil {
			objects = append(objects, o)
		}
	}

	if name := admission.FindDefaultClass(slices.Values(objects), volume.DefaultClassAnnotation); name != "" {
		return &name
	}
	return nil
}

type claimCheck struct {
	forecast *scheduler.VolumeForecast
	// seesVolumes is false if the user may not list PersistentVolumes.
	seesVolumes bool
}

// explainClaim returns why a claim will not get the volume that it requests, or "".
func (k claimCheck) explainClaim(c *corev1.PersistentVolumeClaim) string {
	if c.Annotations[api.AnnotationHeld] == api.HoldNotCompared {
		c = c.DeepCopy()
		delete(c.Annotations, api.AnnotationHeld)
	}

	provisioned, err := k.forecast.Bind(c)
	if err == nil {
		for _, mode := range c.Spec.AccessModes {
			if provisioned && (mode == corev1.ReadWriteMany || mode == corev1.ReadOnlyMany) {
				return fmt.Sprintf("a local volume is not %s across nodes, so all pods that use the claim run on one node", mode)
			}
		}
		return ""
	}

	problem := "the claim will stay Pending"
	if !k.seesVolumes {
		if c.Spec.VolumeName != "" {
			return ""
		}
		problem += " unless a PersistentVolume that you may not list matches it"
	}

	if c.Spec.StorageClassName == nil && c.Spec.VolumeName == "" && c.Annotations[corev1.BetaStorageClassAnnotation] == "" {
		return fmt.Sprintf("%s: there is no default StorageClass, and %v", problem, err)
	}
	return fmt.Sprintf("%s: %v", problem, err)
}

// explainTemplate returns the first problem of the claims that a StatefulSet still has to create.
func (k claimCheck) explainTemplate(s *appsv1.StatefulSet, template corev1.PersistentVolumeClaim, existing []*corev1.PersistentVolumeClaim) string {
	first, end := workload.FindOrdinals(s)
	for n := first; n < min(end, first+maxForecastOrdinals); n++ {
		claim := template
		claim.Namespace = s.Namespace
		claim.Name = workload.FormatClaimName(template.Name, s, n)
		if slices.ContainsFunc(existing, func(c *corev1.PersistentVolumeClaim) bool { return c.Name == claim.Name }) {
			continue
		}
		if problem := k.explainClaim(&claim); problem != "" {
			return problem
		}
	}
	return ""
}
