package binding

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// SecretPath is the field of a Dependency that is blamed for the content of its Secret.
const SecretPath = ".spec.binding.secret"

// ReadSecret returns some keys of the Secret k, which is nil if it does not exist. The
// Problem holds no credential.
func ReadSecret(k object.Key, secret *corev1.Secret, keys []string) (map[string]string, *api.Problem) {
	name := "Secret " + k.Namespace + "/" + k.Name
	if secret == nil {
		return nil, &api.Problem{Code: api.CodeNotFound, Path: SecretPath, Message: name + " does not exist", Hint: "create it, with the keys " + strings.Join(keys, ", ")}
	}

	all := map[string]string{}
	for key, value := range secret.Data {
		all[key] = string(value)
	}
	maps.Copy(all, secret.StringData)

	credentials := map[string]string{}
	for _, key := range keys {
		value, ok := all[key]
		if !ok {
			return nil, &api.Problem{
				Code: api.CodeBinding, Path: SecretPath, Message: fmt.Sprintf("%s has no key %q", name, key),
				Hint: fmt.Sprintf("add it, or map the entries with keys: {ENTRY: KEY}; it has [%s]", strings.Join(slices.Sorted(maps.Keys(all)), ", ")),
			}
		}
		credentials[key] = value
	}
	return credentials, nil
}

// CheckURLKeys reports a credential that must go into a URL as it stands, and cannot. The
// Problem has the code api.CodeInvalid, and holds no credential.
func CheckURLKeys(k object.Key, credentials map[string]string, keys []string) *api.Problem {
	for _, key := range keys {
		if Escape(credentials[key]) != credentials[key] {
			return &api.Problem{
				Code: api.CodeInvalid, Path: SecretPath,
				Message: fmt.Sprintf("key %q of Secret %s/%s has characters that a URL must escape, which Kubernetes cannot do", key, k.Namespace, k.Name),
				Hint:    "use only letters, digits and -._~ in it, or put the whole URL in the Secret and add uri: KEY to the provider's keys",
			}
		}
	}
	return nil
}
