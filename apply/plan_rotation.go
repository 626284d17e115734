package apply

import (
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// NewLogins are logins that a running provider on Kubernetes must learn before its
// consumers get them.
type NewLogins struct {
	// Secret identifies the Secret that the provider's pods mount.
	Secret object.Key `json:"secret"`
	// Users lists the new user names.
	Users []string `json:"users"`
}

// keepRotation leaves a Dependency's request for a rotation as it is, unless its source
// has changed it. Undoing what 'writ rotate' or a later revision wrote would rotate again.
func (p *planner) keepRotation(it *item) {
	if !hasKind(it.Key, api.DependencyKind) {
		return
	}

	wanted, live := readRotation(it.doc), readRotation(it.live)
	isRequested := wanted != readRotation(it.previous) && p.options.Rollback == 0
	if wanted != "" && live != "" && wanted != live && !isRequested {
		it.Ignored = append(it.Ignored, api.FieldPath(".metadata.annotations", api.AnnotationRotate))
	}
}

func readRotation(dependency object.Object) string {
	if dependency.IsZero() {
		return ""
	}
	return dependency.Meta().Annotations[api.AnnotationRotate]
}

// endsLoginAtOnce reports whether the change of a binding is a rotation without overlap.
func (p *planner) endsLoginAtOnce(it *item) bool {
	if it.Action != Update || p.options.Rollback > 0 {
		return false
	}
	if d := findDependency(it.doc); d == nil || d.Spec.Target.Class == "" {
		return lower.EndsOldLogins(it.live, it.doc)
	}

	request := readRotation(it.Object)
	return request != readRotation(it.live) && strings.HasSuffix(request, api.RotateNow)
}

// losesLogin reports whether the plan ends a login of a workload's running pods at once.
func (p *planner) losesLogin(consumer object.Key) bool {
	return slices.ContainsFunc(p.items, func(it *item) bool { return p.endsLoginAtOnce(it) && givesAccessTo(it.doc, consumer) })
}

// planRotations checks what new logins do to running pods, and lets providers on Kubernetes
// learn them before anything else changes.
func (p *planner) planRotations() error {
	var handedOut, urgent []string
	var errs diag.List
	for _, it := range p.items {
		user := lower.ReadUser(it.doc)
		if user != "" && it.Action.isWrite() && user != lower.ReadUser(it.live) {
			handedOut = append(handedOut, user)
		}
		if p.endsLoginAtOnce(it) {
			urgent = append(urgent, user)
			p.warnOnce(fmt.Sprintf("the credentials of %s/%s are revoked at once, so running pods cannot connect until they have the new credentials", it.Key.Namespace, lower.TrimBindingPrefix(it.doc)))
		}
		errs = append(errs, p.checkLostPassword(it)...)
	}

	for _, it := range p.items {
		isRunning := !it.live.IsZero() || !it.previous.IsZero()
		if lower.IsLogins(it.doc) && isRunning {
			p.planNewLogins(it, handedOut, urgent)
		}
	}
	return errs.Err()
}

// planNewLogins prepares a provider's Secret for those of handedOut that it accepts.
func (p *planner) planNewLogins(logins *item, handedOut, urgent []string) {
	accepted := lower.ReadData(logins.doc)
	users := slices.DeleteFunc(slices.Clone(handedOut), func(user string) bool { return accepted[user] == nil })
	if len(users) == 0 {
		return
	}
	p.newLogins = append(p.newLogins, NewLogins{Secret: logins.Key, Users: users})

	isUrgent := slices.ContainsFunc(users, func(user string) bool { return slices.Contains(urgent, user) })
	switch added := p.buildChange(logins).ListAddedKeys(); {
	case !logins.Action.isWrite(), (&Plan{Stages: p.stages}).isPrepared(logins.Key):
	case isUrgent, logins.live.IsZero(), lower.OnlyAddsLogins(lower.DropOldLogins(logins.live), logins.doc):
		p.prepareEarly(logins)
	case len(added) > 0: // the consumers that it revokes run until the commit
		p.ensurePrepareStage().extend(Extension{Key: logins.Key, DataKeys: added})
	}
}
