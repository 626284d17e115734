package image

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
)

// PullSecret holds registry credentials.
type PullSecret struct {
	// Name identifies the Secret in errors.
	Name string
	// Data is the value of its .dockerconfigjson or .dockercfg key.
	Data []byte
}

// parsePullSecret returns credentials by registry pattern. Credential helpers
// named in a Secret are never run, and errors never quote its contents.
func parsePullSecret(data []byte) (map[string]authn.AuthConfig, error) {
	var config struct {
		Auths map[string]authn.AuthConfig `json:"auths"`
	}
	err := json.Unmarshal(data, &config)
	if err == nil && config.Auths == nil {
		err = json.Unmarshal(data, &config.Auths)
	}
	if err != nil {
		return nil, errors.New("not a valid .dockerconfigjson or .dockercfg; recreate it with `kubectl create secret docker-registry`")
	}
	return config.Auths, nil
}

// matchesRepository applies the kubelet's rules to a key of a pull secret: a
// wildcard covers one label of the host, and a path is a prefix.
func matchesRepository(pattern string, repo name.Repository) bool {
	host, prefix, _ := strings.Cut(strings.TrimRight(trimScheme(pattern), "/")+"/", "/")
	prefix = strings.TrimPrefix(strings.TrimPrefix(prefix, "v1/"), "v2/")
	labels := strings.NewReplacer(".", "/", ":", "/:", "[", "", "]", "")
	ok, _ := path.Match(labels.Replace(canonicalHost(host)), labels.Replace(canonicalHost(repo.RegistryStr())))
	return ok && strings.HasPrefix(repo.RepositoryStr()+"/", prefix)
}

// secretCredentials returns the credentials for an image in the order to try them.
func secretCredentials(secrets []PullSecret, at location) ([]authn.Authenticator, error) {
	var found []authn.Authenticator
	for _, secret := range secrets {
		auths, err := parsePullSecret(secret.Data)
		if err != nil {
			return nil, fmt.Errorf("image pull secret %q: %w", secret.Name, err)
		}
		longestFirst := func(a, b string) int { return cmp.Or(len(b)-len(a), cmp.Compare(a, b)) }
		for _, pattern := range slices.SortedFunc(maps.Keys(auths), longestFirst) {
			if matchesRepository(pattern, at.named.Context()) || matchesRepository(pattern, at.actual.Context()) {
				found = append(found, authn.FromConfig(auths[pattern]))
			}
		}
	}
	return found, nil
}
