package quota

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/internal/podstate"
)

// AnnotationLimits says on a pod which requests and limits it has from a
// LimitRange.
const AnnotationLimits = "kubernetes.io/limit-ranger"

// Complete gives the containers of a pod the requests and limits that they lack
// and that a LimitRange has for them. It returns what it set, in the words of the
// annotation; empty when that is nothing.
func Complete(p *corev1.PodSpec, ranges []*corev1.LimitRange) string {
	requests, limits := defaults(ranges)
	var said []string
	for _, list := range [][]corev1.Container{p.Containers, p.InitContainers} {
		for i := range list {
			c := &list[i]
			if set := fill(&c.Resources.Requests, requests); set != "" {
				said = append(said, set+" request for container "+c.Name)
			}
			if set := fill(&c.Resources.Limits, limits); set != "" {
				said = append(said, set+" limit for container "+c.Name)
			}
		}
	}
	if len(said) == 0 {
		return ""
	}
	return "LimitRanger plugin set: " + strings.Join(said, "; ")
}

func defaults(ranges []*corev1.LimitRange) (requests, limits corev1.ResourceList) {
	requests, limits = corev1.ResourceList{}, corev1.ResourceList{}
	for _, r := range ranges {
		for _, l := range r.Spec.Limits {
			if l.Type == corev1.LimitTypeContainer {
				maps.Copy(requests, l.DefaultRequest)
				maps.Copy(limits, l.Default)
			}
		}
	}
	return requests, limits
}

// fill adds what a list lacks, and returns the names of that.
func fill(list *corev1.ResourceList, from corev1.ResourceList) string {
	var set []string
	for _, name := range Names(from) {
		if _, ok := (*list)[name]; ok {
			continue
		}
		if *list == nil {
			*list = corev1.ResourceList{}
		}
		(*list)[name] = from[name]
		set = append(set, string(name))
	}
	return strings.Join(set, ", ")
}

// Limited says, in Kubernetes' words, how a pod is outside of what LimitRanges
// allow.
func Limited(s *corev1.PodSpec, ranges []*corev1.LimitRange) error {
	var wrong []string
	for _, r := range ranges {
		for _, l := range r.Spec.Limits {
			switch l.Type {
			case corev1.LimitTypeContainer:
				for _, c := range slices.Concat(s.Containers, s.InitContainers) {
					wrong = append(wrong, outside(l, c.Resources.Requests, c.Resources.Limits)...)
				}
			case corev1.LimitTypePod:
				requests, limits := podResources(s)
				everywhere(requests, podstate.LongRunningContainers(s), func(c corev1.Container) corev1.ResourceList { return c.Resources.Requests })
				everywhere(limits, podstate.LongRunningContainers(s), func(c corev1.Container) corev1.ResourceList { return c.Resources.Limits })
				wrong = append(wrong, outside(l, requests, limits)...)
			}
		}
	}
	return joinViolations(wrong)
}

// ValidateClaim checks the size of a claim against LimitRanges.
func ValidateClaim(s *corev1.PersistentVolumeClaimSpec, ranges []*corev1.LimitRange) error {
	var wrong []string
	size := s.Resources.Requests.Storage()
	for _, r := range ranges {
		for _, l := range r.Spec.Limits {
			if l.Type != corev1.LimitTypePersistentVolumeClaim {
				continue
			}
			if low := l.Min.Storage(); size.Cmp(*low) < 0 {
				wrong = append(wrong, fmt.Sprintf("minimum storage usage per %s is %s, but request is %s", l.Type, low, size))
			}
			if high, ok := l.Max[corev1.ResourceStorage]; ok && size.Cmp(high) > 0 {
				wrong = append(wrong, fmt.Sprintf("maximum storage usage per %s is %s, but request is %s", l.Type, &high, size))
			}
		}
	}
	return joinViolations(wrong)
}

func joinViolations(wrong []string) error {
	switch len(wrong) {
	case 0:
		return nil
	case 1:
		return errors.New(wrong[0])
	}
	return errors.New("[" + strings.Join(wrong, ", ") + "]")
}

// everywhere drops from a pod's sum what a container leaves open: it is no bound.
func everywhere(sum corev1.ResourceList, containers []corev1.Container, of func(corev1.Container) corev1.ResourceList) {
	maps.DeleteFunc(sum, func(name corev1.ResourceName, _ resource.Quantity) bool {
		return slices.ContainsFunc(containers, func(c corev1.Container) bool { _, ok := of(c)[name]; return !ok })
	})
}

// outside compares requests and limits with one entry of a LimitRange.
func outside(l corev1.LimitRangeItem, requests, limits corev1.ResourceList) []string {
	var wrong []string
	say := func(format string, args ...any) { wrong = append(wrong, fmt.Sprintf(format, args...)) }
	for _, name := range Names(l.Min) {
		low := l.Min[name]
		request, requested := requests[name]
		limit, limited := limits[name]
		switch {
		case !requested:
			say("minimum %s usage per %s is %s.  No request is specified", name, l.Type, low.String())
		case request.Cmp(low) < 0:
			say("minimum %s usage per %s is %s, but request is %s", name, l.Type, low.String(), request.String())
		case limited && limit.Cmp(low) < 0:
			say("minimum %s usage per %s is %s, but limit is %s", name, l.Type, low.String(), limit.String())
		}
	}
	for _, name := range Names(l.Max) {
		high := l.Max[name]
		request, requested := requests[name]
		limit, limited := limits[name]
		switch {
		case !limited:
			say("maximum %s usage per %s is %s.  No limit is specified", name, l.Type, high.String())
		case limit.Cmp(high) > 0:
			say("maximum %s usage per %s is %s, but limit is %s", name, l.Type, high.String(), limit.String())
		case requested && request.Cmp(high) > 0:
			say("maximum %s usage per %s is %s, but request is %s", name, l.Type, high.String(), request.String())
		}
	}
	for _, name := range Names(l.MaxLimitRequestRatio) {
		most := l.MaxLimitRequestRatio[name]
		request, limit := requests[name], limits[name]
		switch {
		case request.IsZero():
			say("%s max limit to request ratio per %s is %s, but no request is specified or request is 0", name, l.Type, most.String())
		case limit.IsZero():
			say("%s max limit to request ratio per %s is %s, but no limit is specified or limit is 0", name, l.Type, most.String())
		default:
			if ratio := limit.AsApproximateFloat64() / request.AsApproximateFloat64(); ratio > most.AsApproximateFloat64() {
				say("%s max limit to request ratio per %s is %s, but provided ratio is %f", name, l.Type, most.String(), ratio)
			}
		}
	}
	return wrong
}
