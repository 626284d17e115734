package adopt

import (
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render/importer/internal/source"
)

// assignOwners finds the documents that serve exactly one workload. Secrets have no
// owner, because they go to a file of their own.
func assignOwners(all, workloads []*manifest) {
	var services []*manifest
	for _, m := range all { // in apply order: Services precede Ingresses
		var users []*manifest
		for _, w := range workloads {
			if w.key.Namespace == m.key.Namespace && servesWorkload(m, w, services) {
				users = append(users, w)
			}
		}
		if len(users) == 1 {
			m.owner = users[0]
		}
		if api.Service.Is(m.object) {
			services = append(services, m)
		}
	}
}

func servesWorkload(m, w *manifest, services []*manifest) bool {
	template := w.findTemplate()
	isNamed := func(ref *source.Node) bool {
		return ref.GetText("kind") == w.key.Kind && ref.GetText("name") == w.key.Name
	}
	switch m.key.Group + "/" + m.key.Kind {
	case "/Service":
		return selectsPods(m.Get("spec", "selector"), template)
	case "policy/PodDisruptionBudget":
		return selectsPods(m.Get("spec", "selector", "matchLabels"), template)
	case "/ServiceAccount":
		return template.GetText("spec", "serviceAccountName") == m.key.Name
	case "/ConfigMap", "/PersistentVolumeClaim":
		return slices.ContainsFunc(reference.List(w.object, reference.Pod), func(r reference.Reference) bool {
			return r.Target.Kind == m.key.Kind && r.Target.Name == m.key.Name && w.key.Namespace == m.key.Namespace
		})
	case "autoscaling/HorizontalPodAutoscaler":
		return isNamed(m.Get("spec", "scaleTargetRef"))
	case api.Group + "/Dependency":
		return isNamed(m.Get("spec", "consumer"))
	case "networking.k8s.io/Ingress":
		for _, rule := range m.Get("spec", "rules").Elements() {
			for _, path := range rule.Get("http", "paths").Elements() {
				if slices.ContainsFunc(services, func(s *manifest) bool {
					return s.owner == w && s.key.Name == path.GetText("backend", "service", "name")
				}) {
					return true
				}
			}
		}
	}
	return false
}

func selectsPods(selector, template *source.Node) bool {
	return len(selector.Members()) > 0 && !slices.ContainsFunc(selector.Fields, func(f source.Field) bool {
		return !f.Value.Equal(template.Get("metadata", "labels", f.Name))
	})
}

// findTemplate returns a workload's pod template.
func (m *manifest) findTemplate() *source.Node {
	switch m.key.Kind {
	case "Pod":
		return m.Node
	case "CronJob":
		return m.Get("spec", "jobTemplate", "spec", "template")
	}
	return m.Get("spec", "template")
}
