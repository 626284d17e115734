package compose

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/writ-dev/writ/internal/locate"
)

// bind is what a bind mount becomes. With no field but source set, it is lost.
type bind struct {
	// source is the path on the host, without links.
	source string
	// isData makes it a claim.
	isData bool
	// isInImage drops it, because the image has the same files there.
	isInImage bool
	// files become a ConfigMap, a Secret or both.
	files  []hostFile
	isFile bool
}

var (
	// dataDir matches the paths in a container where programs keep their state.
	dataDir = regexp.MustCompile(`^/var/(lib|log)/[^/]+$|^/data/db$|/(data|pgdata|storage|uploads|logs)$`)
	// inputDir matches the paths in a container whose files programs only read.
	inputDir = regexp.MustCompile(`(?i)^/etc/|[-_./](conf(igs?|iguration)?|certs?|ssl|tls|secrets?|d|scripts?|probes|sql|migrations|templates|provisioning|dashboards|html|www|src)$`)
	// buildCommand matches the commands that write files for other services.
	buildCommand = regexp.MustCompile(`\b(build|bundle|collectstatic|compile|generate|install|make|precompile|tsc|webpack)\b`)
	// dataFile matches the files that programs write to.
	dataFile = regexp.MustCompile(`\.(db|sqlite3?|rdb|log)$|(^|/)acme\.json$`)
	// fileName matches a name with an extension, unlike conf.d or .data.
	fileName = regexp.MustCompile(`[^/.]\.[a-zA-Z]\w+$|/\.env$|file$`)
	// packageDir matches the directories where a build installs packages.
	packageDir = regexp.MustCompile(`/(node_modules|vendor|\.?venv)$`)
	// placeholders keep an empty directory in Git, or are left by a file manager.
	placeholders = []string{".gitkeep", ".keep", ".gitignore", ".DS_Store"}
)

func isBindMount(v types.ServiceVolumeConfig) bool { return v.Type == types.VolumeTypeBind }

// readBinds decides what each bind mount of a service becomes, and reports it.
func (c *converter) readBinds(s *service) {
	s.binds = map[string]bind{}
	for _, v := range s.Volumes {
		if !isBindMount(v) {
			continue
		}

		b, err := c.readBind(s, v)
		if err != nil {
			c.addMountMissing(s, v, "%s %v", c.describePath(v.Source), err)
		}
		s.binds[v.Target] = b
	}
}

func (c *converter) readBind(s *service, v types.ServiceVolumeConfig) (bind, error) {
	if path.Ext(v.Source) == ".sock" {
		return bind{}, errors.New("is a socket of the host, which a pod cannot reach")
	}
	source, err := c.tree.resolve(v.Source)
	if err != nil {
		return bind{}, err
	}

	b := bind{source: source}
	info, err := os.Stat(source)
	isAbsent := errors.Is(err, fs.ErrNotExist)
	switch {
	case isAbsent && fileName.MatchString(v.Target):
		return b, errors.New("does not exist; create it and import again")
	case isAbsent, isEmptyDir(source):
		b.isData = true
		return b, nil
	case err != nil:
		return b, err
	case info.IsDir() && !v.ReadOnly && dataDir.MatchString(path.Clean(v.Target)):
		b.isData = true
		return b, errors.New("has data, which is not copied to its claim; if the program only reads it, mount it with :ro and import again")
	case info.IsDir() && s.build.hasCopy(source, v.Target):
		b.isInImage = true
		c.addMountNote(s, v, "dropped, because the image has a copy of %s there; 'writ up --watch' rebuilds it on each save", c.describePath(v.Source))
		c.reportSharedOutput(s, v)
		return b, c.reportIgnored(s, v, source)
	case info.IsDir() && s.shieldsPackages(v):
		b.isInImage = true
		return b, errors.New("is dropped as source code, so the image must have a copy of it there; add a build that copies it")
	case !info.IsDir() && !v.ReadOnly && dataFile.MatchString(v.Target):
		return b, errors.New("is a file that the program writes; keep it in a named volume")
	}

	b.isFile = !info.IsDir()
	b.files, err = c.readBindFiles(s, v, b)
	return b, err
}

