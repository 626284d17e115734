package registry

import (
	"cmp"
	"fmt"
	"maps"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// BuildBindingFiles returns the files and variables of a pod. sign makes a Binding's JWT.
// The caller must make sure that only the pod's node gets them.
func (r *Registry) BuildBindingFiles(pod object.Object, sign func(*api.Binding) (string, error)) (api.BindingFiles, error) {
	t := r.As(System).begin()
	files := api.BindingFiles{Bindings: map[string]string{}, Consumers: t.listAcceptedLogins(pod), Variables: map[string]string{}}

	w, _ := access.WorkloadOf(t.snap, pod)
	for _, d := range access.ListDependenciesOf(t.snap, pod.Namespace(), api.WorkloadReference{Kind: w.Kind, Name: w.Name}) {
		if err := t.addBinding(&files, d, sign); err != nil {
			return files, err
		}
	}
	return files, nil
}

// ReadWorkloadBindings returns the files and variables that a pod of a workload would get,
// without identity tokens. It needs a right with which the user could read them in a pod.
func (c *Client) ReadWorkloadBindings(namespace string, w api.WorkloadReference) (api.BindingFiles, error) {
	t := c.begin()
	files := api.BindingFiles{Bindings: map[string]string{}, Variables: map[string]string{}}

	kind := findWorkloadKind(access.Workload{Kind: w.Kind})
	if kind.Kind == "" {
		return files, apierrors.NewBadRequest(w.Kind + " is not a kind of workload")
	}
	if t.u.isRestricted() && !t.mayChangeWorkload(namespace, w) && !t.mayExecInWorkload(namespace, w) {
		return files, apierrors.NewForbidden(resourceOf(kind), w.Name,
			fmt.Errorf("user %q can neither update it nor run commands in its pods, and so cannot read its bindings", t.u.Name))
	}
	if _, exists := t.snap.Get(kind.Key(namespace, w.Name)); !exists {
		return files, apierrors.NewNotFound(resourceOf(kind), w.Name)
	}

	for _, d := range access.ListDependenciesOf(t.snap, namespace, w) {
		if err := t.addBinding(&files, d, nil); err != nil {
			return files, err
		}
	}
	return files, nil
}

// listAcceptedLogins returns the passwords, by user, that a provider's pod must accept.
func (t *tx) listAcceptedLogins(pod object.Object) map[string]string {
	logins := map[string]string{}
	for o := range t.snap.List(api.Group, api.BindingKind.Kind, "") {
		b, err := api.Decode[api.Binding](o)
		if err != nil || b.Spec.Offer.Namespace != pod.Namespace() {
			continue
		}

		d := access.Find[api.Dependency](t.snap, api.DependencyKind.Key(b.Namespace, b.Name))
		offer := access.FindOffer(t.snap, pod.Namespace(), b.Spec.Offer.Name)
		if access.FindBinding(t.snap, d) == nil || !access.IsBackend(t.snap, offer, pod) {
			continue
		}

		for _, c := range b.Spec.Credentials {
			username, password := t.deriveLogin(b, c.Generation)
			logins[username] = password
		}
	}
	return logins
}

// addBinding adds what a Dependency gives to its consumer, or says why that is incomplete.
// If sign is nil, it adds no identity token.
func (t *tx) addBinding(files *api.BindingFiles, d *api.Dependency, sign func(*api.Binding) (string, error)) error {
	if !d.Spec.HasBindingFiles() && !d.Spec.HasVariables() {
		return nil
	}

	instance := access.FindBinding(t.snap, d)
	isUnbound := d.Spec.Target.Class != "" && (instance == nil || instance.Spec.Active == 0)
	if isUnbound && !d.Spec.HasVariables() {
		return nil
	}

	resolved, problem := access.ResolveBinding(t.snap, d, t.deriveLogin)
	if problem != "" {
		files.Incomplete = cmp.Or(files.Incomplete, "Dependency "+d.Name+" is not bound: "+problem)
		return nil
	}

	if instance != nil && sign != nil {
		token, err := sign(instance)
		if err != nil {
			return err
		}
		resolved.Files[api.IdentityFile] = token
	}

	for name, content := range resolved.Files {
		files.Bindings[access.NameBinding(d)+"/"+name] = content
	}
	maps.Copy(files.Variables, resolved.Variables)
	return nil
}

// authorizeBinding requires the rights that the writer of a Dependency would need to do
// by hand what it does: to change the consumer's environment, and to read the Secret.
func (t *tx) authorizeBinding(o object.Object) error {
	d, err := api.Decode[api.Dependency](o)
	isFromBlueprint := t.u.Name == provisioner.Name
	if err != nil || !t.u.isRestricted() || isFromBlueprint || !d.Spec.HasVariables() && d.Spec.Binding == nil {
		return nil
	}

	forbid := func(format string, args ...any) error {
		return apierrors.NewForbidden(resourceOf(api.DependencyKind), d.Name, fmt.Errorf("user %q %s", t.u.Name, fmt.Sprintf(format, args...)))
	}
	if b := d.Spec.Binding; b != nil && b.Secret != "" && !t.may("get", api.Secret, d.Namespace, b.Secret) {
		return forbid("cannot get Secret %s, and so cannot bind it", b.Secret)
	}

	consumer := access.ConsumerKey(d)
	kind, _ := api.Lookup(consumer.Group, consumer.Kind)
	_, exists := t.snap.Get(consumer)
	may := func(verb string) bool { return t.may(verb, kind, d.Namespace, consumer.Name) }
	if !may("update") && !may("patch") && (exists || !may("create")) {
		return forbid("cannot update %s %s, and so cannot set its variables or bindings", consumer.Kind, consumer.Name)
	}
	return nil
}
