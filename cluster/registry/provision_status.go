package registry

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// publishInstanceStatus edits the status of an instance in its ServiceInstance, if it has one,
// and in all its Dependencies.
func (t *tx) publishInstanceStatus(d *access.Declaration, edit func(*api.ServiceInstanceStatus)) error {
	for _, consumer := range access.ListConsumers(view{t}, d.Key()) {
		if err := t.editInstanceStatus(api.DependencyKind.Key(d.Namespace, consumer.Name), edit); err != nil {
			return err
		}
	}

	if d.Shorthand != nil {
		return nil
	}
	return t.editInstanceStatus(d.Key(), edit)
}

// editInstanceStatus edits the fields that a ServiceInstance and a Dependency have in common.
func (t *tx) editInstanceStatus(k object.Key, edit func(*api.ServiceInstanceStatus)) error {
	stored, _ := t.get(k)
	var status api.DependencyStatus // it includes the fields of a ServiceInstance
	if text := stored.MemberJSON("status"); len(text) > 0 {
		if err := object.Decode(text, &status); err != nil {
			return err
		}
	}

	common := api.ServiceInstanceStatus{Conditions: slices.Clone(status.Conditions), Provisioned: status.Provisioned}
	edit(&common)
	if slices.Equal(common.Conditions, status.Conditions) && slices.Equal(common.Provisioned, status.Provisioned) {
		return nil
	}

	status.Conditions = common.Conditions
	status.Provisioned = common.Provisioned
	return t.stageStatus(stored, status)
}

func clearOutdated(s *api.ServiceInstanceStatus) {
	meta.RemoveStatusCondition(&s.Conditions, api.ConditionOutdated)
}
