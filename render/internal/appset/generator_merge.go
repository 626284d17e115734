package appset

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/writ-dev/writ/lang"
)

func (x *expansion) generateMerge(g generator) (sets []parameters, _ error) {
	children, err := listChildren(g)
	if err != nil {
		return nil, err
	}
	keys := g.spec.Get("mergeKeys")
	if len(children) < 2 || len(keys.Items) == 0 {
		return nil, newError(g.spec, "a merge needs mergeKeys and at least two generators", "add them, or use the generator by itself")
	}
	merged, err := x.generateByKey(children[0], keys)
	if err != nil {
		return nil, err
	}

	order := slices.Sorted(maps.Keys(merged))
	for _, child := range children[1:] {
		overrides, err := x.generateByKey(child, keys)
		if err != nil {
			return nil, err
		}
		for _, key := range order {
			p := merged[key]
			if p.values, err = x.overrideValues(p.values, overrides[key].values); err != nil {
				return nil, newError(child.spec, "the parameters cannot be merged: "+err.Error(), "give each the same type in all generators")
			}
			merged[key] = p
		}
	}

	for _, key := range order {
		sets = append(sets, merged[key])
	}
	return sets, nil
}

// generateByKey indexes the results of a generator by the values of the merge keys.
func (x *expansion) generateByKey(g generator, keys lang.Value) (map[string]parameters, error) {
	sets, err := x.generate(g)
	if err != nil {
		return nil, err
	}

	index := map[string]parameters{}
	for _, p := range sets {
		picked := map[string]any{}
		for _, key := range keys.Items {
			picked[key.Text] = p.values[key.Text]
		}
		encoded, err := json.Marshal(picked)
		if err != nil {
			return nil, newError(keys, "the merge keys cannot be compared: "+err.Error(), "merge by strings")
		}

		key := string(encoded)
		if _, ok := index[key]; ok {
			return nil, newError(g.spec, "two results of the generator have the merge key "+key, "choose mergeKeys that tell them apart; with goTemplate, they cannot be nested")
		}
		index[key] = p
	}
	return index, nil
}

func (x *expansion) overrideValues(base, override map[string]any) (map[string]any, error) {
	if x.isGo && len(override) > 0 {
		return mergeDeeply(base, override)
	}

	merged := map[string]any{}
	maps.Copy(merged, base)
	maps.Copy(merged, override)
	return merged, nil
}
