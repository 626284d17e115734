package schedule

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// logins are the waits for credentials.
type logins struct {
	// early must be usable before any workload changes, and late before the release is ready.
	early, late []plan.Login
	// learned are what providers must learn before their consumers change.
	learned []plan.NewLogins
}

// loginPlanner validates credentials, and moves what makes them ahead of their consumers.
type loginPlanner struct {
	inputs
	*layout
}

// placeLogins sets l.logins.
func placeLogins(ctx context.Context, in inputs, l *layout) error {
	p := &loginPlanner{in, l}
	if err := p.planLogins(ctx); err != nil {
		return err
	}
	return p.planRotations()
}

// planLogins validates the Secrets of existing services, and plans the waits for them.
func (p *loginPlanner) planLogins(ctx context.Context) error {
	var errs diag.List
	for _, it := range p.Items {
		login, consumer := it.FindLogin()
		if len(login.Keys) == 0 {
			continue
		}

		problem, err := p.planLogin(ctx, login, consumer)
		if err != nil {
			return err
		}
		if problem != nil && !slices.ContainsFunc(errs, func(d diag.Diagnostic) bool { return d.Message == problem.Message }) {
			errs = append(errs, login.Describe(problem))
		}
	}
	return errs.Err()
}

// planLogin returns a Problem that no wait can cure.
func (p *loginPlanner) planLogin(ctx context.Context, login plan.Login, consumer object.Key) (*api.Problem, error) {
	if i := slices.IndexFunc(p.Items, func(it *change.Item) bool { return it.Key == login.Secret }); i >= 0 {
		if secret := p.Items[i]; secret.Action == plan.Delete {
			return &api.Problem{Message: "the plan deletes " + login.Secret.String() + ", which holds a provider's credentials", Hint: "keep its document, or name another Secret"}, nil
		} else if !secret.Document.IsZero() {
			p.warnOfEmptyKeys(login, cmp.Or(secret.Result, secret.Live))
			return login.Validate(cmp.Or(secret.Result, secret.Live)), nil
		}
	}

	live, err := request.Get(ctx, p.Cluster.Client, login.Secret)
	if apierrors.IsForbidden(err) {
		p.warnings.Add("the credentials in " + login.Secret.String() + " are not verified, because you may not read the Secret")
		login.Keys = nil
	} else if err != nil {
		return nil, err
	}

	if !live.IsZero() {
		login.ResourceVersion = live.Meta().ResourceVersion
		p.warnOfEmptyKeys(login, live)
	}

	// An instance that a revision has is no reason to hold back its consumer.
	isNew := slices.ContainsFunc(login.Resources, func(k object.Key) bool { return p.Record.Previous[k].IsZero() })
	problem := login.Validate(live)
	if problem == nil && !isNew {
		p.planRecheck(login, consumer)
		return nil, nil
	}

	fillers := p.listFillers(login)
	if problem != nil && !live.IsZero() && len(fillers)+len(login.Resources) == 0 {
		return problem, nil
	}

	isHook := slices.ContainsFunc(listHooks(p.inputs, p.Due.Before), func(h plan.Hook) bool { return h.Key == consumer })
	if isUsedAtOnce := isHook || !p.Cluster.Recall(consumer).IsZero(); isUsedAtOnce {
		p.prepareEarly(fillers...)
		p.logins.early = append(p.logins.early, login)
	} else {
		p.logins.late = append(p.logins.late, login)
	}
	if len(login.Resources) == 0 {
		p.warnings.Add(fmt.Sprintf("%s; the apply waits for it", problem.Message))
	}
	return nil, nil
}

// warnOfEmptyKeys does not refuse them, because a service may need no user or no password.
func (p *loginPlanner) warnOfEmptyKeys(login plan.Login, secret object.Object) {
	data := lower.ReadData(secret)
	for _, key := range login.Keys {
		if value, ok := data[key]; ok && len(value) == 0 {
			p.warnings.Add(fmt.Sprintf("key %q of %s is empty; set it, unless the provider accepts credentials without it", key, login.Secret))
		}
	}
}

// planRecheck validates a login again before its consumer changes, because a plan can be
// applied long after it was made.
func (p *loginPlanner) planRecheck(login plan.Login, consumer object.Key) {
	isChanged := slices.ContainsFunc(p.Items, func(it *change.Item) bool { return it.Key == consumer && it.Action.IsWrite() })
	if !isChanged || len(login.Keys) == 0 {
		return
	}

	login.Resources = nil
	p.logins.early = append(p.logins.early, login)
}

