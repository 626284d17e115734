package render

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/internal/lifecycle"
)

// chartArchive is the extension of a packaged chart.
const chartArchive = ".tgz"

func (r *projectReader) readHelm(u *Unit, n *yaml.Node, at string) {
	h := &lang.HelmSettings{}
	u.Helm = h
	r.fields(n, at, []string{"values", "environments", "release", "kubeVersion", "apiVersions", "skipCRDs", "skipSchemaValidation"}, func(key string, v *yaml.Node) {
		switch at := at + "." + key; key {
		case "values":
			h.Values = r.readValues(v, at)
		case "environments":
			u.HelmValues = map[string][]string{}
			r.readByEnvironment(v, at, func(name string, v *yaml.Node) {
				u.HelmValues[name] = nil
				r.fields(v, at+"."+name, []string{"values"}, func(_ string, v *yaml.Node) {
					u.HelmValues[name] = r.readValues(v, at+"."+name+".values")
				})
			})
		case "release":
			h.Release = r.readNonEmpty(v, at)
		case "kubeVersion":
			h.KubeVersion = r.readNonEmpty(v, at)
		case "apiVersions":
			for i, item := range r.items(v, at) {
				h.APIVersions = append(h.APIVersions, r.readNonEmpty(item, fmt.Sprintf("%s[%d]", at, i)))
			}
		case "skipCRDs":
			h.SkipCRDs = r.readBool(v, at)
		case "skipSchemaValidation":
			h.SkipSchemaValidation = r.readBool(v, at)
		}
	})
}

func (r *projectReader) readValues(n *yaml.Node, at string) []string {
	if resolved(n).Kind != yaml.SequenceNode {
		r.fail(nodePos(n), at, "must be a list of files or programs", "write values: [values.yaml, values.cue]")
		return nil
	}

	files := r.paths(n, at)
	r.p.ValuesFiles = append(r.p.ValuesFiles, files...)
	return files
}

func (r *projectReader) readKubeVersion(n *yaml.Node, at string) string {
	text := r.readNonEmpty(n, at)
	if _, err := lifecycle.ParseRelease(text); err != nil && text != "" {
		r.fail(nodePos(n), at, err.Error(), "")
	}
	return text
}

func (r *projectReader) readBool(n *yaml.Node, at string) (b bool) {
	if err := n.Decode(&b); err != nil || resolved(n).Tag == "!!null" {
		r.fail(nodePos(n), at, "must be true or false", "")
	}
	return b
}

// resolveHelm returns the unit's chart settings. A chart that is a unit of its own
// is released under the unit's name.
func (u Unit) resolveHelm(dir fs.FS, e Environment) (h lang.HelmSettings) {
	if u.Helm != nil {
		h = *u.Helm
	}
	if more := u.HelmValues[e.Name]; len(more) > 0 {
		h.Values = slices.Concat(h.Values, more)
	}
	h.KubeVersion = cmp.Or(h.KubeVersion, e.KubeVersion)
	if u.Name == "" || u.group != "" {
		return h
	}
	if _, err := fs.Stat(dir, path.Join(u.Entry, chartFile)); err == nil || path.Ext(u.Entry) == chartArchive || h.IsRemote() {
		h.Release = cmp.Or(h.Release, u.Name)
	}
	return h
}
