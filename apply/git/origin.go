package git

import (
	"context"
	"path"
	"regexp"
	"slices"
	"strings"
)

// maxOriginEntries bounds each list of an Origin.
const maxOriginEntries = 16

// Origin identifies a repository across its clones. Either list may be unknown.
type Origin struct {
	// Remotes are its addresses as HOST/PATH, without scheme, credentials and port.
	Remotes []string `json:"remotes,omitempty"`
	// Roots are its commits without parents, oldest first.
	Roots []string `json:"roots,omitempty"`
}

// ReadOrigin returns the origin of the repository that has dir, which is zero outside of one.
func ReadOrigin(ctx context.Context, dir string) Origin {
	origin := Origin{}
	for _, url := range ListRemotes(ctx, dir) {
		origin = origin.Merge(parseRemote(url))
	}

	// The first commits of a shallow clone only seem to have no parents.
	if isShallow, _ := runLocal(ctx, dir, nil, "rev-parse", "--is-shallow-repository"); isShallow != "false" {
		return origin
	}

	// The reflog still has a first commit that was amended.
	out, _ := runLocal(ctx, dir, nil, "rev-list", "--max-parents=0", "--reverse", "--all", "--reflog") // a failure leaves them unknown
	return origin.Merge(Origin{Roots: strings.Fields(out)})
}

// FindOrigin returns what is known of the repository at a URL without a connection.
func FindOrigin(ctx context.Context, url string) Origin {
	if dir, isLocal := strings.CutPrefix(url, "file://"); isLocal {
		return ReadOrigin(ctx, dir)
	}
	return parseRemote(url)
}

// remoteURL matches SCHEME://[USER@]HOST[:PORT]/PATH and [USER@]HOST:PATH, but no local path.
var remoteURL = regexp.MustCompile(`^(?:[a-z+]+://(?:.*@)?([^/@]+?)(?::\d*)?/|(?:[^/]*@)?([^/@:]{2,}):/?)([^/@:?#][^@:?#]*)(?:[?#].*)?$`)

func parseRemote(url string) Origin {
	match := remoteURL.FindStringSubmatch(strings.ToLower(url))
	if match == nil {
		return Origin{}
	}

	address := path.Join(match[1]+match[2], match[3])
	address = strings.Replace(address, "/_git/", "/", 1) // Azure has this only in HTTPS
	return Origin{Remotes: []string{path.Clean(strings.TrimSuffix(address, ".git"))}}
}

// Merge returns the origin of a repository that both describe.
func (o Origin) Merge(other Origin) Origin {
	merge := func(known, added []string) []string {
		for _, entry := range added {
			if len(known) < maxOriginEntries && !slices.Contains(known, entry) {
				known = append(slices.Clip(known), entry)
			}
		}
		return known
	}
	return Origin{Remotes: merge(o.Remotes, other.Remotes), Roots: merge(o.Roots, other.Roots)}
}

// Differs reports whether two origins are known to be different repositories.
func (o Origin) Differs(other Origin) bool {
	hasRemotes := len(o.Remotes) > 0 && len(other.Remotes) > 0
	hasRoots := len(o.Roots) > 0 && len(other.Roots) > 0
	sharesRoot := slices.ContainsFunc(o.Roots, func(root string) bool { return slices.Contains(other.Roots, root) })
	sharesRemote := func(matches func(a, b string) bool) bool {
		return slices.ContainsFunc(o.Remotes, func(a string) bool {
			return slices.ContainsFunc(other.Remotes, func(b string) bool { return matches(a, b) })
		})
	}

	switch {
	case !hasRemotes:
		return hasRoots && !sharesRoot
	case !hasRoots:
		return !sharesRemote(haveSamePath)
	case sharesRoot: // A fork or a mirror keeps its name, and a repository that began as a template does not.
		return !sharesRemote(func(a, b string) bool { return path.Base(a) == path.Base(b) })
	}
	return !sharesRemote(func(a, b string) bool { return a == b }) // the history may have been rewritten
}

// haveSamePath compares only the owner and the name, since SSH may have another host and prefix.
func haveSamePath(a, b string) bool {
	x, y := strings.Split(a, "/")[1:], strings.Split(b, "/")[1:]
	n := min(len(x), len(y), 2)
	return slices.Equal(x[len(x)-n:], y[len(y)-n:])
}

// String names the repository in a sentence.
func (o Origin) String() string {
	var facts []string
	if len(o.Remotes) > 0 {
		facts = append(facts, o.Remotes[0])
	}
	if len(o.Roots) > 0 {
		facts = append(facts, "with the first commit "+o.Roots[0][:min(len(o.Roots[0]), 12)])
	}
	return "the repository " + strings.Join(facts, " ")
}
