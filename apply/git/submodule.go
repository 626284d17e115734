package git

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
)

const (
	// submoduleRefs keep the commits of submodules in the mirror's repository.
	submoduleRefs = "refs/writ/submodules/"
	// maxSubmodules includes nested ones.
	maxSubmodules = 100
)

// CheckoutRecursive is Checkout with submodules, which it fetches at their pinned
// commits. The credentials of origin are sent only to its own scheme, host and port.
// As in git, submodules without a URL or with update=none are skipped.
func (m *Mirror) CheckoutRecursive(ctx context.Context, commit string, origin Remote) (*Checkout, error) {
	return m.checkout(ctx, commit, &origin)
}

// treeLister collects the files of a commit and its submodules.
type treeLister struct {
	*workshop
	origin  *Remote // nil skips all submodules
	files   map[string]entry
	skipped []string
	bytes   int64
	fetched int
	modules []module
}

// module is the superproject or a submodule. Each has its own attributes, and so
// its own index in its own workshop.
type module struct {
	*workshop
	prefix string
	files  map[string]entry // by path below prefix
}

func (l *treeLister) closeModules() {
	for _, m := range l.modules {
		m.close()
	}
}

// convertModules runs convertFiles in each module.
func (l *treeLister) convertModules(ctx context.Context, root *os.Root, old map[string]entry) error {
	for _, m := range l.modules {
		if len(m.files) == 0 {
			continue
		}
		before := map[string]entry{}
		for name := range m.files {
			before[name] = old[m.prefix+name]
		}
		dir, err := root.OpenRoot(path.Clean(m.prefix))
		if err != nil {
			return fail(Failed, "open the tree: %w", err)
		}
		if err := errors.Join(m.convertFiles(ctx, dir, before, m.files), dir.Close()); err != nil {
			return err
		}
	}
	return nil
}

// addCommit adds a commit of the repository at address, below prefix.
func (l *treeLister) addCommit(ctx context.Context, address, commit, prefix string) error {
	out, err := l.run(ctx, "ls-tree", "-r", "-l", "-z", "--full-tree", "--end-of-options", commit)
	if err != nil {
		return err
	}
	w, err := l.m.workshop("", Credentials{})
	if err != nil {
		return err
	}
	files := map[string]entry{}
	l.modules = append(l.modules, module{w, prefix, files})
	links, err := l.addFiles(files, out)
	if err == nil {
		err = w.markConversions(ctx, commit, files)
	}
	for name, e := range files {
		l.files[prefix+name] = e
	}
	var urls map[string]string
	if config, ok := l.files[prefix+".gitmodules"]; ok && err == nil && len(links) > 0 && l.origin != nil {
		urls, err = l.readSubmoduleURLs(ctx, config.ID)
	}
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(links)) {
		if urls[name] == "" {
			l.skipped = append(l.skipped, prefix+name)
			continue
		}
		from := resolveSubmoduleURL(address, urls[name])
		if err := l.fetchSubmodule(ctx, address, from, links[name], prefix+name); err != nil {
			return fail(ReasonOf(err), "submodule %s: %w", prefix+name, err)
		}
		if err := l.addCommit(ctx, from, links[name], prefix+name+"/"); err != nil {
			return err
		}
	}
	return nil
}

// readSubmoduleURLs returns the URLs in a .gitmodules blob by path.
func (w *workshop) readSubmoduleURLs(ctx context.Context, blob string) (map[string]string, error) {
	out, err := w.run(ctx, "cat-file", "blob", blob)
	if err == nil { // git accepts a byte order mark only in files
		err = w.write("gitmodules", out)
	}
	if err == nil {
		out, err = w.run(ctx, "config", "--no-includes", "--null", "--list", "--file", "gitmodules")
	}
	if err != nil {
		return nil, fail(Refused, "read .gitmodules: %w", err)
	}
	return parseSubmoduleURLs(string(out)), nil
}

// parseSubmoduleURLs reads the output of git config --null --list. It omits the
// submodules that are never updated.
func parseSubmoduleURLs(config string) map[string]string {
	values, urls := map[string]string{}, map[string]string{}
	for item := range strings.SplitSeq(config, "\x00") {
		key, value, _ := strings.Cut(item, "\n")
		values[key] = value
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if section, ok := strings.CutSuffix(key, ".path"); ok && strings.HasPrefix(key, "submodule.") && values[section+".update"] != "none" {
			urls[path.Clean(values[key])] = values[section+".url"]
		}
	}
	return urls
}

func (l *treeLister) fetchSubmodule(ctx context.Context, parent, address, commit, dir string) error {
	if l.fetched++; l.fetched > maxSubmodules {
		return fail(TooLarge, "the commit has more than %d submodules", maxSubmodules)
	}
	scheme, err := CheckURL(address)
	if err != nil {
		return err
	}
	if scheme == "file" && (!l.m.o.AllowFile || findEndpoint(parent) != findEndpoint(address)) {
		return fail(InvalidRemote, "only a local repository can have local submodules")
	}
	ref := fmt.Sprintf("%s%x", submoduleRefs, sha256.Sum256([]byte(dir)))
	if out, err := l.run(ctx, "rev-parse", "--verify", "--quiet", ref); err == nil && strings.TrimSpace(string(out)) == commit {
		return nil
	}
	credentials := Credentials{}
	if own := findEndpoint(l.origin.URL); own == findEndpoint(address) {
		credentials = l.origin.Credentials
	} else if scheme == "ssh" {
		return fail(InvalidRemote, "%s needs an SSH key, but credentials are sent only to %s; use a relative or public HTTPS URL", address, own)
	}
	w, err := l.m.workshop(scheme, credentials)
	if err != nil {
		return err
	}
	defer w.close()
	return w.fetch(ctx, address, target{ID: commit}, ref)
}

// resolveSubmoduleURL resolves ./ and ../ against parent. The host never changes.
func resolveSubmoduleURL(parent, address string) string {
	if path.IsAbs(address) {
		return "file://" + address
	}
	if !strings.HasPrefix(address, "./") && !strings.HasPrefix(address, "../") {
		return address
	}
	if u, err := url.Parse(parent); err == nil && strings.Contains(parent, "://") {
		return u.JoinPath(address).String()
	}
	server, dir, _ := strings.Cut(parent, ":")
	return server + ":" + path.Join(dir, address)
}

// findEndpoint returns the scheme, host and port of a valid repository URL.
func findEndpoint(address string) string {
	if m := scp.FindStringSubmatch(address); m != nil && !strings.Contains(address, "://") {
		return "ssh://" + strings.ToLower(m[2])
	}
	u, err := url.Parse(address)
	if err != nil {
		return address
	}
	defaultPort := map[string]string{"https": ":443", "ssh": ":22"}[u.Scheme]
	return u.Scheme + "://" + strings.TrimSuffix(strings.ToLower(u.Host), defaultPort)
}
