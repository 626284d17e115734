package image

import (
	"fmt"
	"os"
	"path"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
)

// MirrorsEnv is the environment variable that replaces registries: a
// comma-separated list of REGISTRY=[http://]HOST[:PORT][/PREFIX]. The registry
// "*" stands for all that are not listed. A mirrored registry is never contacted.
const MirrorsEnv = "WRIT_REGISTRY_MIRRORS"

type mirror struct {
	registry name.Registry
	prefix   string
}

func parseMirrors(setting string) (map[string]mirror, error) {
	mirrors := map[string]mirror{}
	for entry := range strings.SplitSeq(setting, ",") {
		if entry = strings.TrimSpace(entry); entry == "" {
			continue
		}
		from, to, _ := strings.Cut(entry, "=")
		options := []name.Option{name.StrictValidation}
		if strings.HasPrefix(to, "http://") {
			options = append(options, name.Insecure)
		}
		host, prefix, _ := strings.Cut(trimScheme(to), "/")
		registry, err := name.NewRegistry(host, options...)
		if err != nil || from == "" || from != "*" && strings.ContainsAny(from, "/* ") || strings.HasSuffix(host, ":") {
			return nil, fmt.Errorf("%s: invalid entry %q; write REGISTRY=HOST[:PORT][/PREFIX], as in docker.io=127.0.0.1:5000", MirrorsEnv, entry)
		}
		if _, ok := mirrors[canonicalHost(from)]; ok {
			return nil, fmt.Errorf("%s: %s is listed twice; keep one mirror for it", MirrorsEnv, from)
		}
		mirrors[canonicalHost(from)] = mirror{registry, prefix}
	}
	return mirrors, nil
}

func trimScheme(url string) string {
	return strings.TrimPrefix(strings.TrimPrefix(url, "https://"), "http://")
}

// canonicalHost gives Docker Hub's host names one spelling.
func canonicalHost(host string) string {
	if host = strings.ToLower(host); host == "docker.io" || host == "registry-1.docker.io" {
		return name.DefaultRegistry
	}
	return host
}

// location is a remote image as the user named it, and where requests for it go.
type location struct {
	named, actual name.Reference
}

func locateImage(ref string) (location, error) {
	mirrors, err := parseMirrors(os.Getenv(MirrorsEnv))
	if err != nil {
		return location{}, err
	}
	named, err := name.ParseReference(ref)
	if err != nil {
		return location{}, err
	}
	m, ok := mirrors[canonicalHost(named.Context().RegistryStr())]
	if !ok {
		if m, ok = mirrors["*"]; !ok {
			return location{named, named}, nil
		}
	}
	repo := m.registry.Repo(path.Join(m.prefix, named.Context().RepositoryStr()))
	if _, ok := named.(name.Digest); ok {
		return location{named, repo.Digest(named.Identifier())}, nil
	}
	return location{named, repo.Tag(named.Identifier())}, nil
}
