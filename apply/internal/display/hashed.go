package display

import (
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// hashLength is that of the suffixes of the library and of Kustomize.
const hashLength = 10

// TrimHash returns the key of a ConfigMap without the content hash in its name, so that
// two versions can be shown as one change. It returns false for any other object.
func TrimHash(k object.Key) (object.Key, bool) {
	i := strings.LastIndex(k.Name, "-")
	if k != api.ConfigMap.Key(k.Namespace, k.Name) || i < 0 || len(k.Name[i+1:]) != hashLength || strings.Trim(k.Name[i+1:], "0123456789abcdefghkmt") != "" {
		return k, false
	}
	k.Name = k.Name[:i]
	return k, true
}
