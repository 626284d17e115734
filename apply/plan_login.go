package apply

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/binding"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// Login is a Secret with the credentials of an existing service or of an operator's instance.
// A [Run] waits until it can be used.
type Login struct {
	// Secret identifies the Secret, and Pos is where it is named.
	Secret object.Key    `json:"secret"`
	Pos    diag.Position `json:"pos,omitzero"`
	// Keys lists the keys that it must have.
	Keys []string `json:"keys"`
	// URLKeys lists the keys whose values must need no escaping in a URL.
	URLKeys []string `json:"urlKeys,omitempty"`
	// Resources lists the operator's custom resources that must be ready too.
	Resources []object.Key `json:"resources,omitempty"`
	// Early says that pods or hooks would use it at once. The Run then changes nothing but
	// the objects of [PhasePrepare] until it is complete.
	Early bool `json:"early,omitempty"`
	// ResourceVersion is that of the Secret when the plan was made, if it existed.
	ResourceVersion string `json:"resourceVersion,omitempty"`
}

// validate returns what is wrong with the Secret, which is zero if it does not exist.
func (l Login) validate(o object.Object) *api.Problem {
	if len(l.Keys) == 0 {
		return nil
	}

	var secret *corev1.Secret
	if !o.IsZero() {
		secret, _ = api.Decode[corev1.Secret](o) // one that is invalid is reported as a document
	}

	credentials, problem := binding.ReadSecret(l.Secret, secret, l.Keys)
	if problem != nil {
		return problem
	}
	return binding.CheckURLKeys(l.Secret, credentials, l.URLKeys)
}

func (l Login) describe(p *api.Problem) diag.Diagnostic {
	return diag.Diagnostic{Code: api.CodeBinding, Pos: l.Pos, Message: p.Message, Hint: p.Hint}
}

// planLogins validates the Secrets of existing services, and plans the waits for them.
func (p *planner) planLogins(ctx context.Context) error {
	var errs diag.List
	for _, it := range p.items {
		login, consumer := it.findLogin()
		if len(login.Keys) == 0 {
			continue
		}

		problem, err := p.planLogin(ctx, login, consumer)
		if err != nil {
			return err
		}
		if problem != nil && !slices.ContainsFunc(errs, func(d diag.Diagnostic) bool { return d.Message == problem.Message }) {
			errs = append(errs, login.describe(problem))
		}
	}
	return errs.Err()
}

// findLogin returns the Login of a Dependency, or of the Secret that it is compiled to.
func (it *item) findLogin() (_ Login, consumer object.Key) {
	if it.doc.IsZero() {
		return Login{}, consumer
	}

	needs, pos := lower.ReadLogin(it.doc), it.origin.Pos
	consumer = lower.ParseConsumer(it.doc.Meta().Annotations[lower.AnnotationConsumer])
	if d := findDependency(it.doc); d != nil && d.Spec.Binding != nil {
		needs = lower.NewLogin(d.Spec.Binding)
		pos = it.origin.Field(binding.SecretPath)
		consumer = access.ConsumerKey(d)
	}

	login := Login{Secret: api.Secret.Key(it.Key.Namespace, needs.Secret), Pos: pos, Keys: needs.Keys, URLKeys: needs.URLKeys}
	for _, r := range needs.Resources {
		login.Resources = append(login.Resources, r.Key(it.Key.Namespace))
	}
	return login, consumer
}

// planLogin returns a Problem that no wait can cure.
func (p *planner) planLogin(ctx context.Context, login Login, consumer object.Key) (*api.Problem, error) {
	if i := slices.IndexFunc(p.items, func(it *item) bool { return it.Key == login.Secret }); i >= 0 {
		if secret := p.items[i]; secret.Action == Delete {
			return &api.Problem{Message: "the plan deletes " + login.Secret.String() + ", which holds a provider's credentials", Hint: "keep its document, or name another Secret"}, nil
		} else if !secret.doc.IsZero() {
			p.warnOfEmptyKeys(login, cmp.Or(secret.result, secret.live))
			return login.validate(cmp.Or(secret.result, secret.live)), nil
		}
	}

	live, err := request.Get(ctx, p.client, login.Secret)
	if apierrors.IsForbidden(err) {
		p.warnOnce("the credentials in " + login.Secret.String() + " are not verified, because you may not read the Secret")
		login.Keys = nil
	} else if err != nil {
		return nil, err
	}

	if !live.IsZero() {
		login.ResourceVersion = live.Meta().ResourceVersion
		p.warnOfEmptyKeys(login, live)
	}

	// An instance that a revision has is no reason to hold back its consumer.
	isNew := slices.ContainsFunc(login.Resources, func(k object.Key) bool { return p.release.Previous[k].IsZero() })
	problem := login.validate(live)
	if problem == nil && !isNew {
		p.planRecheck(login, consumer)
		return nil, nil
	}

	fillers := p.listFillers(login)
	if problem != nil && !live.IsZero() && len(fillers)+len(login.Resources) == 0 {
		return problem, nil
	}

	isHook := slices.ContainsFunc((&Plan{Stages: p.stages}).ListHooks(PhasePre), func(h Hook) bool { return h.Key == consumer })
	login.Early = isHook || !p.live.objects[consumer].IsZero()
	if login.Early {
		p.prepareEarly(fillers...)
	}

	p.logins = append(p.logins, login)
	if len(login.Resources) == 0 {
		p.warnOnce(fmt.Sprintf("%s; the apply waits for it", problem.Message))
	}
	return nil, nil
}

