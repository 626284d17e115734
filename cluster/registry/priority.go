package registry

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// prioritise gives a new pod the priority of its class: the one that it names, or
// else the default one.
func (t *tx) prioritise(tree map[string]any) error {
	refuse := func(format string, args ...any) error {
		return apierrors.NewForbidden(resourceOf(api.Pod), treeName(tree), fmt.Errorf(format, args...))
	}
	spec := child(tree, "spec")
	name, _ := spec["priorityClassName"].(string)
	class, ok := t.priorityClass(name)
	if !ok {
		return refuse("no PriorityClass with name %s was found", name)
	}
	if class.Name != "" {
		spec["priorityClassName"] = class.Name
	}
	value, preempts := json.Number(strconv.Itoa(int(class.Value))), corev1.PreemptLowerPriority
	if class.PreemptionPolicy != nil {
		preempts = *class.PreemptionPolicy
	}
	if given, ok := spec["priority"]; ok && given != value {
		return refuse("the integer value of priority (%v) must not be provided in pod spec; priority admission controller computed %s from the given PriorityClass name", given, value)
	}
	if given, ok := spec["preemptionPolicy"]; ok && given != string(preempts) {
		return refuse("the string value of PreemptionPolicy (%v) must not be provided in pod spec; priority admission controller computed %s from the given PriorityClass name", given, preempts)
	}
	spec["priority"], spec["preemptionPolicy"] = value, string(preempts)
	return nil
}

// authorizePriority guards the system classes, whose pods preempt those of every
// namespace and are never evicted. It checks templates too, because controllers create
// pods with their own rights. old is zero on create.
func (t *tx) authorizePriority(k api.Kind, o, old object.Object) error {
	if !t.u.isRestricted() {
		return nil
	}
	template, path := api.PodTemplate(o)
	if template == nil {
		return nil
	}
	class := template.Spec.PriorityClassName
	if _, isSystem := admission.SystemClasses[class]; !isSystem {
		return nil
	}

	if !old.IsZero() {
		if was, _ := api.PodTemplate(old); was != nil && was.Spec.PriorityClassName == class {
			return nil
		}
	}

	// Neither right can come from a RoleBinding.
	if t.may("create", k, "", "") || t.may("use", api.PriorityClass, "", class) {
		return nil
	}
	return apierrors.NewForbidden(resourceOf(k), o.Name(), fmt.Errorf(
		"%s.spec.priorityClassName: %s is reserved for the cluster's own pods; choose another class, or ask for a ClusterRoleBinding that gives user %q the verb \"use\" on this PriorityClass",
		path, class, t.u.Name))
}

// priorityClass finds the class of that name. Without a name it is the default
// one, or one of no name and priority 0.
func (t *tx) priorityClass(name string) (*schedulingv1.PriorityClass, bool) {
	if name != "" {
		o, ok := t.get(api.PriorityClass.Key("", name))
		if !ok {
			return nil, false
		}
		c, err := api.Decode[schedulingv1.PriorityClass](o)
		return c, err == nil
	}
	if c := t.defaultClass(); c != nil {
		return c, true
	}
	return &schedulingv1.PriorityClass{}, true
}

func (t *tx) defaultClass() *schedulingv1.PriorityClass {
	for o := range t.each(api.PriorityClass.Group, api.PriorityClass.Kind, "") {
		if c, err := api.Decode[schedulingv1.PriorityClass](o); err == nil && c.GlobalDefault {
			return c
		}
	}
	return nil
}

// oneDefault refuses a second default class.
func (t *tx) oneDefault(o, _ object.Object) error {
	c, err := api.Decode[schedulingv1.PriorityClass](o)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	if d := t.defaultClass(); c.GlobalDefault && d != nil && d.Name != c.Name {
		return apierrors.NewForbidden(resourceOf(api.PriorityClass), c.Name, fmt.Errorf("PriorityClass %s is already marked as default. Only one default can exist", d.Name))
	}
	return nil
}

// bootstrapClasses creates the priorities that every cluster has.
func (c *Client) bootstrapClasses(ctx context.Context) error {
	for _, name := range slices.Sorted(maps.Keys(admission.SystemClasses)) {
		class := &schedulingv1.PriorityClass{Value: admission.SystemClasses[name], Description: "For pods without which the cluster does not work."}
		class.Name = name
		o, err := api.Encode(api.PriorityClass, class)
		if err != nil {
			return err
		}
		if _, err := c.Create(ctx, o); err != nil && !apierrors.IsAlreadyExists(err) {
			return errors.Join(fmt.Errorf("create priority class %s", name), err)
		}
	}
	return nil
}
