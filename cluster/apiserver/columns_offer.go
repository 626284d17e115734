package apiserver

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func offerCells(v *api.Offer, o object.Object, now time.Time) []any {
	var consumers []string
	for _, c := range v.Status.Consumers {
		consumers = append(consumers, c.Workload+" ("+c.Phase+")")
	}
	return []any{v.Name, cmp.Or(strings.Join(v.Spec.Visibility, ","), "<none>"), v.Spec.Approval, cmp.Or(strings.Join(consumers, ","), "<none>"), age(o, now)}
}

func bindingOfferCells(v *api.Binding, o object.Object, now time.Time) []any {
	return []any{v.Name, v.Spec.Offer.Namespace + "/" + v.Spec.Offer.Name, fmt.Sprint(v.Spec.Active), strings.Join(v.Spec.Chain, " → "), age(o, now)}
}

func serviceClassCells(v *api.ServiceClass, o object.Object, now time.Time) []any {
	return []any{v.Name, cmp.Or(v.Spec.Blueprint, "<none>"), age(o, now)}
}

func serviceInstanceCells(v *api.ServiceInstance, o object.Object, now time.Time) []any {
	outdated := "<none>"
	for _, c := range v.Status.Conditions {
		if c.Type == api.ConditionOutdated {
			outdated = c.Message
		}
	}
	return []any{v.Name, v.Spec.Class, cmp.Or(v.Spec.Version, v.Spec.Image, "<default>"), cmp.Or(v.Spec.DeletionPolicy, "retain"), outdated, age(o, now)}
}

func blueprintCells(v *api.Blueprint, o object.Object, now time.Time) []any {
	return []any{v.Name, fmt.Sprint(len(v.Spec.Objects)), age(o, now)}
}
