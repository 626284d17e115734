package render

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

// Copies are the settings for the temporary copies of an environment.
type Copies struct {
	// Host is the pattern of a copy's Ingress hosts; see [Copies.ExpandHost].
	Host string
	// Share lists what copies may use of the environment, such as "Secret/login" or
	// "provider/s3". An entry may have the wildcards of [path.Match].
	Share []string
}

const defaultCopyHost = "${copy}.${host}"

// ResolveCopies returns the project's settings for copies, with those of e on top.
func (p *Project) ResolveCopies(e Environment) Copies {
	return Copies{Host: cmp.Or(e.Copies.Host, p.Copies.Host), Share: slices.Concat(p.Copies.Share, e.Copies.Share)}
}

// Shares reports whether Share has or matches an entry.
func (c Copies) Shares(entry string) bool {
	return slices.ContainsFunc(c.Share, func(pattern string) bool { return fits(pattern, entry) })
}

// ExpandHost returns the host that a copy has instead of host. In the pattern, ${copy} is the
// name of the copy, ${host} is host, and ${name} is its first label.
func (c Copies) ExpandHost(copyName, host string) string {
	host, isWildcard := strings.CutPrefix(host, "*.")
	name, _, _ := strings.Cut(host, ".")

	expanded := strings.NewReplacer("${copy}", copyName, "${host}", host, "${name}", name).Replace(cmp.Or(c.Host, defaultCopyHost))
	if isWildcard {
		return "*." + expanded
	}
	return expanded
}

func (r *projectReader) readCopies(n *yaml.Node, at string) (c Copies) {
	r.fields(n, at, []string{"host", "share"}, func(key string, v *yaml.Node) {
		if key == "host" {
			c.Host = r.readCopyHost(v, at+".host")
			return
		}

		for i, item := range r.items(v, at+".share") {
			c.Share = append(c.Share, r.readSharedEntry(item, fmt.Sprintf("%s.share[%d]", at, i)))
		}
	})
	return c
}

func (r *projectReader) readCopyHost(n *yaml.Node, at string) string {
	const hint = "write a host such as ${name}-${copy}.preview.example.com; the variables are ${copy}, ${host} and ${name}"

	pattern := r.readNonEmpty(n, at)
	example := Copies{Host: pattern}.ExpandHost("a", "b.example")
	switch {
	case pattern == "":
	case !strings.Contains(pattern, "${copy}"):
		r.fail(nodePos(n), at, "lacks ${copy}, so all copies would have the same host", hint)
	case len(validation.IsDNS1123Subdomain(example)) > 0:
		r.fail(nodePos(n), at, fmt.Sprintf("%.100q does not give a host name", pattern), hint)
	}
	return pattern
}

var sharedEntry = regexp.MustCompile(`^(provider|host|[A-Z][A-Za-z0-9]*)/\S+$`)

func (r *projectReader) readSharedEntry(n *yaml.Node, at string) string {
	entry := r.readNonEmpty(n, at)
	if entry == "" {
		return ""
	}

	if _, err := path.Match(entry, ""); err != nil || !sharedEntry.MatchString(entry) {
		r.fail(nodePos(n), at, fmt.Sprintf("invalid entry %.100q", entry), "write provider/NAME, host/NAME, Service/NAMESPACE/NAME, or KIND/NAME as in Secret/login")
		return entry
	}

	// A kind may be any custom one, so only a near miss counts as a typo.
	kind, _, _ := strings.Cut(entry, "/")
	if nearest := api.Nearest(kind, []string{"Secret", "Service"}); nearest != "" && nearest != kind {
		r.fail(nodePos(n), at, fmt.Sprintf("unknown kind %q", kind), "write "+nearest)
	}
	return entry
}
