package render

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/render/internal/tagged"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

// Copies are the settings for the temporary copies of an environment.
type Copies struct {
	Host  string   `yaml:"host" is:"host" doc:"The pattern of their Ingress hosts, with ${copy}, and ${host} or ${name}. The default is ${copy}.${host}."`
	Share []string `yaml:"share" is:"share" doc:"What they may use of the environment, such as Secret/login or provider/s3."`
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

func parseCopyHost(pattern string) (any, error) {
	const hint = "write a host such as ${name}-${copy}.preview.example.com; the variables are ${copy}, ${host} and ${name}"

	example := Copies{Host: pattern}.ExpandHost("a", "b.example")
	switch {
	case !strings.Contains(pattern, "${copy}"):
		return nil, tagged.Errorf("lacks ${copy}, so all copies would have the same host").WithHint(hint)
	case len(validation.IsDNS1123Subdomain(example)) > 0:
		return nil, tagged.Errorf("%.100q does not give a host name", pattern).WithHint(hint)
	}
	return pattern, nil
}

var sharedEntry = regexp.MustCompile(`^(provider|host|[A-Z][A-Za-z0-9]*)/\S+$`)

func parseSharedEntry(entry string) (any, error) {
	if _, err := path.Match(entry, ""); err != nil || !sharedEntry.MatchString(entry) {
		return nil, tagged.Errorf("invalid entry %.100q", entry).WithHint("write provider/NAME, host/NAME, Service/NAMESPACE/NAME, or KIND/NAME as in Secret/login")
	}

	// A kind may be any custom one, so only a near miss counts as a typo.
	kind, _, _ := strings.Cut(entry, "/")
	if nearest := api.Nearest(kind, []string{"Secret", "Service"}); nearest != "" && nearest != kind {
		return nil, tagged.Errorf("unknown kind %q", kind).WithHint("write " + nearest)
	}
	return entry, nil
}
