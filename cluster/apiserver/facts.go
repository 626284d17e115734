package apiserver

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/protection"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/volume"
)

// facts lets authorization see which pods a node runs.
func (s *Server) facts() auth.Facts {
	c := s.o.Registry.As(registry.System)
	return auth.Facts{
		Roles: s.o.Registry.Roles,
		PodNode: func(namespace, name string) (string, bool) {
			o, err := c.Get(context.Background(), api.Pod.Key(namespace, name))
			if err != nil {
				return "", false
			}
			p, err := api.Decode[corev1.Pod](o)
			if err != nil {
				return "", true
			}
			return p.Spec.NodeName, true
		},
		NodeReads: func(node, resource, namespace, name string) bool {
			l, err := c.List(context.Background(), api.Pod, api.ListOptions{Namespace: namespace, FieldSelector: "spec.nodeName=" + node})
			if err != nil {
				return false
			}
			for _, o := range l.Items {
				p, err := api.Decode[corev1.Pod](o)
				if err != nil {
					continue
				}
				if podRefersTo(p, resource, name) {
					return true
				}
				if resource == "secrets" && isPullSecretOf(c, api.ServiceAccount.Key(namespace, accountOf(p)), name) {
					return true
				}
			}
			return resource == "secrets" && isIngressSecret(c, namespace, name)
		},
	}
}

// isPullSecretOf reports whether a ServiceAccount lists an image pull secret.
func isPullSecretOf(c api.Client, account object.Key, secret string) bool {
	o, err := c.Get(context.Background(), account)
	if err != nil {
		return false
	}
	a, err := api.Decode[corev1.ServiceAccount](o)
	return err == nil && slices.Contains(a.ImagePullSecrets, corev1.LocalObjectReference{Name: secret})
}

// isIngressSecret reports whether an Ingress names a Secret for TLS or for passwords. Any
// node may become the one that serves it.
func isIngressSecret(c api.Client, namespace, secret string) bool {
	l, err := c.List(context.Background(), api.Ingress, api.ListOptions{Namespace: namespace})
	return err == nil && namespace != "" && slices.ContainsFunc(l.Items, func(o object.Object) bool {
		in, err := api.Decode[networkingv1.Ingress](o)
		if err != nil {
			return false
		}

		rules, _ := protection.Read(in)
		hasPasswords := rules.BasicAuth != nil && rules.BasicAuth.Secret == secret
		return hasPasswords || slices.ContainsFunc(in.Spec.TLS, func(t networkingv1.IngressTLS) bool { return t.SecretName == secret })
	})
}

func podRefersTo(p *corev1.Pod, resource, name string) bool {
	switch resource {
	case api.ServiceAccount.Resource:
		return accountOf(p) == name
	case api.PersistentVolumeClaim.Resource:
		return slices.Contains(volume.ClaimNames(&p.Spec), name)
	}
	kind := api.ConfigMap
	if resource == api.Secret.Resource {
		kind = api.Secret
	}
	return slices.ContainsFunc(api.ListPodReferences(p.Namespace, &p.Spec), func(r api.PodReference) bool { return r.Key == kind.Key(p.Namespace, name) })
}
