package render

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Manifest is the name of the file in which WriteDir remembers what it wrote, in JSON.
// It has no extension, so that nobody takes it for a manifest of Kubernetes.
const Manifest = ".writ-render"

// IsWritten reports whether a file is below a directory that WriteDir wrote.
func IsWritten(fsys fs.FS, name string) bool {
	for d := path.Dir(name); ; d = path.Dir(d) {
		if _, err := fs.Stat(fsys, path.Join(d, Manifest)); err == nil {
			return true
		}
		if d == "." {
			return false
		}
	}
}

// clusterDir holds the documents of kinds that live in no namespace. No
// namespace can have that name.
const clusterDir = "_cluster"

// ignoreFile lists the files with Secret values in the directory of a namespace.
const ignoreFile = ".gitignore"

// maxName bounds a file's name, in bytes; file systems end at 255.
const maxName = 200

// Written is what WriteDir did.
type Written struct {
	Files, Changed, Removed int
	// Secrets is how many of the files Git ignores, because they hold Secret values.
	Secrets int
}

// Output says of what project and environment a directory of rendered documents is.
type Output struct {
	// Project is the project's directory. It is kept relative to that of the documents,
	// so that it is the same in every copy of a repository.
	Project     string `json:"project,omitempty"`
	Environment string `json:"environment,omitempty"`
}

// in is o as it is kept in a directory.
func (o Output) in(dir string) Output {
	full, err := filepath.Abs(dir)
	if err == nil {
		o.Project, err = filepath.Rel(full, o.Project)
	}
	if err != nil {
		return Output{}
	}
	o.Project = filepath.ToSlash(o.Project)
	return o
}