// warnOfEmptyKeys does not refuse them, because a service may need no user or no password.
func (p *planner) warnOfEmptyKeys(login Login, secret object.Object) {
	data := lower.ReadData(secret)
	for _, key := range login.Keys {
		if value, ok := data[key]; ok && len(value) == 0 {
			p.warnOnce(fmt.Sprintf("key %q of %s is empty; set it, unless the provider accepts credentials without it", key, login.Secret))
		}
	}
}

// planRecheck validates a login again before its consumer changes, because a plan can be
// applied long after it was made.
func (p *planner) planRecheck(login Login, consumer object.Key) {
	isChanged := slices.ContainsFunc(p.items, func(it *item) bool { return it.Key == consumer && it.Action.isWrite() })
	if !isChanged || len(login.Keys) == 0 {
		return
	}

	login.Early = true
	login.Resources = nil
	p.logins = append(p.logins, login)
}

func (p *planner) warnOnce(text string) {
	if !slices.Contains(p.warnings, text) {
		p.warnings = append(p.warnings, text)
	}
}

// listFillers returns the changed custom resources that make a Login's Secret, such as an
// ExternalSecret that names it, with the new objects that they need in turn.
func (p *planner) listFillers(login Login) (fillers []*item) {
	secret := login.Secret
	mentions := func(it *item, name string) bool {
		return bytes.Contains(it.doc.JSON(), []byte(":"+strconv.Quote(name)))
	}
	isCandidate := func(it *item) bool {
		isInScope := it.Key.Namespace == secret.Namespace || it.Key.Namespace == ""
		return isInScope && !it.doc.IsZero() && it.Action.isWrite() && !slices.Contains(fillers, it)
	}
	isCustom := func(it *item) bool {
		_, isServed := api.Lookup(it.Key.Group, it.Key.Kind)
		return !isServed && it.Key.Group != "" && !lower.IsPolicy(it.doc)
	}

	for _, it := range p.items {
		if isCandidate(it) && (isCustom(it) && mentions(it, secret.Name) || slices.Contains(login.Resources, it.Key)) {
			fillers = append(fillers, it)
		}
	}

	for i := 0; i < len(fillers); i++ {
		filler := fillers[i]
		for _, it := range p.items {
			isInput := isCustom(it) || hasKind(it.Key, api.Secret) || hasKind(it.Key, api.ServiceAccount) || hasKind(it.Key, api.Namespace)
			if isCandidate(it) && it.Action == Create && (isInput && mentions(filler, it.Key.Name) || it.Key.Name == filler.kind.Resource+"."+filler.kind.Group) {
				fillers = append(fillers, it)
			}
		}
	}
	return fillers
}

// prepareEarly moves objects into the stage of PhasePrepare.
func (p *planner) prepareEarly(items ...*item) {
	for _, it := range items {
		if stage := p.ensurePrepareStage(); !slices.Contains(stage.Objects, it.Key) {
			stage.Objects = append(stage.Objects, it.Key)
			stage.Extended = slices.DeleteFunc(stage.Extended, func(e Extension) bool { return e.Key == it.Key })
		}
	}
}

func (p *planner) ensurePrepareStage() *Stage {
	if len(p.stages) == 0 {
		p.stages = []Stage{{Phase: PhaseApply}}
	}
	if p.stages[0].Phase != PhasePrepare {
		p.stages = slices.Insert(p.stages, 0, Stage{Phase: PhasePrepare})
	}
	return &p.stages[0]
}
