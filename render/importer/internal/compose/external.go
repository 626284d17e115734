package compose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/envvar"
	"github.com/writ-dev/writ/render/importer/internal/source"
	"github.com/writ-dev/writ/render/internal/mention"
)

// connectExternal records a host outside the project that a variable or argument names.
func (c *converter) connectExternal(s *service, key, text string, h envvar.Host) {
	if strings.HasSuffix(h.Name, ".docker.internal") {
		c.addMissing(s.key(), "names %s, which only Docker resolves; replace it with an address, and declare a dependency on that", h.Name)
		return
	}

	h.Name = mention.FindExternalName(key, text, h)
	isKnown := slices.ContainsFunc(s.externals, func(o envvar.Host) bool { return o.Name == h.Name && o.Port == h.Port })
	if h.Name != "" && !isKnown {
		s.externals = append(s.externals, h)
	}
}

func (c *converter) convertExternals(s *service) {
	labels := source.Names{}
	for _, f := range s.spec.Get("dependencies").Members() {
		labels[f.Name] = true
	}

	for _, h := range s.externals {
		address := fmt.Sprintf("%s:%d", h.Name, h.Port)
		s.spec.Set(source.NewString(address), "dependencies", labels.Reserve(mention.ProposeLabel(h.Name)), "service")
		c.addNote(s.key(), "names an external host, and gets a Dependency on %q", address)
	}
}