// WriteDir writes each document into a file of its own,
// NAMESPACE/KIND.GROUP-NAME.yaml below dir, and removes the files that it wrote
// there earlier and that are no longer rendered. Files that it did not write
// are left alone; where one is in the way, nothing is written. What does not
// change is not touched. Each file is complete or absent at any moment.
// Only its owner can read a file with Secret values, and a .gitignore lists it. If Git
// tracks such a file, nothing is written.
func WriteDir(dir string, of Output, docs []Document) (Written, error) {
	of = of.in(dir)
	if err := atomicfile.MkdirAll(dir, atomicfile.Options{Mode: 0o755}); err != nil {
		return Written{}, fmt.Errorf("create directory: %w", err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return Written{}, fmt.Errorf("open directory: %w", err)
	}
	defer root.Close()
	m, err := readManifest(root)
	if err != nil {
		return Written{}, err
	}
	before := m.Files
	want, names, err := filesOf(docs)
	if err != nil {
		return Written{}, err
	}

	ignores := map[string]string{}
	var secrets []string
	for _, name := range names {
		if want[name].hasPlainSecret() {
			ignores[path.Join(path.Dir(name), ignoreFile)] += "/" + path.Base(name) + "\n"
			secrets = append(secrets, name)
		}
	}
	if err := RefuseTracked(dir, secrets); err != nil {
		return Written{}, err
	}

	all := slices.AppendSeq(slices.Clone(names), maps.Keys(ignores))
	if err := refuseStrangers(root, dir, all, before); err != nil {
		return Written{}, err
	}
	// The list comes first and is of both, so that an interrupted run loses no
	// file out of sight.
	if err := writeManifest(root, manifest{of, slices.Concat(before, all)}); err != nil {
		return Written{}, err
	}
	for name, text := range ignores {
		if _, err := writeFile(root, name, []byte(text), false); err != nil {
			return Written{}, fmt.Errorf("write %s: %w", filepath.Join(dir, name), err)
		}
	}

	w := Written{Files: len(names), Secrets: len(secrets)}
	var changed atomic.Int64
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for some := range slices.Chunk(names, 100) {
		g.Go(func() error {
			var b bytes.Buffer
			for _, name := range some {
				b.Reset()
				WriteYAML(&b, want[name].writtenTree())
				is, err := writeFile(root, name, b.Bytes(), want[name].hasPlainSecret())
				if err != nil {
					return fmt.Errorf("write %s: %w", filepath.Join(dir, name), err)
				}
				if is {
					changed.Add(1)
				}
			}
			return nil
		})
	}
	err = g.Wait()
	if w.Changed = int(changed.Load()); err != nil {
		return w, err
	}
	for _, name := range before {
		if _, ok := want[name]; ok || ignores[name] != "" {
			continue
		}
		if err := root.Remove(filepath.FromSlash(name)); err == nil {
			w.Removed++
			_ = root.Remove(path.Dir(name)) // only when it is empty
		} else if !errors.Is(err, fs.ErrNotExist) {
			return w, fmt.Errorf("remove %s: %w", filepath.Join(dir, name), err)
		}
	}
	if w.Changed+w.Removed > 0 {
		if err := atomicfile.SyncTree(dir); err != nil {
			return w, fmt.Errorf("sync %s: %w", dir, err)
		}
	}
	return w, writeManifest(root, manifest{of, all})
}

// RefuseTracked fails if Git tracks one of the named files below dir, which are to hold secrets:
// no .gitignore protects such a file. Neither the files nor dir need to exist.
func RefuseTracked(dir string, names []string) error {
	if len(names) == 0 {
		return nil
	}

	// Git must run in a directory that exists, and that decides on the repository.
	root, prefix := atomicfile.SplitExisting(dir)

	out, _ := exec.Command("git", "-C", root, "ls-files", "-z").Output() // there may be no repository, or no Git
	tracked := strings.Split(string(out), "\x00")

	var problems diag.List
	for _, name := range names {
		if slices.Contains(tracked, path.Join(prefix, name)) {
			problems = append(problems, diag.Diagnostic{
				Code: "RENDER007", Pos: diag.Position{File: path.Join(filepath.ToSlash(dir), name)},
				Message: "would hold a secret in plain text, but Git tracks the file",
				Hint:    "run 'git rm --cached' on it, or write to another directory; to commit a Secret, encrypt its source with SOPS",
			})
		}
	}
	return problems.Err()
}

func (d Document) hasPlainSecret() bool {
	hasValues := func() bool { return len(d.Object.MemberJSON("data"))+len(d.Object.MemberJSON("stringData")) > 0 }
	return api.Secret.Is(d.Object) && hasValues() && !d.IsEncrypted()
}

// StaleDirs are the directories that WriteDir wrote for a project and that are of no
// use now that each of its environments has one in out: out itself, and those of
// environments that there are no more. What cannot be read is somebody else's.
func StaleDirs(out, project string, environments []string) []string {
	// wrote tells for which environment it wrote a directory for the project, if it did.
	wrote := func(dir string) (environment string, ok bool) {
		root, err := os.OpenRoot(dir)
		if err != nil {
			return "", false
		}
		defer root.Close()
		m, err := readManifest(root)
		return m.Environment, err == nil && m.Project != "" && m.Project == Output{Project: project}.in(dir).Project
	}
	var stale []string
	if _, ok := wrote(out); ok {
		stale = append(stale, out)
	}
	entries, _ := os.ReadDir(out)
	for _, e := range entries {
		if !e.IsDir() || slices.Contains(environments, e.Name()) {
			continue
		}
		dir := filepath.Join(out, e.Name())
		if environment, ok := wrote(dir); ok && environment == e.Name() {
			stale = append(stale, dir)
		}
	}
	return stale
}

// RemoveDir removes what WriteDir wrote, and the directory if nothing else is in it.
func RemoveDir(dir string) (Written, error) {
	w, err := WriteDir(dir, Output{}, nil)
	if err != nil {
		return w, err
	}
	if err := os.Remove(filepath.Join(dir, Manifest)); err != nil {
		return w, fmt.Errorf("remove %s: %w", Manifest, err)
	}
	if info, err := os.Lstat(dir); err == nil && info.IsDir() {
		_ = os.Remove(dir) // only when it is empty
	}
	return w, nil
}

// filesOf is the document of every file.
func filesOf(docs []Document) (want map[string]Document, names []string, err error) {
	want = make(map[string]Document, len(docs))
	for _, d := range docs {
		name := FileName(d.Object.Key())
		if _, taken := want[name]; taken {
			return nil, nil, diag.List{{Code: "RENDER007", Pos: d.Origin.Pos, Object: d.Object.Key().String(), Message: "would be written to the same file as another document: " + name}}
		}
		want[name] = d
		names = append(names, name)
	}
	slices.Sort(names)
	return want, names, nil
}

// FileName is the file, slash-separated, that WriteDir puts an object into. It
// depends on nothing else, differs for different objects also where file
// systems do not tell upper and lower case apart, and has no character that
// some file system refuses.
func FileName(k object.Key) string {
	dir := clusterDir
	if k.Namespace != "" {
		dir = portable(k.Namespace)
	}
	kind := strings.ToLower(k.Kind)
	if k.Group != "" {
		kind += "." + k.Group
	}
	return dir + "/" + portable(kind+"-"+k.Name) + ".yaml"
}

// portable writes all but lower-case letters, digits, '-' and inner dots as %xx.
func portable(s string) string {
	var b strings.Builder
	for i := range len(s) {
		c := s[i]
		plain := 'a' <= c && c <= 'z' || '0' <= c && c <= '9' || c == '-' || c == '.' && i > 0
		if plain {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02x", c)
		}
	}
	if name := b.String(); len(name) <= maxName {
		return name
	}
	sum := sha256.Sum256([]byte(s))
	return b.String()[:maxName-17] + "%" + hex.EncodeToString(sum[:8])
}

type manifest struct {
	Output
	Files []string `json:"files"`
}

// readManifest says what an earlier run wrote, leaving out what it cannot
// have written.
func readManifest(root *os.Root) (m manifest, err error) {
	b, err := root.ReadFile(Manifest)
	if errors.Is(err, fs.ErrNotExist) {
		return m, nil
	}
	if err != nil {
		return m, fmt.Errorf("read %s: %w", Manifest, err)
	}
	if err := json.Unmarshal(b, &m); err != nil {
		return m, fmt.Errorf("read %s: %w; remove it and the rendered files", Manifest, err)
	}
	m.Files = slices.DeleteFunc(m.Files, func(name string) bool {
		return !fs.ValidPath(name) || strings.Count(name, "/") != 1 || path.Ext(name) != ".yaml" && path.Base(name) != ignoreFile
	})
	return m, nil
}

func writeManifest(root *os.Root, m manifest) error {
	slices.Sort(m.Files)
	m.Files = slices.Compact(m.Files)
	b, err := json.MarshalIndent(m, "", " ")
	if err != nil {
		return err
	}
	if _, err := writeFile(root, Manifest, append(b, '\n'), false); err != nil {
		return fmt.Errorf("write %s: %w", Manifest, err)
	}
	return nil
}

// refuseStrangers refuses to overwrite files that WriteDir did not write.
func refuseStrangers(root *os.Root, dir string, names, before []string) error {
	var problems diag.List
	ours := make(map[string]bool, len(before))
	for _, name := range before {
		ours[name] = true
	}
	for _, name := range names {
		if ours[name] {
			continue
		}
		if _, err := root.Lstat(filepath.FromSlash(name)); err == nil {
			problems = append(problems, diag.Diagnostic{
				Code: "RENDER007", Pos: diag.Position{File: path.Join(filepath.ToSlash(dir), name)},
				Message: "would be overwritten, but was not written by an earlier run",
				Hint:    "remove it, or write to another directory",
			})
		}
	}
	return problems.Err()
}

// writeFile makes a file's content data, and reports whether it was not
// already.
func writeFile(root *os.Root, name string, data []byte, isSecret bool) (bool, error) {
	name = filepath.FromSlash(name)
	o := atomicfile.Options{Mode: 0o644, ReplaceLink: true, NoSync: name != Manifest} // WriteDir syncs the documents together
	if isSecret {
		o.Mode, o.Secret = 0o600, true
	}

	have, err := root.ReadFile(name)
	isChanged := err != nil || !lang.IsSameText(have, data)
	if !isChanged && isSecret {
		return false, root.Chmod(name, o.Mode) // an earlier version may have written it
	}
	if !isChanged {
		return false, nil
	}

	if dir := filepath.Dir(name); dir != "." {
		if err := root.Mkdir(dir, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
			return false, err
		}
	}
	return true, atomicfile.WriteFileIn(root, name, data, o)
}
