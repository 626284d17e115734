// Package logarchive keeps and searches the logs of a node's pods, also after
// the pods are gone. It compresses the files that package logs retires into
//
//	NAMESPACE-UID/KIND/NAME/POD-UID/owner.json
//	NAMESPACE-UID/KIND/NAME/POD-UID/CONTAINER/FIRST-LAST.zst
//	NAMESPACE-UID/trimmed.json
//
// A file is synced before its source is removed. Both have the same first time,
// by which a search takes only one, so a kill loses and duplicates nothing.
// Whatever is dropped before its time is recorded, and reported by searches.
package logarchive

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/nodeagent/internal/logs"
)

const (
	// DefaultMaxBytes is the default of Options.MaxBytes.
	DefaultMaxBytes = 1 << 30

	ownerFile, trimmedFile = "owner.json", "trimmed.json"
	segmentName            = "%d-%d.zst"
	blockSize              = 4096
)

// Options configure an Archive. All but MaxBytes are required.
type Options struct {
	// Dir is on the same file system as Live.
	Dir string
	// Live has the logs of pods as POD-UID/CONTAINER.
	Live     *logs.Store
	MaxBytes int64
	// SpareBytes returns how much the disk can take; it is negative under disk pressure.
	SpareBytes func() (int64, error)
	Logger     *slog.Logger
}

// Archive is safe for concurrent use.
type Archive struct {
	o    Options
	load func()
	// writing serializes changes of Dir, and guards size.
	writing sync.Mutex
	size    int64

	mu sync.Mutex
	// live and archived are keyed by pod UID.
	live     map[string]livePod
	archived map[string]*archivedPod
	// trimmed has what was dropped early, by namespace UID and workload.
	trimmed map[string]map[string]span
}

// livePod has a directory in Options.Live.
type livePod struct {
	owner api.LogOwner
	ended bool
}

type archivedPod struct {
	owner    api.LogOwner
	dir      string
	segments []segment
}

type span struct{ First, Last time.Time }

// join returns the smallest span that covers both; s may be zero.
func (s span) join(other span) span {
	if s.First.IsZero() || other.First.Before(s.First) {
		s.First = other.First
	}
	if other.Last.After(s.Last) {
		s.Last = other.Last
	}
	return s
}

// segment is a compressed file, or the record of a gap.
type segment struct {
	span
	container, path string
	size            int64
	gap             bool
}

// cost counts a segment's directories too, so that tiny logs cannot exhaust inodes.
func (s segment) cost() int64 { return (s.size/blockSize + 4) * blockSize }

// New returns an archive, which reads its directories when it is first needed.
func New(o Options) *Archive {
	o.MaxBytes = cmp.Or(o.MaxBytes, DefaultMaxBytes)
	a := &Archive{o: o, live: map[string]livePod{}, archived: map[string]*archivedPod{}, trimmed: map[string]map[string]span{}}
	for _, uid := range listDirs(o.Live.Dir()) {
		if owner, err := readOwner(filepath.Join(o.Live.Dir(), uid)); err == nil {
			a.live[uid] = livePod{owner: owner}
		}
	}
	a.load = sync.OnceFunc(a.readIndex)
	return a
}

func listDirs(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // absent until it has content
	for _, e := range entries {
		if e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names
}

func readJSON[T any](path string) (value T, err error) {
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &value)
	}
	return value, err
}

func writeJSON[T any](path string, value T, noSync bool) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return atomicfile.WriteFile(path, data, atomicfile.Options{Mode: 0o600, NoSync: noSync})
}

func readOwner(dir string) (api.LogOwner, error) {
	owner, err := readJSON[api.LogOwner](filepath.Join(dir, ownerFile))
	return owner, cmp.Or(err, validateOwner(owner))
}

// validateOwner checks what becomes a path.
func validateOwner(o api.LogOwner) error {
	if len(o.Chain) > 0 {
		if path := o.NamespaceUID + "/" + getWorkload(o); fs.ValidPath(path) && strings.Count(path, "/") == 2 {
			return nil
		}
	}
	return fmt.Errorf("invalid log owner %v", o)
}

func getWorkload(o api.LogOwner) string { return o.Chain[len(o.Chain)-1] }

// readIndex lists the archive, and removes what a kill left half written.
func (a *Archive) readIndex() {
	for _, namespace := range listDirs(a.o.Dir) {
		root := filepath.Join(a.o.Dir, namespace)
		if spans, err := readJSON[map[string]span](filepath.Join(root, trimmedFile)); err == nil && spans != nil {
			a.trimmed[namespace] = spans
		}
		dirs, _ := fs.Glob(os.DirFS(root), "*/*/*") // the pattern is valid
		for _, dir := range dirs {
			p := &archivedPod{dir: filepath.Join(root, dir)}
			for _, container := range listDirs(p.dir) {
				p.segments = append(p.segments, readSegments(p.dir, container)...)
			}
			var err error
			if p.owner, err = readOwner(p.dir); err != nil && len(p.segments) > 0 {
				a.o.Logger.Warn("read archived logs", "dir", p.dir, "error", err.Error())
				p.owner = api.LogOwner{NamespaceUID: namespace, Chain: []string{"Pod/" + filepath.Base(dir), filepath.ToSlash(filepath.Dir(dir))}}
			}
			for _, s := range p.segments {
				a.size += s.cost()
			}
			a.archived[filepath.Base(dir)] = p
		}
	}
}

func readSegments(podDir, container string) (segments []segment) {
	dir := filepath.Join(podDir, container)
	for _, gap := range logs.ReadGaps(dir) {
		segments = append(segments, segment{span{gap.From, gap.To}, container, gap.Path, 0, true})
	}
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		var first, last int64
		path := filepath.Join(dir, e.Name())
		info, statErr := e.Info()
		if _, err := fmt.Sscanf(e.Name(), segmentName, &first, &last); err == nil && statErr == nil {
			segments = append(segments, segment{span{time.Unix(0, first), time.Unix(0, last)}, container, path, info.Size(), false})
		} else if !slices.ContainsFunc(segments, func(s segment) bool { return s.path == path }) {
			_ = os.Remove(path) // the next start tries again
		}
	}
	return segments
}

// GetOwner returns the owner that a pod was registered with, if it was.
func (a *Archive) GetOwner(uid string) (api.LogOwner, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p, ok := a.live[uid]
	return p.owner, ok
}

// Register says whose the logs of a pod are. Without it they are neither kept nor searched.
func (a *Archive) Register(uid string, owner api.LogOwner) error {
	if err := validateOwner(owner); err != nil {
		return err
	}
	a.mu.Lock()
	a.live[uid] = livePod{owner, a.live[uid].ended}
	a.mu.Unlock()
	// A pod's start does not wait for a sync. After a power cut it is registered again.
	dir := filepath.Join(a.o.Live.Dir(), uid)
	return errors.Join(os.MkdirAll(dir, 0o755), writeJSON(filepath.Join(dir, ownerFile), owner, true))
}

// Retire says that a pod is gone and writes no more. The next Sweep archives its logs.
func (a *Archive) Retire(uid string) error {
	a.mu.Lock()
	p, ok := a.live[uid]
	if ok {
		a.live[uid] = livePod{p.owner, true}
	}
	a.mu.Unlock()
	if ok {
		return nil
	}
	return a.o.Live.Remove(uid)
}
