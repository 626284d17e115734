package admission

import (
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

var statefulSetStrategy = strategy{
	kind:     api.StatefulSet,
	name:     validation.IsDNS1123Label,
	defaults: inSpec(defaultStatefulSet),
	validate: typed((*problems).validateStatefulSet),
	update: typedUpdate(func(p *problems, n, o *appsv1.StatefulSet) {
		p.fixed(".spec.selector", n.Spec.Selector, o.Spec.Selector)
		p.fixed(".spec.serviceName", n.Spec.ServiceName, o.Spec.ServiceName)
		p.fixed(".spec.podManagementPolicy", n.Spec.PodManagementPolicy, o.Spec.PodManagementPolicy)
		p.fixed(".spec.volumeClaimTemplates", n.Spec.VolumeClaimTemplates, o.Spec.VolumeClaimTemplates)
	}),
	podSpec:  "spec.template.spec",
	reserved: (*problems).reservedStatefulSet,
	supported: `
spec.minReadySeconds
spec.ordinals.start
spec.persistentVolumeClaimRetentionPolicy.whenDeleted
spec.persistentVolumeClaimRetentionPolicy.whenScaled
spec.podManagementPolicy
spec.replicas
spec.revisionHistoryLimit
spec.selector.*
spec.serviceName
spec.template.metadata.*
spec.updateStrategy.rollingUpdate.partition
spec.updateStrategy.type = RollingUpdate OnDelete
spec.volumeClaimTemplates[].apiVersion
spec.volumeClaimTemplates[].kind
spec.volumeClaimTemplates[].metadata.*
spec.volumeClaimTemplates[].status.*` + strings.ReplaceAll(claimFields, "\n", "\nspec.volumeClaimTemplates[]."),
	refusals: []refusal{refuseBlockMode(".spec.volumeClaimTemplates[]")},
	restrict: func(p *problems, o object.Object, _ tree) {
		if n := len(o.Name()); n > maxStatefulSetName {
			p.invalid(".metadata.name", "must be at most %d characters, got %d: the names of its pods and revisions begin with it", maxStatefulSetName, n)
		}
	},
}

// maxStatefulSetName leaves room for the hash in the label that names a pod's
// revision.
const maxStatefulSetName = 52

func defaultStatefulSet(spec tree) {
	spec.init("replicas", 1)
	spec.init("revisionHistoryLimit", 10)
	spec.fill("podManagementPolicy", "OrderedReady")
	s := spec.make("updateStrategy")
	s.fill("type", "RollingUpdate")
	if s["type"] == "RollingUpdate" {
		s.make("rollingUpdate").init("partition", 0)
	}
	claims := spec.make("persistentVolumeClaimRetentionPolicy")
	claims.fill("whenDeleted", "Retain")
	claims.fill("whenScaled", "Retain")
	for _, claim := range spec.list("volumeClaimTemplates") {
		claim.fill("apiVersion", "v1")
		claim.fill("kind", api.PersistentVolumeClaim.Kind)
		defaultClaimSpec(claim.make("spec"))
		claim.make("status").fill("phase", "Pending")
	}
	defaultTemplate(spec)
}

func (p *problems) validateStatefulSet(s *appsv1.StatefulSet) {
	spec := &s.Spec
	p.validateCount(".spec.replicas", spec.Replicas)
	p.atLeast(".spec.minReadySeconds", int64(spec.MinReadySeconds), 0)
	p.validateCount(".spec.revisionHistoryLimit", spec.RevisionHistoryLimit)
	p.atLeast(".spec.ordinals.start", int64(deref(spec.Ordinals).Start), 0)
	p.validateWorkloadSelector(".spec", spec.Selector, spec.Template.Labels)
	if spec.ServiceName != "" {
		p.validateFormat(".spec.serviceName", spec.ServiceName, validation.IsDNS1123Label)
	}
	switch u := spec.UpdateStrategy; {
	case u.RollingUpdate == nil:
	case u.Type == appsv1.OnDeleteStatefulSetStrategyType:
		p.add(api.CodeImmutable, ".spec.updateStrategy.rollingUpdate", "remove it", "must not be set with type OnDelete")
	default:
		p.validateCount(".spec.updateStrategy.rollingUpdate.partition", u.RollingUpdate.Partition)
	}
	var claims []string
	for i := range spec.VolumeClaimTemplates {
		c, at := &spec.VolumeClaimTemplates[i], api.IndexPath(".spec.volumeClaimTemplates", i)
		p.requireName(at+".metadata.name", c.Name, validation.IsDNS1123Subdomain)
		if slices.Contains(claims, c.Name) {
			p.warn(api.CodeDuplicate, at+".metadata.name", "use a unique name", "duplicate value %q", c.Name)
		}
		p.validateClaimSpec(at+".spec", &c.Spec)
		claims = append(claims, c.Name)
	}
	p.validateTemplate(".spec.template", &spec.Template, claims, corev1.RestartPolicyAlways)
}

// reservedStatefulSet also covers the claim templates, whose metadata the
// controller copies with the system identity.
func (p *problems) reservedStatefulSet(new, old object.Object) {
	p.reservedTemplate(new, old)
	s, err := api.Decode[appsv1.StatefulSet](new)
	if err != nil {
		return // validation reports it
	}
	for i, c := range s.Spec.VolumeClaimTemplates {
		at := api.IndexPath(".spec.volumeClaimTemplates", i)
		p.reservedKeys(at+".metadata.labels", c.Labels, nil)
		p.reservedKeys(at+".metadata.annotations", c.Annotations, nil)
	}
}
