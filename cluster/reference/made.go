package reference

import (
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// secretMakers are the kinds from which a controller creates a Secret. Each has the paths of
// the Secret's name, which defaults to that of the object.
var secretMakers = map[string]string{
	"Certificate":           "spec.secretName",
	"ExternalSecret":        "spec.target.name",
	"SealedSecret":          "metadata.name",
	"ClusterExternalSecret": "spec.externalSecretSpec.target.name spec.externalSecretName",
	"ClusterSecret":         "",
	"OnePasswordItem":       "",
	"VaultSecret":           "",
	"BitwardenSecret":       "spec.secretName spec.name",
	"SecretProviderClass":   "spec.secretObjects.secretName",
	"SopsSecret":            "spec.secretTemplates.name",
	"VaultStaticSecret":     "spec.destination.name",
	"VaultDynamicSecret":    "spec.destination.name",
}

// IsSecretMaker reports whether ListMadeSecrets knows the kind of k.
func IsSecretMaker(k object.Key) bool {
	_, isMaker := secretMakers[k.Kind]
	return isMaker
}

// ListMadeSecrets returns the names of the Secrets for whose sake an object exists, such as
// the target of an ExternalSecret.
func ListMadeSecrets(k object.Key, root Node) (names []string) {
	paths, isMaker := secretMakers[k.Kind]
	if !isMaker {
		return nil
	}

	for path := range strings.FieldsSeq(paths) {
		names = append(names, root.Texts(path)...)
	}
	if len(names) == 0 {
		return []string{k.Name}
	}
	return names
}

// ListMadeServices returns the names of the Services that an operator creates for an object.
func ListMadeServices(k object.Key) []string {
	if FormatKind(k) == "Cluster.postgresql.cnpg.io" {
		return []string{k.Name + "-rw", k.Name + "-ro", k.Name + "-r"}
	}
	return nil
}

// IsInEveryNamespace reports whether a cluster adds an object to each new namespace.
func IsInEveryNamespace(k object.Key) bool {
	return k == api.ServiceAccount.Key(k.Namespace, "default") || k == api.ConfigMap.Key(k.Namespace, "kube-root-ca.crt")
}
