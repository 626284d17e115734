package review

import (
	"bytes"
	"slices"

	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// hideEmbeddedSecrets replaces the values of the Secrets inside other documents, such as a
// chart's extra objects, and of those that have a wrong API group.
func (c *comparison) hideEmbeddedSecrets(all []render.Document) []render.Document {
	all = slices.Clone(all)
	for i, d := range all {
		if secret.Is(d.Object.Key()) || !bytes.Contains(d.Object.JSON(), []byte(`"kind":"Secret"`)) {
			continue
		}

		tree := d.Object.Tree()
		c.hideSecrets(tree)
		all[i].Object, _ = object.FromTree(tree) // its identity is unchanged
	}
	return all
}

func (c *comparison) hideSecrets(value any) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			c.hideSecrets(item)
		}
	case map[string]any:
		if v["kind"] != secret.Kind {
			for _, member := range v {
				c.hideSecrets(member)
			}
			return
		}

		for _, name := range []string{"data", "stringData"} {
			if v[name] != nil {
				v[name] = c.sealer.Value("."+name, v[name])
			}
		}
	}
}
