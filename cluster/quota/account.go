package quota

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Account keeps what is used of one quota while a transaction is worked out.
type Account struct {
	quota *corev1.ResourceQuota
	used  corev1.ResourceList
}

// Open begins with what is used: nothing when used is nil.
func Open(q *corev1.ResourceQuota, used corev1.ResourceList) *Account {
	a := &Account{quota: q, used: corev1.ResourceList{}}
	for name := range q.Spec.Hard {
		a.used[name] = *resource.NewQuantity(0, resource.DecimalSI)
	}
	for name, n := range used {
		if _, limited := q.Spec.Hard[name]; limited {
			a.used[name] = n
		}
	}
	return a
}

// Add counts what is there already, however much that is.
func (a *Account) Add(take corev1.ResourceList) { add(a.used, take) }

// Free gives back what was taken before and is no more.
func (a *Account) Free(was, now corev1.ResourceList) {
	for name, n := range difference(was, now) {
		left := a.used[name]
		left.Sub(n)
		if left.Sign() < 0 {
			left = *resource.NewQuantity(0, resource.DecimalSI)
		}
		a.used[name] = left
	}
}

// Charge takes what now is more than was, or says in Kubernetes' words why that
// is too much, and takes nothing.
func (a *Account) Charge(was, now corev1.ResourceList) error {
	more := difference(now, was)
	var over []corev1.ResourceName
	for name, n := range more {
		sum, hard := a.used[name], a.quota.Spec.Hard[name]
		if sum.Add(n); sum.Cmp(hard) > 0 {
			over = append(over, name)
		}
	}
	if len(over) > 0 {
		slices.Sort(over)
		return fmt.Errorf("exceeded quota: %s, requested: %s, used: %s, limited: %s",
			a.quota.Name, text(more, over), text(a.used, over), text(a.quota.Spec.Hard, over))
	}
	add(a.used, more)
	return nil
}

// Status is the quota's, as far as the transaction has come.
func (a *Account) Status() corev1.ResourceQuotaStatus {
	return corev1.ResourceQuotaStatus{Hard: a.quota.Spec.Hard, Used: a.used}
}

// difference is by how much a is more than b, where it is.
func difference(a, b corev1.ResourceList) corev1.ResourceList {
	out := corev1.ResourceList{}
	for name, n := range a {
		n.Sub(b[name])
		if n.Sign() > 0 {
			out[name] = n
		}
	}
	return out
}

func text(list corev1.ResourceList, names []corev1.ResourceName) string {
	parts := make([]string, len(names))
	for i, name := range names {
		n := list[name]
		parts[i] = fmt.Sprintf("%s=%s", name, n.String())
	}
	return strings.Join(parts, ",")
}

// Names are the resources of a list, sorted.
func Names(list corev1.ResourceList) []corev1.ResourceName { return slices.Sorted(maps.Keys(list)) }
