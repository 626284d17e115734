package monitoring

import (
	"cmp"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/store"
)

const labelSource = "source"

// describer adds to the alerts of one namespace what the cluster's objects say.
type describer struct {
	state store.Snapshot
	// origins are by "Kind/name" and "Monitor/name/alert", and failing by "Kind/name".
	// They are read for the first alert.
	origins map[string]string
	failing map[string][]string
}

func newDescriber(state store.Snapshot) *describer { return &describer{state: state} }

// describe completes an alert of the rule with this key.
func (d *describer) describe(key string, a api.Alert) api.Alert {
	if a.Namespace == "" {
		return a
	}
	if d.origins == nil {
		d.readOrigins(a.Namespace)
		d.readFailing(a.Namespace)
	}
	subject := findSubject(a)
	a.Origin, a.FailingDependencies = d.origins[subject.Kind+"/"+subject.Name], d.failing[a.Workload]
	if monitor, _, declared := strings.Cut(key, "/"); declared {
		a.Origin = cmp.Or(d.origins["Monitor/"+key], d.origins["Monitor/"+monitor], a.Origin)
	}
	if o, ok := d.state.Get(subject); ok && api.SourceKind.Is(o) && a.Workload == "" {
		if source, err := api.Decode[api.Source](o); err == nil && source.DescribeFailure() != "" {
			a.Summary = alerting.CleanText("Source " + source.Name + " fails to sync: " + source.DescribeFailure())
		}
	}
	return a
}

// findSubject returns the object that an alert is about.
func findSubject(a api.Alert) object.Key {
	kind, name, _ := strings.Cut(a.Workload, "/")
	if a.Workload != "" {
		return api.WorkloadReference{Kind: kind, Name: name}.Key(a.Namespace)
	} else if name := a.Labels[labelSource]; name != "" {
		return api.SourceKind.Key(a.Namespace, name)
	} else if a.Namespace != "" {
		return api.Namespace.Key("", a.Namespace)
	}
	return api.Node.Key("", a.Labels[alerting.LabelNode])
}

// readOrigins believes a release only about objects whose UID it knows.
func (d *describer) readOrigins(namespace string) {
	d.origins = map[string]string{}
	for _, r := range listTyped[api.Release](d.state, api.ReleaseKind, "") {
		for _, i := range r.Spec.Inventory {
			if i.Namespace != namespace {
				continue
			}
			o, ok := d.state.Get(object.Key{Group: i.Group, Kind: i.Kind, Namespace: namespace, Name: i.Name})
			if !ok || o.Meta().UID != i.UID {
				continue
			}
			d.origins[i.Kind+"/"+i.Name] = alerting.CleanText(i.Origin)
			if !api.MonitorKind.Is(o) {
				continue
			}
			if m, err := api.Decode[api.Monitor](o); err == nil {
				for name := range m.Spec.Alerts {
					d.origins["Monitor/"+i.Name+"/"+name] = alerting.CleanText(r.Spec.AlertOrigins[namespace+"/"+i.Name+"/"+name])
				}
			}
		}
	}
	// What was provisioned has the position of the Dependency that asked for it.
	for _, dependency := range listTyped[api.Dependency](d.state, api.DependencyKind, namespace) {
		for _, p := range dependency.Status.Provisioned {
			id := p.Kind + "/" + p.Name
			d.origins[id] = cmp.Or(d.origins[id], d.origins["Dependency/"+dependency.Name])
		}
	}
}

func (d *describer) readFailing(namespace string) {
	d.failing = map[string][]string{}
	for _, dependency := range listTyped[api.Dependency](d.state, api.DependencyKind, namespace) {
		if c := meta.FindStatusCondition(dependency.Status.Conditions, "Ready"); c != nil && dependency.Status.Phase != access.Ready {
			consumer := dependency.Spec.Consumer.Kind + "/" + dependency.Spec.Consumer.Name
			d.failing[consumer] = append(d.failing[consumer], alerting.CleanText(dependency.Name+": "+c.Message))
		}
	}
}
