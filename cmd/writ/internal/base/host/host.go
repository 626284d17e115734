// Package host provides what writ uses on this machine: its state and cache
// directories, the image store, and the identity of the user and the binary.
package host

import (
	"cmp"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/render/cache"
)

// StateDir returns $XDG_STATE_HOME/writ, ~/.local/state/writ or a temporary directory.
func StateDir() (string, error) {
	return findWritableDir("XDG_STATE_HOME", filepath.Join(".local", "state"), "state")
}

// CacheDir returns the directory for images and build results.
func CacheDir() (string, error) {
	return findWritableDir("XDG_CACHE_HOME", ".cache", "cache")
}

func findWritableDir(env, belowHome, name string) (string, error) {
	var candidates []string
	if v := os.Getenv(env); filepath.IsAbs(v) {
		candidates = append(candidates, filepath.Join(v, "writ"))
	}
	if home, err := os.UserHomeDir(); err == nil && filepath.IsAbs(home) {
		candidates = append(candidates, filepath.Join(home, belowHome, "writ"))
	}
	candidates = append(candidates, filepath.Join(os.TempDir(), "writ-"+readHostUID(), name))
	var first error
	for _, c := range candidates {
		err := ensureWritable(c)
		if err == nil {
			return c, nil
		}
		first = cmp.Or(first, err)
	}
	return "", fmt.Errorf("find a directory to write to: %w", first)
}

func ensureWritable(dir string) error {
	if err := atomicfile.MkdirAll(dir, atomicfile.Options{Mode: 0o700, InheritOwner: true}); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, ".probe-")
	if err != nil {
		return err
	}
	f.Close()
	return os.Remove(f.Name())
}

// readHostUID returns the user ID outside of any user namespace.
func readHostUID() string {
	uidMap, _ := os.ReadFile("/proc/self/uid_map") // only Linux has it
	return findHostUID(os.Getuid(), string(uidMap))
}

// findHostUID translates root's ID, which is what a user has inside the namespace of writ up.
func findHostUID(uid int, uidMap string) string {
	if fields := strings.Fields(uidMap); uid == 0 && len(fields) >= 3 && fields[0] == "0" {
		return fields[1]
	}
	return strconv.Itoa(uid)
}

// UserName names the current user in release records.
func UserName() string {
	if u := os.Getenv("USER"); u != "" {
		return u
	}
	if u := os.Getenv("USERNAME"); u != "" && runtime.GOOS == "windows" {
		return u
	}

	uid := readHostUID()
	if u, err := user.LookupId(uid); err == nil {
		return u.Username
	}
	return "uid " + uid
}

// Version returns the module version, or the commit that was built.
func Version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	if v := info.Main.Version; v != "" && v != "(devel)" {
		return v
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" && len(s.Value) >= 12 {
			return "devel-" + s.Value[:12]
		}
	}
	return "devel"
}

// CacheVariable overrides the directory of the evaluation cache.
const CacheVariable = "WRIT_CACHE"

// OpenCache opens the evaluation cache for this binary.
func OpenCache() (*cache.Cache, error) {
	dir := os.Getenv(CacheVariable)
	if dir == "" {
		base, err := os.UserCacheDir()
		if err != nil {
			return nil, fmt.Errorf("%w; set $%s", err, CacheVariable)
		}
		dir = filepath.Join(base, "writ", "eval")
	}
	if !filepath.IsAbs(dir) {
		return nil, terminal.UsageError("$" + CacheVariable + " must be an absolute path")
	}
	build, err := identifyBinary()
	if err != nil {
		return nil, err
	}
	state, err := StateDir()
	if err != nil {
		return nil, err
	}
	return cache.OpenEncrypted(dir, build, filepath.Join(state, "cache.key"))
}

// identifyBinary includes file metadata, since development builds share a version.
func identifyBinary() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("find this executable: %w", err)
	}
	info, err := os.Stat(self)
	if err != nil {
		return "", fmt.Errorf("find this executable: %w", err)
	}
	return fmt.Sprintf("%s %s %d %d", Version(), self, info.Size(), info.ModTime().UnixNano()), nil
}

// RevisionsDir returns the cache directory for checked-out Git revisions.
func RevisionsDir() (string, error) {
	if dir := os.Getenv(CacheVariable); filepath.IsAbs(dir) {
		return filepath.Join(dir, "revisions"), nil
	}
	cache, err := CacheDir()
	return filepath.Join(cache, "revisions"), err
}

// ServersDir returns the cache directory for the clusters' server lists, or "".
func ServersDir() string {
	base, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(base, "writ", "servers")
}

// OpenImages opens the user's image store.
func OpenImages() (*image.Store, error) {
	dir, err := findImagesDir()
	if err != nil {
		return nil, err
	}
	return image.Open(dir)
}

func findImagesDir() (string, error) {
	base, err := CacheDir()
	return filepath.Join(base, "images"), err
}
