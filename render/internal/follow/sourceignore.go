package follow

import (
	"bytes"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/fluxcd/pkg/sourceignore"
	"github.com/fluxcd/pkg/sourceignore/gitignore"

	"github.com/writ-dev/writ/lang"
)

// ignoreFile is a .sourceignore of the module.
type ignoreFile struct {
	name     string
	patterns []gitignore.Pattern
}

// ignoreFiles caches the .sourceignore files.
type ignoreFiles struct {
	byDir sync.Map
	once  sync.Once
	all   []ignoreFile
}

// load returns the files in and above a directory, outermost first.
func (x *ignoreFiles) load(f *follower, dir string) (files []ignoreFile) {
	if cached, ok := x.byDir.Load(dir); ok {
		return cached.([]ignoreFile)
	}
	if dir != "." {
		files = x.load(f, path.Dir(dir))
	}

	name := path.Join(dir, sourceignore.IgnoreFile)
	if data, err := lang.ReadSource(f.FS, name); err == nil {
		var domain []string
		if full := path.Join(f.Prefix, dir); full != "." {
			domain = strings.Split(full, "/")
		}
		files = append(slices.Clip(files), ignoreFile{name, sourceignore.ReadPatterns(bytes.NewReader(data), domain)})
	}
	x.byDir.Store(dir, files)
	return files
}

// loadAll searches the whole module. It may list a file several times.
func (x *ignoreFiles) loadAll(f *follower) []ignoreFile {
	x.once.Do(func() {
		_ = fs.WalkDir(f.FS, ".", func(name string, d fs.DirEntry, _ error) error {
			if path.Base(name) == sourceignore.IgnoreFile {
				x.all = append(x.all, x.load(f, path.Dir(name))...)
			}
			return skipGit(d)
		})
	})
	return x.all
}

// isIgnored applies the ignore rules. Flux's defaults count only while there is no other
// pattern anywhere in the repository.
func (s *source) isIgnored(name string) bool {
	f := s.follower
	parts := strings.Split(path.Join(f.Prefix, name), "/")
	patterns := s.readPatterns(f.ignores.load(f, path.Dir(name)))
	if s.ignore != "" {
		patterns = append(patterns, sourceignore.ReadPatterns(strings.NewReader(s.ignore), nil)...)
	}
	if sourceignore.NewMatcher(slices.Concat(sourceignore.VCSPatterns(nil), patterns)).Match(parts, false) {
		return true
	}

	matchesDefault := len(patterns) == 0 && sourceignore.NewDefaultMatcher(nil, nil).Match(parts, false)
	return matchesDefault && len(s.readPatterns(f.ignores.loadAll(f))) == 0
}

// readPatterns returns the patterns of the files that are checked out, and records these.
func (s *source) readPatterns(files []ignoreFile) (patterns []gitignore.Pattern) {
	for _, file := range files {
		if cause := s.explainCheckout(file.name); cause != "" && cause != excludedAsLink {
			continue
		}
		patterns = append(patterns, file.patterns...)
		if !slices.Contains(s.read, file.name) {
			s.read = append(s.read, file.name)
		}
	}
	return patterns
}
