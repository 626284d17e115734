package controller

import (
	"context"
	"errors"
	"regexp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Refused tells how many operations of a transaction for owner were refused, and
// why the first was, in its own words. It is 0 when the fault is not with single
// operations. The names made up for new objects are left out of the reason: they
// are others at each attempt, and a status that tells them would change each time,
// and so wake the controller for the next.
func Refused(err error, owner string) (operations int, reason string) {
	operations, reason = refused(err)
	madeUp := regexp.MustCompile(`"` + regexp.QuoteMeta(owner) + `-([0-9]+-)?[a-z0-9]{5}"`)
	return operations, madeUp.ReplaceAllLiteralString(reason, `"`+owner+`-"`)
}

func refused(err error) (operations int, reason string) {
	var s apierrors.APIStatus
	if !errors.As(err, &s) || s.Status().Details == nil {
		return 0, err.Error()
	}
	seen := map[string]bool{}
	for _, c := range s.Status().Details.Causes {
		at, _, _ := strings.Cut(c.Field, ".")
		if !strings.HasPrefix(at, "operations[") {
			continue
		}
		if len(seen) == 0 {
			reason = c.Message
		}
		seen[at] = true
	}
	if len(seen) == 0 {
		return 0, err.Error()
	}
	return len(seen), reason
}

// Commit commits the operations that build makes for n new objects of o. When
// only some of them are refused, such as by a quota, it commits what build makes
// for the others. Either way it records on o why any is missing, and returns
// that, so that it is tried again.
func (e Env) Commit(ctx context.Context, component string, o object.Object, n int, build func(n int) ([]api.Operation, error)) error {
	ops, err := build(n)
	if err != nil || len(ops) == 0 {
		return err
	}
	_, err = e.Client.Transact(ctx, api.Transaction{Operations: ops})
	if err == nil || n == 0 || apierrors.IsConflict(err) {
		return err
	}
	refused, reason := Refused(err, o.Name())
	e.Record(ctx, component, o, corev1.EventTypeWarning, "FailedCreate", "Error creating: "+reason)
	if refused == 0 || refused > n {
		return err
	}
	if ops, second := build(n - refused); second == nil && len(ops) > 0 {
		_, second = e.Client.Transact(ctx, api.Transaction{Operations: ops})
		return errors.Join(err, second)
	}
	return err
}
