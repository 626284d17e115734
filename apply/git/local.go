package git

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/internal/atomicfile"
)

// keptRevisions is how many revisions stay in the cache when they are not in use.
const keptRevisions = 8

// Revision is a checked-out commit of a local repository.
type Revision struct {
	// WorkTree is the top of the repository's own working tree.
	WorkTree string
	// Root holds the commit's files. Dir is the requested directory below it,
	// which the commit need not have.
	Root, Dir string
}

// CheckOutRevision writes a revision of the repository that contains dir below
// cache, as git checkout would, and leaves the repository unchanged. It includes the
// submodules whose commits are available; see [ListSubmodules]. It uses the
// user's Git configuration, including filter programs: use a Mirror for
// repositories that are not trusted.
func CheckOutRevision(ctx context.Context, dir, revision, cache string) (Revision, error) {
	return checkOutRevision(ctx, dir, revision, cache, nil)
}

// CheckOutPortableRevision is CheckOutRevision without the user's and the system's
// preference for CRLF. Only the repository's attributes convert line endings.
func CheckOutPortableRevision(ctx context.Context, dir, revision, cache string) (Revision, error) {
	return checkOutRevision(ctx, dir, revision, cache, []string{"-c", "core.autocrlf=false", "-c", "core.eol=lf"})
}

// checkOutRevision passes flags to git.
func checkOutRevision(ctx context.Context, dir, revision, cache string, flags []string) (Revision, error) {
	if strings.HasPrefix(revision, "-") {
		return Revision{}, fmt.Errorf("unknown Git revision %s", revision)
	}
	out, err := runLocal(ctx, dir, nil, "rev-parse", "--show-toplevel", "--show-prefix", "--absolute-git-dir")
	if err != nil {
		return Revision{}, fmt.Errorf("git rev-parse: %w", err)
	}
	paths := strings.Split(filepath.FromSlash(out), "\n")
	if len(paths) != 3 {
		return Revision{}, fmt.Errorf("git rev-parse: unexpected output %q", out)
	}
	top, prefix, gitDir := paths[0], paths[1], paths[2]
	commit, err := ResolveCommit(ctx, dir, revision)
	if err != nil {
		return Revision{}, errors.New("unknown revision; run 'git fetch', with --unshallow in a shallow clone")
	}
	repository := Submodule{top, commit, gitDir}
	submodules, err := listSubmodules(ctx, repository)
	if err != nil {
		return Revision{}, err
	}
	root := filepath.Join(cache, hashSettings(ctx, top, submodules, flags)+"-"+commit)
	if _, err := os.Stat(root); err != nil {
		if err := writeRevision(ctx, repository, submodules, root, flags); err != nil {
			return Revision{}, fmt.Errorf("check out %s: %w", revision, err)
		}
	}
	now := time.Now()
	_ = os.Chtimes(root, now, now) // only affects eviction
	for i, r := range ListCachedRevisions(cache) {
		if i >= keptRevisions && time.Since(r.Used) > time.Hour {
			_ = os.RemoveAll(r.Path) // retried next time
		}
	}
	return Revision{WorkTree: top, Root: root, Dir: filepath.Join(root, prefix)}, nil
}

