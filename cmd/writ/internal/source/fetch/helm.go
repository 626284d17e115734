package fetch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/lang/tool"
)

var chartName = regexp.MustCompile(`^\w[\w.-]*(/\w[\w.-]*)*$`)

// helm downloads charts. It is safe for concurrent use.
type helm struct {
	Options

	mu sync.Mutex
	// indexes is a temporary directory with the indexes of the user's repositories, whose
	// own cache stays as it is. It is empty until repositories is loaded.
	indexes      string
	repositories []*repository
}

// repository is one that the user has added to helm, possibly with credentials.
type repository struct {
	Name, URL string
	update    sync.Once
	updateErr error
}

func newHelm(o Options) *helm { return &helm{Options: o} }

func (h *helm) close() {
	if h.indexes != "" {
		_ = os.RemoveAll(h.indexes) // it is only temporary
	}
}

// validateURL keeps text of the repository from becoming a flag or a local path.
func validateURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || !slices.Contains([]string{"http", "https", "oci"}, u.Scheme) || !strings.HasPrefix(text, u.Scheme) {
		return diag.Diagnostic{Message: "its repository is not an http, https or oci URL", Hint: "correct the URL, or vendor the chart"}
	}
	return nil
}

// applyMirrors replaces the longest matching prefix of a chart's repository and name.
func (h *helm) applyMirrors(r lockfile.Request) lockfile.Request {
	whole, mirrored, longest := r.Repository+"/"+r.Name, r, 0
	for _, m := range h.Mirrors {
		prefix, replacement, _ := strings.Cut(m, "=")
		prefix = strings.TrimSuffix(prefix, "/") + "/" // only whole path elements match
		if rest, ok := strings.CutPrefix(whole+"/", prefix); ok && len(prefix) > longest {
			target := strings.TrimSuffix(strings.TrimSuffix(replacement, "/")+"/"+rest, "/")
			cut := strings.LastIndex(target, "/")
			if strings.HasSuffix(target, "/"+r.Name) {
				cut = len(target) - len(r.Name) - 1
			}
			mirrored.Repository, mirrored.Name, longest = target[:cut], target[cut+1:], len(prefix)
		}
	}
	return mirrored
}

// pullChart returns the entry for a request, without the request, and the archive.
func (h *helm) pullChart(ctx context.Context, r lockfile.Request) (c lockfile.Chart, archive []byte, err error) {
	if !chartName.MatchString(r.Name) {
		return c, nil, diag.Diagnostic{Message: fmt.Sprintf("%q is not the name of a chart", r.Name), Hint: "use letters, digits, dots, dashes and underscores"}
	}
	if r = h.applyMirrors(r); !strings.HasPrefix(r.Repository, "@") {
		if err := validateURL(r.Repository); err != nil {
			return c, nil, err
		}
	}
	dir, err := os.MkdirTemp("", "writ-fetch-")
	if err != nil {
		return c, nil, err
	}
	defer os.RemoveAll(dir)
	if strings.HasPrefix(r.Repository, "oci://") {
		c, err = h.pullFromRegistry(ctx, dir, r)
	} else {
		err = h.pullFromRepository(ctx, dir, r)
	}
	if err != nil {
		return c, nil, err
	}
	if archive, err = readDownload(dir); err != nil {
		return c, nil, err
	}
	metadata, err := tool.ReadMetadata(archive)
	if err == nil && metadata.Version == "" {
		err = errors.New("its Chart.yaml has no version")
	}
	if err != nil {
		return c, nil, fmt.Errorf("the download is not a chart: %w", err)
	}
	if c.Digest = lockfile.DigestArchive(archive); c.Version == "" {
		c.Version = metadata.Version
	}
	return c, archive, nil
}

// readDownload returns the only file in dir.
func readDownload(dir string) ([]byte, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	} else if len(entries) != 1 {
		return nil, fmt.Errorf("helm wrote %d files instead of one", len(entries))
	}
	if info, err := entries[0].Info(); err == nil && info.Size() > lang.MaxFileSize {
		return nil, diag.Diagnostic{
			Message: fmt.Sprintf("its archive is larger than %d MiB, the limit for one file", lang.MaxFileSize>>20),
			Hint:    "vendor it unpacked, with 'helm pull --untar'",
		}
	}
	return os.ReadFile(filepath.Join(dir, entries[0].Name()))
}

// runPull runs helm pull in the working directory, which relative paths in the user's
// environment refer to. helm pull never takes a chart for a local path.
func runPull(ctx context.Context, dir, chart string, flags ...string) (output, error) {
	return runTool(ctx, "", nil, "helm", slices.Concat([]string{"pull", "--destination=" + dir}, flags, []string{"--", chart})...)
}

func (h *helm) pullFromRepository(ctx context.Context, dir string, r lockfile.Request) error {
	known, err := h.findRepository(ctx, r.Repository)
	if err != nil {
		return err
	} else if known == nil { // helm has no credentials for it
		_, err = runPull(ctx, dir, r.Name, "--repo="+r.Repository, "--version="+r.Constraint)
		return err
	}
	cache := "--repository-cache=" + h.indexes
	known.update.Do(func() { _, known.updateErr = runTool(ctx, "", nil, "helm", "repo", "update", cache, "--", known.Name) })
	if known.updateErr != nil {
		return known.updateErr
	}
	_, err = runPull(ctx, dir, known.Name+"/"+r.Name, cache, "--version="+r.Constraint)
	return err
}

// findRepository returns the user's repository with a URL or an @name, or nil for a URL
// that the user has not added.
func (h *helm) findRepository(ctx context.Context, address string) (*repository, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.indexes == "" {
		out, err := runTool(ctx, "", nil, "helm", "repo", "list", "--output=json")
		if err != nil && !strings.Contains(out.stderr, "no repositories") {
			return nil, err
		} else if err == nil && strings.TrimSpace(out.stdout) != "" {
			if err := json.Unmarshal([]byte(out.stdout), &h.repositories); err != nil {
				return nil, fmt.Errorf("helm repo list: %w", err)
			}
		}
		if h.indexes, err = os.MkdirTemp("", "writ-fetch-"); err != nil {
			return nil, err
		}
	}
	for _, r := range h.repositories {
		if address == "@"+r.Name || address == strings.TrimRight(r.URL, "/") {
			return r, nil
		}
	}
	if name, ok := strings.CutPrefix(address, "@"); ok {
		return nil, diag.Diagnostic{Message: "helm has no repository named " + name, Hint: "run 'helm repo add " + shellword.Quote(name) + " URL'"}
	}
	return nil, nil
}
