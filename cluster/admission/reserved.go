package admission

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/protection"
	"github.com/writ-dev/writ/cluster/volume"
)

// Reserved reports what only the cluster itself may write (rule DEP012):
// system kinds, writ.dev labels and annotations, the addresses by which
// pods get their identity, an existing pod's node. What was there
// before may stay. Call it for every writer but the in-process system
// identity, for spec and status updates alike; old is zero on create, when the
// status does not count.
func Reserved(k api.Kind, new, old object.Object) []Problem {
	p := &problems{}
	if k.System {
		p.reserved("", "", "only the control plane may write a %s", k.Kind)
		return p.list
	}
	m, before := new.Meta(), metaOrEmpty(old)
	p.reservedKeys(".metadata.labels", m.Labels, before.Labels)
	annotations := m.Annotations
	if api.RevisionKind.Is(new) && old.IsZero() {
		// A restore keeps the author. The registry replaces it unless the writer has all rights.
		annotations = maps.Clone(annotations)
		delete(annotations, api.AnnotationAuthor)
	}
	if k.Kind != api.EventKind.Kind { // node agents tell of refused access in annotations
		p.reservedKeys(".metadata.annotations", annotations, before.Annotations)
	}
	if s := findStrategy(k); s.reserved != nil {
		s.reserved(p, new, old)
	}
	return p.list
}

func metaOrEmpty(o object.Object) *object.Meta {
	if o.IsZero() {
		return &object.Meta{}
	}
	return o.Meta()
}

func (p *problems) reserved(at, hint, format string, args ...any) {
	p.add(api.CodeReserved, at, hint, format, args...)
}

// IsReservedKey reports whether only the control plane may set a label or an annotation.
func IsReservedKey(key string) bool {
	prefix, _, ok := strings.Cut(key, "/")
	if !ok || prefix != api.Group && !strings.HasSuffix(prefix, "."+api.Group) {
		return false
	}
	return !slices.Contains(clientKeys, key) && !volume.IsAnnotation(key) && !strings.HasPrefix(key, api.AnnotationStepPrefix)
}

// clientKeys are the labels and annotations with Writ's prefix that clients may set.
var clientKeys = []string{
	api.AnnotationAccept,
	api.AnnotationActsFor,
	api.AnnotationApplied,
	api.AnnotationApprove,
	api.AnnotationAuthority,
	api.AnnotationBindings,
	api.AnnotationCanary,
	api.AnnotationCanaryState,
	api.AnnotationConfigUpdate,
	api.AnnotationImplied,
	api.AnnotationConfigVersion,
	api.AnnotationHeld,
	api.AnnotationHookRun,
	api.AnnotationIgnoreFields,
	api.AnnotationInstance,
	api.AnnotationDataVersion,
	api.AnnotationOrigin,
	api.AnnotationPrune,
	api.AnnotationReadyCondition,
	api.AnnotationRelease,
	api.AnnotationReplace,
	api.AnnotationRequiresTLS,
	api.AnnotationRestarted,
	api.AnnotationRetryCertificate,
	api.AnnotationRotate,
	api.AnnotationRun,
	api.AnnotationSecretVersions,
	api.AnnotationSettle,
	api.AnnotationShareHosts,
	api.AnnotationSkipCanaries,
	api.AnnotationSkipDefaults,
	api.AnnotationSkipPortRequests,
	api.AnnotationStableAddress,
	api.AnnotationSync,
	api.AnnotationTier,
	api.AnnotationTransient,
	api.AnnotationTunnel,
	api.AnnotationValuesDigest,
	api.AnnotationVariables,
	api.AnnotationWait,
	api.LabelAccessMode,
	api.LabelCanaryHeartbeat,
	api.LabelIssued,
	api.LabelWorkflow,
	protection.AnnotationIgnore,
}

func (p *problems) reservedKeys(at string, now, was map[string]string) {
	var keys []string
	for _, m := range []map[string]string{now, was} {
		for key := range m {
			if IsReservedKey(key) {
				keys = append(keys, key)
			}
		}
	}
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		prefix, _, _ := strings.Cut(key, "/")
		v, inNow := now[key]
		w, inWas := was[key]
		if v != w || inNow != inWas {
			p.reserved(api.FieldPath(at, key), "use your own prefix", "%s/ is reserved for the cluster", prefix)
		}
	}
}

// reservedTemplate treats the template's labels like the object's own: they
// become those of the pods.
func (p *problems) reservedTemplate(new, old object.Object) {
	now, at := api.PodTemplate(new)
	if now == nil {
		return // Validate says why
	}
	was := &corev1.PodTemplateSpec{}
	if !old.IsZero() {
		if t, _ := api.PodTemplate(old); t != nil {
			was = t
		}
	}
	p.reservedKeys(at+".metadata.labels", now.Labels, was.Labels)
	p.reservedKeys(at+".metadata.annotations", now.Annotations, was.Annotations)
	p.validateTier(at, now.Annotations, &now.Spec)
}

// validateTier checks api.AnnotationTier on the pod or template at a path.
func (p *problems) validateTier(at string, annotations map[string]string, spec *corev1.PodSpec) {
	tier, ok := annotations[api.AnnotationTier]
	if !ok {
		return
	}
	switch at = api.FieldPath(at+".metadata.annotations", api.AnnotationTier); {
	case tier != api.TierBatch:
		p.invalid(at, "the tier must be %q, got %q", api.TierBatch, tier)
	case spec.RestartPolicy != corev1.RestartPolicyNever && spec.RestartPolicy != corev1.RestartPolicyOnFailure:
		p.invalid(at, "the batch tier is for pods that run to completion, such as those of a Job")
	}
}

func (p *problems) reservedPod(pod *corev1.Pod, old object.Object) {
	if old.IsZero() {
		p.validateTier("", pod.Annotations, &pod.Spec)
		return
	}
	was := &corev1.Pod{}
	decode(p, old, func(o *corev1.Pod) { was = o })
	// Otherwise a pod could be placed in reclaimed capacity and then keep it.
	if pod.Annotations[api.AnnotationTier] != was.Annotations[api.AnnotationTier] {
		p.add(api.CodeImmutable, api.FieldPath(".metadata.annotations", api.AnnotationTier), recreate, "the tier of a pod cannot be changed")
	}
	if pod.Spec.NodeName != "" && was.Spec.NodeName == "" {
		p.add(api.CodeImmutable, ".spec.nodeName", recreate, "only the scheduler binds an existing pod to a node")
	}
	if ip := pod.Status.PodIP; ip != "" && ip != was.Status.PodIP {
		p.reserved(".status.podIP", "", "only the control plane may assign a pod IP")
	}
	for i, c := range pod.Status.Conditions {
		if c.Type == api.ConditionGranted && c.Status == corev1.ConditionTrue && !granted(was) {
			p.reserved(api.IndexPath(".status.conditions", i), "", "only the control plane may set %s", c.Type)
		}
	}
}

func granted(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == api.ConditionGranted && c.Status == corev1.ConditionTrue
	})
}