func (c *converter) readBindFiles(s *service, v types.ServiceVolumeConfig, b bind) ([]hostFile, error) {
	name := ""
	if b.isFile {
		name = filepath.Base(v.Source)
	}

	var set fileSet
	err := c.tree.collect(&set, b.source, name, 0)
	if errors.Is(err, errTooLarge) {
		return nil, errors.New(errTooLarge.Error() + "; copy it into an image")
	}
	if err != nil {
		return nil, err
	}
	if len(set.files) == 0 {
		return nil, errors.New("has only empty directories; use a named volume")
	}

	for _, dir := range set.omitted {
		c.addMountNote(s, v, "the directory %s is left out", dir)
	}

	switch source := c.describePath(v.Source); {
	case v.ReadOnly:
		c.addMountNote(s, v, "%s is copied, so later edits are not followed", source)
	case b.isFile, inputDir.MatchString(path.Clean(v.Target)):
		c.addMountNote(s, v, "%s is copied and becomes read-only, so later edits are not followed", source)
	default:
		c.addMountMissing(s, v, "%s is copied and becomes read-only; if the program writes there, use a named volume, and otherwise add :ro", source)
	}
	return set.files, nil
}

// reportSharedOutput reports a dropped mount through which a build step may pass its result on.
func (c *converter) reportSharedOutput(s *service, v types.ServiceVolumeConfig) {
	command := strings.Join(slices.Concat(s.Entrypoint, s.Command), " ")
	if v.ReadOnly || !buildCommand.MatchString(command) {
		return
	}

	var readers []string
	overlaps := func(other types.ServiceVolumeConfig) bool {
		return isBindMount(other) && (locate.Within(v.Source, other.Source) || locate.Within(other.Source, v.Source))
	}
	for _, other := range c.services {
		if other != s && slices.ContainsFunc(other.Volumes, overlaps) {
			readers = append(readers, other.Name)
		}
	}

	if len(readers) > 0 {
		c.addMountMissing(s, v, "what its command writes there no longer reaches %s; move that step into the Dockerfile", strings.Join(readers, ", "))
	}
}

func isDir(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

func isEmptyDir(name string) bool {
	if !isDir(name) {
		return false
	}
	entries, err := os.ReadDir(name)
	return err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !slices.Contains(placeholders, e.Name()) })
}

// shieldsPackages reports whether a volume lets the image's packages show through a bind mount.
func (s *service) shieldsPackages(outer types.ServiceVolumeConfig) bool {
	return slices.ContainsFunc(s.Volumes, func(v types.ServiceVolumeConfig) bool { return isPackageVolume(v) && isBelow(v, outer) })
}

func isPackageVolume(v types.ServiceVolumeConfig) bool {
	return v.Type == types.VolumeTypeVolume && packageDir.MatchString(path.Clean(v.Target))
}

// skipShieldingVolume drops a volume whose only purpose is to let the image's files,
// such as node_modules, show through a dropped bind mount. It reports whether v is one.
func (c *converter) skipShieldingVolume(s *service, v types.ServiceVolumeConfig) bool {
	isAnonymous := v.Type == types.VolumeTypeVolume && v.Source == ""
	if s.ReadOnly || (!isAnonymous && !isPackageVolume(v)) {
		return false
	}

	for _, outer := range s.Volumes {
		if isBelow(v, outer) && s.binds[outer.Target].isInImage {
			c.addMountNote(s, v, "dropped with the mount at %s, so the image's files stay visible", outer.Target)
			return true
		}
	}
	return false
}

// describePath returns a path of the host as the Compose file would have it.
func (c *converter) describePath(name string) string {
	for _, dir := range []string{c.project.WorkingDir, c.composeDir} {
		if relative := formatRelative(dir, name); filepath.IsLocal(relative) {
			return "./" + relative
		}
	}
	return name
}
