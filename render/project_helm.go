package render

import (
	"cmp"
	"io/fs"
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
)

// chartArchive is the extension of a packaged chart.
const chartArchive = ".tgz"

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
