package review

import (
	"slices"

	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// listSecretValues covers all pairs, because a chart's Secret and the entry point that has
// its values may be in different ones.
func listSecretValues(pairs []Pair) (values []string) {
	for _, p := range pairs {
		for _, d := range slices.Concat(documents(p.Old), documents(p.New)) {
			values = append(values, secret.ListValues(d.Object)...)
		}
	}
	return values
}

// hideSecrets replaces, in the documents that are no Secrets, the values of the Secrets
// that they embed and the known values of other Secrets.
func (c *comparison) hideSecrets(all []render.Document) []render.Document {
	all = slices.Clone(all)
	for i, d := range all {
		if tree, embedded := secret.FindSecrets(d.Object); len(embedded) > 0 && !secret.Is(d.Object.Key()) {
			for _, s := range embedded {
				for _, name := range []string{"data", "stringData"} {
					if s[name] != nil {
						s[name] = c.sealer.Value("."+name, s[name])
					}
				}
			}
			d.Object, _ = object.FromTree(tree) // its identity is unchanged
		}

		all[i].Object = c.mask.Object(d.Object)
	}
	return all
}