// hashSettings identifies a repository and its settings that affect a checkout.
// Errors are ignored because all of the settings are optional.
func hashSettings(ctx context.Context, top string, submodules []Submodule, flags []string) string {
	config, _ := runLocal(ctx, top, nil, "config", "--get-regexp", `^(core\.(autocrlf|eol|symlinks|attributesfile)$|filter\.)`)
	file, _ := runLocal(ctx, top, nil, "rev-parse", "--git-path", "info/attributes")
	if !filepath.IsAbs(file) {
		file = filepath.Join(top, file)
	}
	attributes, _ := os.ReadFile(file)
	return fmt.Sprintf("%.6x", sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %q", top, config, attributes, submodules, flags)))
}

// writeRevision creates root atomically, using a temporary index.
func writeRevision(ctx context.Context, repository Submodule, submodules []Submodule, root string, flags []string) error {
	if err := os.MkdirAll(filepath.Dir(root), 0o700); err != nil {
		return err
	}
	temporary, err := os.MkdirTemp(filepath.Dir(root), ".new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temporary)
	files := filepath.Join(temporary, "files")
	if err := os.Mkdir(files, 0o700); err != nil {
		return err
	}
	for i, s := range append([]Submodule{repository}, submodules...) {
		if s.GitDir == "" {
			continue
		}
		// The parent's checkout has created this directory.
		dir := filepath.Join(files, strings.TrimPrefix(s.Dir, repository.Dir))
		env := []string{"GIT_DIR=" + s.GitDir, "GIT_WORK_TREE=" + dir, "GIT_INDEX_FILE=" + filepath.Join(temporary, fmt.Sprint("index", i))}
		args := append(slices.Clone(flags),
			"-c", "core.sparseCheckout=false", "-c", "core.splitIndex=false", "-c", "core.fsmonitor=", "-c", "core.hooksPath="+os.DevNull,
			"read-tree", "--reset", "-u", "--no-recurse-submodules", s.Commit)
		if _, err := runLocal(ctx, dir, env, args...); err != nil {
			return err
		}
	}
	// Searches for a module root stop here, as they do in the repository.
	if err := os.WriteFile(filepath.Join(files, ".git"), nil, 0o644); err != nil {
		return err
	}
	if err := atomicfile.RenameTree(files, root); err != nil {
		if _, missing := os.Stat(root); missing != nil { // otherwise another process was faster
			return err
		}
	}
	return nil
}

func runLocal(ctx context.Context, dir string, env []string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "git", append([]string{"-C", dir}, args...)...)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.Output()
	if e, ok := errors.AsType[*exec.ExitError](err); ok && len(e.Stderr) > 0 {
		err = errors.New(strings.TrimSpace(strings.TrimPrefix(string(e.Stderr), "fatal: ")))
	}
	return strings.TrimSuffix(string(out), "\n"), err
}

// CachedRevision is a directory that CheckOutRevision created.
type CachedRevision struct {
	Path string
	Used time.Time
}

var cachedName = regexp.MustCompile(`^([0-9a-f]{12}-[0-9a-f]{40,64}|\.new-\d+)$`)

// ListCachedRevisions lists the revisions in a cache, most recently used first.
func ListCachedRevisions(cache string) []CachedRevision {
	entries, _ := os.ReadDir(cache) // a missing cache is empty
	var all []CachedRevision
	for _, e := range entries {
		if info, err := e.Info(); err == nil && e.IsDir() && cachedName.MatchString(e.Name()) {
			all = append(all, CachedRevision{filepath.Join(cache, e.Name()), info.ModTime()})
		}
	}
	slices.SortFunc(all, func(a, b CachedRevision) int { return b.Used.Compare(a.Used) })
	return all
}

// DescribeWorkTree returns "git COMMIT" for dir, with "+changes" if dir has
// uncommitted changes, or "" outside of a repository.
func DescribeWorkTree(ctx context.Context, dir string) string {
	commit, err := runLocal(ctx, dir, nil, "rev-parse", "HEAD")
	if err != nil {
		return ""
	}
	source := fmt.Sprintf("git %.12s", commit)
	if changes, err := runLocal(ctx, dir, nil, "status", "--porcelain", "--", "."); err != nil || changes != "" {
		source += "+changes"
	}
	return source
}

// FindMergeBase returns the commit at which HEAD has branched off a revision. It returns the
// revision itself if Git finds none, as in a shallow clone.
func FindMergeBase(ctx context.Context, dir, revision string) string {
	commit, err := runLocal(ctx, dir, nil, "merge-base", "--end-of-options", revision, "HEAD")
	if err != nil {
		return revision
	}
	return commit
}

// IsIgnored reports whether Git ignores a file of the working tree.
func (r Revision) IsIgnored(ctx context.Context, file string) (bool, error) {
	_, err := runLocal(ctx, r.WorkTree, nil, "check-ignore", "-q", "--", file)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 1 {
		return false, nil
	}
	return err == nil, err
}

// ListChangedFiles returns the absolute paths in a working tree that are untracked
// or differ from a revision.
func ListChangedFiles(ctx context.Context, workTree, revision string) (files []string, err error) {
	return ListChangesBetween(ctx, workTree, revision, "")
}

// ListChangesBetween is ListChangedFiles for two revisions. An empty head is the working tree.
func ListChangesBetween(ctx context.Context, workTree, base, head string) (files []string, err error) {
	diff := []string{"diff", "--name-only", "-z", "--no-renames", "--ignore-submodules=none", "--end-of-options", base}
	commands := [][]string{append(diff, head, "--")}
	if head == "" {
		commands = [][]string{append(diff, "--"), {"ls-files", "--others", "--exclude-standard", "-z"}}
	}

	for _, args := range commands {
		out, err := runLocal(ctx, workTree, nil, args...)
		if err != nil {
			return nil, fmt.Errorf("git %s: %w", args[0], err)
		}
		for name := range strings.FieldsFuncSeq(out, func(r rune) bool { return r == 0 }) {
			files = append(files, filepath.Join(workTree, name))
		}
	}
	return files, nil
}

// MapPath translates a path in the working tree to the checked-out revision.
func (r Revision) MapPath(file string) (string, error) {
	full, err := filepath.Abs(file)
	if err != nil {
		return "", err
	}
	if real, err := filepath.EvalSymlinks(full); err == nil {
		full = real // WorkTree has its symlinks resolved
	}
	rel, err := filepath.Rel(r.WorkTree, full)
	return filepath.Join(r.Root, rel), err
}

// ListRemotes returns the URLs of the repository that has dir, or nil outside of one.
func ListRemotes(ctx context.Context, dir string) (urls []string) {
	out, _ := runLocal(ctx, dir, nil, "config", "--get-regexp", `^remote\..*\.url$`) // it fails if there is none
	for line := range strings.Lines(out) {
		_, url, _ := strings.Cut(strings.TrimSpace(line), " ")
		urls = append(urls, url)
	}
	return urls
}
