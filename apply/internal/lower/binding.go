package lower

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// bindConsumers gives each consumer of a class its binding, and each provider the
// logins that it must accept.
func (c *compiler) bindConsumers() {
	logins := map[object.Key]map[string]string{} // by provider workload
	for o := range c.state.List(api.Group, api.OfferKind.Kind, "") {
		if offer := access.FindOffer(c.state, o.Namespace(), o.Name()); offer.Spec.Class != "" {
			logins[findProvider(offer)] = map[string]string{}
		}
	}
	for _, e := range c.edges {
		if e.Spec.Target.Class == "" {
			continue
		}
		k, consumer, offer := keyOf(e.Dependency), access.NameConsumer(e.Dependency), e.Status.Offer.OfferReference
		class := access.Find[api.ServiceClass](c.state, api.ServiceClassKind.Key("", e.Spec.Target.Class))
		password := makePlaceholder("password", consumer, e.Name, offer.Namespace, offer.Name, e.Annotations[api.AnnotationRotate])
		username := "writ_" + hashText(password)
		if provider := findProvider(access.FindOffer(c.state, offer.Namespace, offer.Name)); class.Spec.Binding.Passwords {
			if !c.has(provider) || logins[provider] == nil {
				c.reject(k, "put both in one release, or depend on the Service and share a Secret", "on Kubernetes, a provider in another release cannot issue a password")
				continue
			}
			logins[provider][username] = password
		}
		meta := metav1.ObjectMeta{Namespace: e.Namespace, Name: shorten("writ-binding-" + e.Name), Annotations: map[string]string{AnnotationConsumer: consumer}}
		c.generateSecret(k, meta, access.BuildBindingEntries(c.state, class, offer, username, password))
		c.mountSecret(access.ConsumerKey(e.Dependency), meta.Name, func(container map[string]any) string {
			return path.Join(c.ensureBindingRoot(k, container), access.NameBinding(e.Dependency))
		})
	}
	for _, namespace := range c.listNamespaces() {
		for _, w := range c.workloads[namespace] {
			if logins[w.key] != nil {
				name := shorten(loginsPrefix + strings.ToLower(w.key.Kind) + "-" + w.key.Name)
				c.generateSecret(w.key, metav1.ObjectMeta{Namespace: namespace, Name: name}, logins[w.key])
				c.mountSecret(w.key, name, func(map[string]any) string { return api.ConsumersPath })
			}
		}
	}
}

const loginsPrefix = "writ-logins-"

// OnlyAddsLogins reports whether a change is to a provider's logins, and revokes none.
func OnlyAddsLogins(before, after object.Object) bool {
	if !api.Secret.Is(after) || !strings.HasPrefix(after.Name(), loginsPrefix) {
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

// findProvider returns the workload behind an Offer.
func findProvider(offer *api.Offer) object.Key {
	for _, k := range api.Workloads {
		if w := offer.Spec.Backend.Workload; w != nil && w.Kind == k.Kind {
			return k.Key(offer.Namespace, w.Name)
		}
	}
	return object.Key{}
}

func (c *compiler) generateSecret(cause object.Key, meta metav1.ObjectMeta, entries map[string]string) {
	generate(c, cause, api.Secret, &corev1.Secret{ObjectMeta: meta, StringData: entries})
	c.edit(api.Secret.Key(meta.Namespace, meta.Name), moveToTemplate)
}

// mountSecret mounts a Secret in every container of a workload.
func (c *compiler) mountSecret(k object.Key, secret string, locate func(container map[string]any) string) {
	_, at := api.PodTemplate(c.documents[c.index[k]].Object)
	volume := secret
	if strings.Contains(secret, ".") {
		volume = "writ-" + hashText(secret)
	}
	c.edit(k, func(tree map[string]any) {
		spec := descend(tree, at+".spec")
		appendItem(spec, "volumes", map[string]any{"name": volume, "secret": map[string]any{"secretName": secret}})
		for _, container := range slices.Concat(listItems(spec, "initContainers"), listItems(spec, "containers")) {
			appendItem(container, "volumeMounts", map[string]any{"name": volume, "mountPath": locate(container), "readOnly": true})
		}
	})
}

// ensureBindingRoot returns a container's directory of bindings, and sets the default.
func (c *compiler) ensureBindingRoot(dependency object.Key, container map[string]any) string {
	for _, variable := range listItems(container, "env") {
		if variable["name"] != api.BindingRootVariable {
			continue
		}
		root, _ := variable["value"].(string)
		if !path.IsAbs(root) || strings.Contains(root, "$(") {
			c.reject(dependency, "remove the variable, or give it such a value", "%s of container %v must be a literal absolute path", api.BindingRootVariable, container["name"])
		}
		return root
	}
	appendItem(container, "env", map[string]any{"name": api.BindingRootVariable, "value": api.DefaultBindingRoot})
	return api.DefaultBindingRoot
}

func appendItem(tree map[string]any, name string, item map[string]any) {
	list, _ := tree[name].([]any)
	tree[name] = append(list, item)
}

func listItems(tree map[string]any, name string) (items []map[string]any) {
	list, _ := tree[name].([]any)
	for _, v := range list {
		if item, ok := v.(map[string]any); ok {
			items = append(items, item)
		}
	}
	return items
}
