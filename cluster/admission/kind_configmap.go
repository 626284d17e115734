package admission

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

var configMapStrategy = strategy{
	kind:     api.ConfigMap,
	validate: (*problems).validateConfigMap,
	update: typedUpdate(func(p *problems, n, o *corev1.ConfigMap) {
		if deref(o.Immutable) {
			p.fixed(".immutable", n.Immutable, o.Immutable)
			p.fixed(".data", n.Data, o.Data)
			p.fixed(".binaryData", n.BinaryData, o.BinaryData)
		}
	}),
	supported: allFields,
}

// maxData is Kubernetes' bound on the data of one ConfigMap or Secret, in bytes.
const maxData = 1 << 20

// validateConfigMap reads the tree: there are many ConfigMaps, and large ones.
func (p *problems) validateConfigMap(_ object.Object, t tree) {
	size := 0
	data, binary := t.sub("data"), t.sub("binaryData")
	for _, key := range sortedKeys(data) {
		p.named(api.FieldPath(".data", key), key, validation.IsConfigMapKey)
		text, _ := data[key].(string)
		size += len(key) + len(text)
	}
	for _, key := range sortedKeys(binary) {
		at := api.FieldPath(".binaryData", key)
		p.named(at, key, validation.IsConfigMapKey)
		if _, ok := data[key]; ok {
			p.add(api.CodeDuplicate, at, "remove one", "key %q is also in data", key)
		}
		text, _ := binary[key].(string)
		size += len(key) + len(strings.TrimRight(text, "="))*3/4
	}
	p.validateSize(size)
}

func (p *problems) validateSize(n int) {
	if n > maxData {
		p.add(api.CodeInvalid, ".data", "split it", "data is %d bytes; the limit is %d", n, maxData)
	}
}
