package lower

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// FindBindingKey returns the key of the Secret that has the binding of a Dependency.
func FindBindingKey(d *api.Dependency) object.Key {
	return api.Secret.Key(d.Namespace, buildBindingMeta(d).Name)
}

// MountsLogins reports whether a pod belongs to the provider that has a Secret of logins.
func MountsLogins(pod object.Object, logins object.Key) bool {
	template, _ := api.PodTemplate(pod)
	return template != nil && slices.ContainsFunc(template.Spec.Volumes, func(v corev1.Volume) bool {
		return v.Secret != nil && v.Secret.SecretName == logins.Name
	})
}
