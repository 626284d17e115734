package secret

import (
	"bytes"
	"encoding/base64"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// identifier matches the paths of the fields that name things. A password such as "postgres" is in
// them by coincidence, and hiding it there would both reveal it and make a change unreadable.
var identifier = regexp.MustCompile(`(\.(apiVersion|kind|name|namespace|image)|Name)$|\.(labels|matchLabels|selector)\b`)

// Mask replaces known secret values where they occur outside Secrets. The zero Mask replaces nothing.
type Mask struct {
	// Unique lists the values that are also masked in identifiers, such as names and labels.
	Unique []string

	replacer *strings.Replacer
}

// NewMask returns a Mask that puts the result of hide in the place of each value, also if that is
// escaped for JSON or encoded in base64. If hide is nil, it puts render.Redacted there.
func NewMask(values []string, hide func(string) string) Mask {
	if len(values) == 0 {
		return Mask{}
	}

	// One value may contain another, so the longest is tried first.
	slices.SortFunc(values, func(a, b string) int { return len(b) - len(a) })

	pairs := []string{render.Redacted, render.Redacted} // masking a text again does not change it
	for _, value := range values {
		hidden := render.Redacted
		if hide != nil {
			hidden = hide(value)
		}

		quoted, _ := object.Marshal(value) // a string always encodes
		pairs = append(pairs, value, hidden, string(quoted[1:len(quoted)-1]), hidden, base64.StdEncoding.EncodeToString([]byte(value)), hidden)
	}
	return Mask{replacer: strings.NewReplacer(pairs...)}
}

// Value returns a masked copy of the JSON value at a path of an object.
func (m Mask) Value(path string, value any) any {
	if m.replacer == nil {
		return value
	}

	switch v := value.(type) {
	case string:
		isInValue := func(secret string) bool { return strings.Contains(v, secret) }
		if masked := m.replacer.Replace(v); masked != v && (!identifier.MatchString(path) || slices.ContainsFunc(m.Unique, isInValue)) {
			return masked
		}
	case []any:
		items := slices.Clone(v)
		for i, item := range v {
			items[i] = m.Value(path, item)
		}
		return items
	case map[string]any:
		members := maps.Clone(v)
		for name, member := range v {
			members[name] = m.Value(path+"."+name, member)
		}
		return members
	}
	return value
}

// Object returns o masked. It leaves a Secret to a Sealer.
func (m Mask) Object(o object.Object) object.Object {
	if m.replacer == nil || o.IsZero() || Is(o.Key()) {
		return o
	}

	if text := string(o.JSON()); m.replacer.Replace(text) != text {
		o, _ = object.FromTree(m.Value("", o.Tree()).(map[string]any)) // its identity is unchanged
	}
	return o
}

// ListValues returns the values of a Secret, or of the Secrets inside another object, and the
// passwords of those that are URLs. It omits what Secrets share with other documents, such as hosts.
func ListValues(o object.Object) (values []string) {
	_, secrets := FindSecrets(o)
	for _, tree := range secrets {
		data, _ := Fold(tree)["data"].(map[string]any)
		for name, encoded := range data {
			value := decode(encoded)
			if render.IsConfidential(name, value) {
				values = append(values, value)
			}

			if address, err := url.Parse(value); err == nil {
				if password, _ := address.User.Password(); render.IsConfidential("password", password) {
					values = append(values, password)
				}
			}
		}
	}
	return values
}

// FindSecrets returns the parts of an object's tree that have the kind Secret, in any API group,
// such as a chart's extra objects. It may return no tree if there are none.
func FindSecrets(o object.Object) (tree map[string]any, secrets []map[string]any) {
	if o.IsZero() || !bytes.Contains(o.JSON(), []byte(`"kind":"Secret"`)) {
		return nil, nil
	}

	tree = o.Tree()
	for pending := []any{tree}; len(pending) > 0; pending = pending[1:] {
		switch v := pending[0].(type) {
		case []any:
			pending = append(pending, v...)
		case map[string]any:
			if v["kind"] == Kind {
				secrets = append(secrets, v)
			} else {
				pending = slices.AppendSeq(pending, maps.Values(v))
			}
		}
	}
	return tree, secrets
}
