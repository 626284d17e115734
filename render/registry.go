package render

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/writ-dev/writ/render/internal/tagged"
)

var registryPattern = regexp.MustCompile(`^(localhost(:[0-9]+)?|[a-z0-9]+([.-][a-z0-9]+)*(\.[a-z0-9]+(-[a-z0-9]+)*|:[0-9]+))(/[a-z0-9]+(([._]|__|-+)[a-z0-9]+)*)*$`)

// maxRegistry leaves room for the project and the image in a name of 255 bytes.
const maxRegistry = 127

func parseRegistry(text string) (any, error) {
	registry := strings.TrimSuffix(text, "/")
	if len(registry) > maxRegistry || !registryPattern.MatchString(registry) {
		return nil, tagged.Errorf("invalid registry %.130q", registry).WithHint("write HOST[:PORT][/PATH] in lower case and without a scheme, such as registry.example.com/team or docker.io/team")
	}
	return registry, nil
}

// PlaceImage returns the reference of an image in an environment, given the one that it
// has without a registry, PROJECT/IMAGE with a tag or digest. In a registry its name is
// REGISTRY/PROJECT-IMAGE, since some allow no deeper paths. Other references stay.
func (p *Project) PlaceImage(environment string, i Image, ref string) string {
	registry := p.Registry
	for _, e := range p.Environments {
		if e.Name == environment {
			registry = cmp.Or(e.Registry, registry)
		}
	}
	version, ok := strings.CutPrefix(ref, p.Name+"/"+i.Name)
	if registry == "" || !ok || strings.IndexAny(version, ":@") != 0 {
		return ref
	}
	return registry + "/" + p.Name + "-" + i.Name + version
}
