package admission

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

func (p *podRules) validateTolerations(at string) {
	for i, t := range p.spec.Tolerations {
		path := api.IndexPath(at+".tolerations", i)
		switch {
		case t.Key != "":
			p.validateFormat(path+".key", t.Key, content.IsLabelKey)
		case t.Operator != corev1.TolerationOpExists:
			p.add(api.CodeInvalid, path+".operator", "use Exists, or set a key", "must be Exists when there is no key")
		}
		if t.Operator == corev1.TolerationOpExists && t.Value != "" {
			p.add(api.CodeInvalid, path+".value", "remove it", "must not be set with operator Exists")
		} else {
			p.validateFormat(path+".value", t.Value, content.IsLabelValue)
		}
		if t.TolerationSeconds != nil && t.Effect != corev1.TaintEffectNoExecute {
			p.add(api.CodeInvalid, path+".effect", "use NoExecute", "must be NoExecute with tolerationSeconds")
		}
	}
}

func (p *podRules) validateTopologySpread(at string) {
	for i, c := range p.spec.TopologySpreadConstraints {
		path := api.IndexPath(at+".topologySpreadConstraints", i)
		p.atLeast(path+".maxSkew", int64(c.MaxSkew), 1)
		p.requireValue(path+".whenUnsatisfiable", string(c.WhenUnsatisfiable))
		p.validateLabelKeys(path+".matchLabelKeys", c.MatchLabelKeys, c.LabelSelector)
		rejectEmpty(p.problems, path+".nodeTaintsPolicy", c.NodeTaintsPolicy)
		rejectEmpty(p.problems, path+".nodeAffinityPolicy", c.NodeAffinityPolicy)
		if c.MinDomains != nil {
			p.forbidIf(c.WhenUnsatisfiable != corev1.DoNotSchedule, path+".minDomains", "unless whenUnsatisfiable is DoNotSchedule")
			p.atLeast(path+".minDomains", int64(*c.MinDomains), 1)
		}
		p.requireReference(path+".topologyKey", c.TopologyKey, content.IsLabelKey)
		p.warnDeprecatedNodeLabel(path+".topologyKey", c.TopologyKey)
		p.validateLabelSelector(path+".labelSelector", c.LabelSelector)
	}
}

func (p *podRules) validateAffinity(at string) {
	a := p.spec.Affinity
	if a == nil {
		return
	}
	if n := a.NodeAffinity; n != nil {
		path := at + ".affinity.nodeAffinity"
		if s := n.RequiredDuringSchedulingIgnoredDuringExecution; s != nil {
			p.validateNodeSelector(path+".requiredDuringSchedulingIgnoredDuringExecution", s)
		}
		for i, t := range n.PreferredDuringSchedulingIgnoredDuringExecution {
			here := api.IndexPath(path+".preferredDuringSchedulingIgnoredDuringExecution", i)
			p.validateWeight(here, t.Weight)
			p.validateNodeTerm(here+".preference", t.Preference)
		}
	}
	if x := a.PodAffinity; x != nil {
		p.validatePodTerms(at+".affinity.podAffinity", x.RequiredDuringSchedulingIgnoredDuringExecution, x.PreferredDuringSchedulingIgnoredDuringExecution)
	}
	if x := a.PodAntiAffinity; x != nil {
		p.validatePodTerms(at+".affinity.podAntiAffinity", x.RequiredDuringSchedulingIgnoredDuringExecution, x.PreferredDuringSchedulingIgnoredDuringExecution)
	}
}

func (p *problems) validateWeight(at string, n int32) {
	if n < 1 || n > 100 {
		p.invalid(at+".weight", "must be between 1 and 100, got %d", n)
	}
}

func (p *problems) validateNodeSelector(at string, s *corev1.NodeSelector) {
	if len(s.NodeSelectorTerms) == 0 {
		p.required(at+".nodeSelectorTerms", "add a term")
	}
	for i, t := range s.NodeSelectorTerms {
		path := api.IndexPath(at+".nodeSelectorTerms", i)
		p.validateNodeTerm(path, t)
		for j, e := range t.MatchExpressions {
			for k, v := range e.Values {
				p.validateFormat(api.IndexPath(api.IndexPath(path+".matchExpressions", j)+".values", k), v, content.IsLabelValue)
			}
		}
	}
}

func (p *problems) validateNodeTerm(at string, t corev1.NodeSelectorTerm) {
	for i, e := range t.MatchFields {
		path := api.IndexPath(at+".matchFields", i)
		p.requireEnum(path+".key", e.Key, "metadata.name")
		p.requireEnum(path+".operator", string(e.Operator), "In", "NotIn")
		if len(e.Values) != 1 {
			p.add(api.CodeRequired, path+".values", "", "must have exactly one node name")
		} else {
			p.requireName(path+".values[0]", e.Values[0], validation.IsDNS1123Subdomain)
		}
	}
	for i, e := range t.MatchExpressions {
		path := api.IndexPath(at+".matchExpressions", i)
		p.requireName(path+".key", e.Key, content.IsLabelKey)
		p.warnDeprecatedNodeLabel(path+".key", e.Key)
		p.requireValue(path+".operator", string(e.Operator))
		switch e.Operator {
		case corev1.NodeSelectorOpIn, corev1.NodeSelectorOpNotIn:
			if len(e.Values) == 0 {
				p.add(api.CodeRequired, path+".values", "", "is required with operator %s", e.Operator)
			}
		case corev1.NodeSelectorOpGt, corev1.NodeSelectorOpLt:
			if len(e.Values) != 1 {
				p.add(api.CodeRequired, path+".values", "", "must be one number with operator %s", e.Operator)
			}
		case corev1.NodeSelectorOpExists, corev1.NodeSelectorOpDoesNotExist:
			if len(e.Values) > 0 {
				p.add(api.CodeImmutable, path+".values", "remove it", "must not be set with operator %s", e.Operator)
			}
		}
	}
}

func (p *podRules) validatePodTerms(at string, required []corev1.PodAffinityTerm, preferred []corev1.WeightedPodAffinityTerm) {
	term := func(path string, t corev1.PodAffinityTerm) {
		p.requireName(path+".topologyKey", t.TopologyKey, content.IsLabelKey)
		p.validateLabelSelector(path+".labelSelector", t.LabelSelector)
		p.validateLabelSelector(path+".namespaceSelector", t.NamespaceSelector)
		p.validateLabelKeys(path+".matchLabelKeys", t.MatchLabelKeys, t.LabelSelector)
		p.validateLabelKeys(path+".mismatchLabelKeys", t.MismatchLabelKeys, t.LabelSelector)
		for i, n := range t.Namespaces {
			p.validateFormat(api.IndexPath(path+".namespaces", i), n, validation.IsDNS1123Label)
		}
	}
	for i, t := range required {
		term(api.IndexPath(at+".requiredDuringSchedulingIgnoredDuringExecution", i), t)
	}
	for i, t := range preferred {
		path := api.IndexPath(at+".preferredDuringSchedulingIgnoredDuringExecution", i)
		p.validateWeight(path, t.Weight)
		term(path+".podAffinityTerm", t.PodAffinityTerm)
	}
}

func (p *problems) validateLabelKeys(at string, keys []string, selector *metav1.LabelSelector) {
	p.forbidIf(len(keys) > 0 && selector == nil, at, "without labelSelector")
	for i, key := range keys {
		p.validateFormat(api.IndexPath(at, i), key, content.IsLabelKey)
	}
}
