package admission

import (
	"encoding/base64"
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

var secretStrategy = strategy{
	kind:     api.Secret,
	defaults: defaultSecret,
	validate: typed((*problems).validateSecret),
	update: typedUpdate(func(p *problems, n, o *corev1.Secret) {
		p.fixed(".type", n.Type, o.Type)
		if deref(o.Immutable) {
			p.fixed(".immutable", n.Immutable, o.Immutable)
			p.fixed(".data", n.Data, o.Data)
		}
	}),
	supported: allFields,
}

func defaultSecret(t tree) {
	t.fill("type", "Opaque")
	MergeStringData(t)
}

// MergeStringData puts what a Secret has in stringData, which is for writing only,
// where it is kept.
func MergeStringData(t tree) {
	plain, ok := t["stringData"].(map[string]any)
	if !ok {
		return
	}
	for _, v := range plain {
		if _, ok := v.(string); !ok {
			return
		}
	}
	data := t.make("data")
	if data == nil {
		return
	}
	for key, v := range plain {
		data[key] = base64.StdEncoding.EncodeToString([]byte(v.(string)))
	}
	delete(t, "stringData")
}

// secretKeys are the keys that a Secret of each type must have.
var secretKeys = map[corev1.SecretType][]string{
	corev1.SecretTypeTLS:              {corev1.TLSCertKey, corev1.TLSPrivateKeyKey},
	corev1.SecretTypeSSHAuth:          {corev1.SSHAuthPrivateKey},
	corev1.SecretTypeDockerConfigJson: {corev1.DockerConfigJsonKey},
	corev1.SecretTypeDockercfg:        {corev1.DockerConfigKey},
}

func (p *problems) validateSecret(s *corev1.Secret) {
	size := 0
	for _, key := range sortedKeys(s.Data) {
		p.named(api.FieldPath(".data", key), key, validation.IsConfigMapKey)
		size += len(key) + len(s.Data[key])
	}
	p.validateSize(size)
	for _, key := range secretKeys[s.Type] {
		v, ok := s.Data[key]
		switch {
		case !ok:
			p.add(api.CodeRequired, api.FieldPath(".data", key), "", "is required for a Secret of type %s", s.Type)
		case (key == corev1.DockerConfigJsonKey || key == corev1.DockerConfigKey) && !json.Valid(v):
			p.invalid(api.FieldPath(".data", key), "must be JSON")
		}
	}
	if s.Type == corev1.SecretTypeServiceAccountToken && s.Annotations[corev1.ServiceAccountNameKey] == "" {
		p.add(api.CodeRequired, api.FieldPath(".metadata.annotations", corev1.ServiceAccountNameKey), "set it to the ServiceAccount name", "is required for a Secret of type %s", s.Type)
	}
	if s.Type == corev1.SecretTypeBasicAuth && s.Data[corev1.BasicAuthUsernameKey] == nil && s.Data[corev1.BasicAuthPasswordKey] == nil {
		p.add(api.CodeRequired, ".data", "add username or password", "a Secret of type %s requires username or password", s.Type)
	}
}
