package lower

import (
	"encoding/json"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/binding"
	"github.com/writ-dev/writ/cluster/object"
)

const loginsPrefix = "writ-logins-"

// annotationLogin on a binding's Secret is the Login of an existing service.
const annotationLogin = "writ.dev/login"

// Login is what a consumer needs of a Secret that Writ does not generate.
type Login struct {
	Secret string   `json:"secret"`
	Keys   []string `json:"keys"`
	// URLKeys are put into a URL as they stand, because a kubelet cannot escape them.
	URLKeys []string `json:"urlKeys,omitempty"`
	// Resources are those from which an operator makes the Secret and the service.
	Resources []api.ProvisionedObject `json:"resources,omitempty"`
}

// NewLogin returns the Login of a binding, without URLKeys.
func NewLogin(b *api.ExistingBinding) (login Login) {
	for _, key := range b.ListKeys() {
		login.Secret = b.Secret
		login.Keys = append(login.Keys, key)
	}
	login.Keys = slices.Compact(slices.Sorted(slices.Values(login.Keys)))

	if b.Operator != nil {
		login.Resources = b.Operator.Resources
	}
	return login
}

// recordLogin notes on a binding's Secret what its pods read from another one.
func (b *binder) recordLogin(d *api.Dependency, variables map[string]binding.Value, secret string) {
	login := NewLogin(d.Spec.Binding)
	for _, v := range variables {
		for _, part := range v {
			if part.IsEscaped {
				login.URLKeys = append(login.URLKeys, part.Key)
			}
		}
	}
	login.URLKeys = slices.Compact(slices.Sorted(slices.Values(login.URLKeys)))

	k := api.Secret.Key(d.Namespace, secret)
	b.documents[b.index[k]].Origin.Pos = b.findOrigin(keyOf(d)).Field(binding.SecretPath)

	text, _ := json.Marshal(login) // it holds only strings
	b.edit(k, func(tree map[string]any) {
		descend(tree, "metadata.annotations")[annotationLogin] = string(text)
	})
}

// ReadLogin returns the Login of a binding's Secret. Its Secret is empty for any other object.
func ReadLogin(o object.Object) (login Login) {
	if !o.IsZero() && api.Secret.Is(o) {
		_ = json.Unmarshal([]byte(o.Meta().Annotations[annotationLogin]), &login) // most have none
	}
	return login
}

// IsLogins reports whether o is the Secret with the credentials that a provider accepts.
func IsLogins(o object.Object) bool {
	return !o.IsZero() && api.Secret.Is(o) && strings.HasPrefix(o.Name(), loginsPrefix)
}

// OnlyAddsLogins reports whether a change is to a provider's logins, and revokes none.
func OnlyAddsLogins(before, after object.Object) bool {
	if !IsLogins(before) || !IsLogins(after) {
		return false
	}

	kept, _, _ := unstructured.NestedStringMap(after.Tree(), "data")
	logins, _, _ := unstructured.NestedStringMap(before.Tree(), "data")
	for name, password := range logins {
		if kept[name] != password {
			return false
		}
	}
	return true
}

// IsBinding reports whether o is a Secret that is generated for a consumer.
func IsBinding(o object.Object) bool {
	return !o.IsZero() && HasTemplate(o) && o.Meta().Annotations[AnnotationConsumer] != ""
}

// IsVariableLogin reports whether o is the Secret that a consumer's variables refer to.
func IsVariableLogin(o object.Object) bool {
	return IsBinding(o) && strings.HasPrefix(o.Name(), loginPrefix)
}

// IsExistingBinding reports whether o is the Secret of a binding to an existing service.
func IsExistingBinding(o object.Object) bool {
	return !o.IsZero() && api.Secret.Is(o) && o.Meta().Annotations[annotationLogin] != ""
}

// ReadBindingEntries returns the entries of a binding's Secret, with placeholders for its
// credentials. It returns nil for any other object.
func ReadBindingEntries(o object.Object) map[string]string {
	if o.IsZero() || !HasTemplate(o) || !strings.HasPrefix(o.Name(), bindingPrefix) {
		return nil
	}
	t, _ := readTemplate(o) // a plan reports one that is invalid
	return t.StringData
}

// TrimBindingPrefix returns the name of a Dependency, given itself or its binding's Secret.
func TrimBindingPrefix(o object.Object) string {
	if api.Secret.Is(o) {
		return strings.TrimPrefix(o.Name(), bindingPrefix)
	}
	return o.Name()
}

// HoldsDataOf reports whether o holds data of the instance behind a binding's Secret.
func HoldsDataOf(o, binding object.Object) bool {
	_, instance, isData := strings.Cut(FindDataOwner(o), "/")
	return isData && ReadBindingEntries(binding)["provider"] == o.Namespace()+"/"+instance
}

// ParseConsumer returns the workload that a value of AnnotationConsumer names.
func ParseConsumer(text string) object.Key {
	namespace, rest, _ := strings.Cut(text, "/")
	kind, name, _ := strings.Cut(rest, "/")
	d := &api.Dependency{Namespace: namespace, Spec: api.DependencySpec{Consumer: api.WorkloadReference{Kind: kind, Name: name}}}
	return access.ConsumerKey(d)
}