// listFillers returns the changed custom resources that make a Login's Secret, such as an
// ExternalSecret that names it, with the new objects that they need in turn.
func (p *loginPlanner) listFillers(login plan.Login) (fillers []*change.Item) {
	secret := login.Secret
	mentions := func(it *change.Item, name string) bool {
		return bytes.Contains(it.Document.JSON(), []byte(":"+strconv.Quote(name)))
	}
	isCandidate := func(it *change.Item) bool {
		isInScope := it.Key.Namespace == secret.Namespace || it.Key.Namespace == ""
		return isInScope && !it.Document.IsZero() && it.Action.IsWrite() && !slices.Contains(fillers, it)
	}
	isCustom := func(it *change.Item) bool {
		_, isServed := api.Lookup(it.Key.Group, it.Key.Kind)
		return !isServed && it.Key.Group != "" && !lower.IsPolicy(it.Document)
	}

	for _, it := range p.Items {
		if isCandidate(it) && (isCustom(it) && mentions(it, secret.Name) || slices.Contains(login.Resources, it.Key)) {
			fillers = append(fillers, it)
		}
	}

	for i := 0; i < len(fillers); i++ {
		filler := fillers[i]
		for _, it := range p.Items {
			isInput := isCustom(it) || manifest.HasKind(it.Key, api.Secret) || manifest.HasKind(it.Key, api.ServiceAccount) || manifest.HasKind(it.Key, api.Namespace)
			if isCandidate(it) && it.Action == plan.Create && (isInput && mentions(filler, it.Key.Name) || it.Key.Name == filler.Kind.Resource+"."+filler.Kind.Group) {
				fillers = append(fillers, it)
			}
		}
	}
	return fillers
}

// planRotations checks what new logins do to running pods, and lets providers on Kubernetes
// learn them before anything else changes.
func (p *loginPlanner) planRotations() error {
	var handedOut, urgent []string
	var errs diag.List
	for _, it := range p.Items {
		user := lower.ReadUser(it.Document)
		if user != "" && it.Action.IsWrite() && user != lower.ReadUser(it.Live) {
			handedOut = append(handedOut, user)
		}
		if p.endsLoginAtOnce(it) {
			urgent = append(urgent, user)
			p.warnings.Add(fmt.Sprintf("the credentials of %s/%s are revoked at once, so running pods cannot connect until they have the new credentials", it.Key.Namespace, lower.TrimBindingPrefix(it.Document)))
		}
		errs = append(errs, p.checkLostPassword(it)...)
	}

	for _, it := range p.Items {
		isRunning := !it.Live.IsZero() || !it.Previous.IsZero()
		if lower.IsLogins(it.Document) && isRunning {
			p.planNewLogins(it, handedOut, urgent)
		}
	}
	return errs.Err()
}

// planNewLogins prepares a provider's Secret for those of handedOut that it accepts.
func (p *loginPlanner) planNewLogins(logins *change.Item, handedOut, urgent []string) {
	accepted := lower.ReadData(logins.Document)
	users := slices.DeleteFunc(slices.Clone(handedOut), func(user string) bool { return accepted[user] == nil })
	if len(users) == 0 {
		return
	}
	p.logins.learned = append(p.logins.learned, plan.NewLogins{Secret: logins.Key, Users: users})

	isUrgent := slices.ContainsFunc(users, func(user string) bool { return slices.Contains(urgent, user) })
	switch added := p.BuildChange(logins).ListAddedKeys(); {
	case !logins.Action.IsWrite(), slices.Contains(p.early.Members, logins.Key):
	case isUrgent, logins.Live.IsZero(), lower.OnlyAddsLogins(lower.DropOldLogins(logins.Live), logins.Document):
		p.prepareEarly(logins)
	case len(added) > 0: // the consumers that it revokes run until the commit
		p.early.widen(widening{Key: logins.Key, dataKeys: added})
	}
}

// checkLostPassword refuses to recreate the Secret of running pods' variables with another
// password. The provider would take it, and nothing would restart the pods.
func (p *loginPlanner) checkLostPassword(it *change.Item) diag.List {
	if it.Action != plan.Create || !lower.IsVariableLogin(it.Document) {
		return nil
	}
	consumer := p.Cluster.Recall(order.FindConsumer(it.Document))
	if !order.IsLongRunning(consumer) || !order.HasPods(consumer) || !order.Reads(consumer, it.Key) {
		return nil
	}

	login := lower.ReadData(it.Document)
	isKnown := slices.ContainsFunc(p.Items, func(other *change.Item) bool {
		if !lower.IsLogins(other.Live) && !lower.IsBinding(other.Live) {
			return false
		}
		data := lower.ReadData(other.Live)
		return bytes.Equal(data["password"], login["password"]) || bytes.Equal(data[string(login["username"])], login["password"])
	})
	if isKnown {
		return nil
	}

	return diag.List{{
		Code: api.CodeBinding, Pos: it.Pos, Object: it.Key.String(),
		Message: "the password that the pods of " + consumer.Key().String() + " have is lost with its Secrets",
		Hint:    "change the dependency's field rotate, so that new pods get new credentials",
	}}
}

// endsLoginAtOnce reports whether the change of a binding is a rotation without overlap.
func (p inputs) endsLoginAtOnce(it *change.Item) bool {
	if it.Action != plan.Update || p.Rollback > 0 {
		return false
	}
	if d := manifest.FindDependency(it.Document); d == nil || d.Spec.Target.Class == "" {
		return lower.EndsOldLogins(it.Live, it.Document)
	}

	request := change.ReadRotation(it.Object)
	return request != change.ReadRotation(it.Live) && strings.HasSuffix(request, api.RotateNow)
}

// prepareEarly moves objects into the commit that precedes the hooks.
func (p *loginPlanner) prepareEarly(items ...*change.Item) {
	for _, it := range items {
		if !slices.Contains(p.early.Members, it.Key) {
			p.early.Members = append(p.early.Members, it.Key)
			p.early.widenings = slices.DeleteFunc(p.early.widenings, func(w widening) bool { return w.Key == it.Key })
		}
	}
}
