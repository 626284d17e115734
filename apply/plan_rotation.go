package apply

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// NewLogins are logins that a running provider on Kubernetes must learn before its
// consumers get them.
type NewLogins struct {
	// Secret identifies the Secret that the provider's pods mount.
	Secret object.Key `json:"secret"`
	// Users lists the new user names.
	Users []string `json:"users"`
}

// fillCredentials completes generated Secrets, with the cluster's values where it has them.
// It also returns the logins that outlast their rotation.
func fillCredentials(ctx context.Context, c api.Client, documents []render.Document, isRollback bool) (_ []render.Document, _ []lower.OldLogin, err error) {
	live := map[object.Key]object.Object{}
	for _, d := range documents {
		if k := d.Object.Key(); lower.NeedsSeed(d.Object) {
			if live[k], err = request.Get(ctx, c, k); err != nil {
				return nil, nil, err
			}
		}
	}

	documents, err = lower.FillSecrets(documents, live, "")
	if err != nil {
		return nil, nil, err
	}

	isRolledOut := func(consumer string) (bool, error) {
		workload, err := request.Get(ctx, c, lower.ParseConsumer(consumer))
		return workload.IsZero() || !mayHaveOldPods(workload), err
	}
	overlap := lower.Overlap{Live: live, Now: time.Now(), IsRollback: isRollback, IsRolledOut: isRolledOut}
	old, err := overlap.KeepOldLogins(documents)
	return documents, old, err
}

// mayHaveOldPods reports whether a workload may have pods of an earlier template.
func mayHaveOldPods(workload object.Object) bool {
	switch {
	case api.CronJob.Is(workload):
		status, _ := workload.Tree()["status"].(map[string]any)
		return status["active"] != nil
	case api.Job.Is(workload):
		return false // another template makes another Job
	}
	return converge.Of(workload, converge.View{}).State != converge.Done
}

func (p *planner) warnOfOldLogins(logins []lower.OldLogin) {
	for _, l := range logins {
		until := "for the overlap of its class"
		if time.Now().Before(l.Until) {
			until = "until " + l.Until.UTC().Format(time.RFC3339)
		} else if !l.Until.IsZero() {
			until = "until its rollout is complete"
		}
		p.warnOnce(fmt.Sprintf("the old login of %s stays valid %s; the first apply after that ends it", l.Consumer, until))
	}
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
			p.warnOnce(fmt.Sprintf("the login of %s/%s ends at once, so running pods cannot log in until they have the new one", it.Key.Namespace, lower.TrimBindingPrefix(it.doc)))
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
	switch added := p.listAddedKeys(logins); {
	case !logins.Action.isWrite(), slices.ContainsFunc(p.stages, func(s Stage) bool { return slices.Contains(s.Objects, logins.Key) }):
	case isUrgent, logins.live.IsZero(), lower.OnlyAddsLogins(lower.DropOldLogins(logins.live), logins.doc):
		p.prepareEarly(logins)
	case len(added) > 0: // the consumers that it revokes run until the commit
		p.ensurePrepareStage().extend(Extension{Key: logins.Key, DataKeys: added})
	}
}

// checkLostPassword refuses to recreate the Secret of running pods' variables with another
// password. The provider would take it, and nothing would restart the pods.
func (p *planner) checkLostPassword(it *item) diag.List {
	if it.Action != Create || !lower.IsVariableLogin(it.doc) {
		return nil
	}
	consumer := p.findRunningConsumer(it.doc)
	if consumer.IsZero() || !readsConfig(consumer, it.Key) {
		return nil
	}

	login := lower.ReadData(it.doc)
	isKnown := slices.ContainsFunc(p.items, func(other *item) bool {
		if !lower.IsLogins(other.live) && !lower.IsBinding(other.live) {
			return false
		}
		data := lower.ReadData(other.live)
		return bytes.Equal(data["password"], login["password"]) || bytes.Equal(data[string(login["username"])], login["password"])
	})
	if isKnown {
		return nil
	}

	return diag.List{{
		Code: api.CodeBinding, Pos: it.Pos, Object: it.Key.String(),
		Message: "the password that the pods of " + consumer.Key().String() + " have is lost with its Secrets",
		Hint:    "change the dependency's field rotate, so that new pods get a new login",
	}}
}
