package registry

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Passwords are derived from one seed, in a record that the API does not serve.
// There is no Secret that another workload could mount or read.
var seedKey = pool{name: "credentials"}.key("seed")

func (t *tx) readSeed() string {
	seed, _ := t.holder(pool{name: seedKey.Namespace}, seedKey.Name)
	return seed
}

func (t *tx) ensureSeed() string {
	if t.readSeed() == "" {
		t.record(pool{name: seedKey.Namespace}, seedKey.Name, rand.Text()+rand.Text())
	}
	return t.readSeed()
}

func (t *tx) deriveLogin(b *api.Binding, generation int32) (username, password string) {
	// With the salt in the user name, a provider also ends the sessions of a lost rotation.
	var salt string
	for _, c := range b.Spec.Credentials {
		if c.Generation == generation {
			salt = c.Salt
		}
	}

	id := sha256.Sum256([]byte(string(b.UID) + salt))
	username = fmt.Sprintf("writ_%x_%d", id[:8], generation)
	return username, access.DeriveSecret(t.readSeed(), "password", string(b.UID), username)
}

// preparePod marks the pods that have bindings or variables, and those of providers.
func (t *tx) preparePod(tree map[string]any) error {
	if err := t.prioritise(tree); err != nil || !t.hasAtLeast(1, api.Group, api.DependencyKind.Kind, "") && !t.hasClasses() {
		return err
	}
	pod, err := object.FromTree(tree)
	if err != nil {
		return err
	}

	if t.isBoundConsumer(pod) || t.hasClasses() && t.isProvider(pod) {
		child(metadata(tree), "annotations")[api.AnnotationBindings] = "true"
	}
	return nil
}

func (t *tx) hasClasses() bool { return t.hasAtLeast(1, api.Group, api.ServiceClassKind.Kind, "") }

func (t *tx) isBoundConsumer(pod object.Object) bool {
	w, _ := access.WorkloadOf(view{t}, pod)
	dependencies := access.ListDependenciesOf(view{t}, pod.Namespace(), api.WorkloadReference{Kind: w.Kind, Name: w.Name})
	return slices.ContainsFunc(dependencies, func(d *api.Dependency) bool { return d.Spec.HasBindingFiles() || d.Spec.HasVariables() })
}

func (t *tx) isProvider(pod object.Object) bool {
	for o := range t.each(api.Group, api.OfferKind.Kind, pod.Namespace()) {
		offer, err := api.Decode[api.Offer](o)
		if err == nil && offer.Spec.Class != "" && access.IsBackend(view{t}, offer, pod) {
			return true
		}
	}
	return false
}
