package importer

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/render/importer/internal/compose"
)

// appendImages adds the images to the text of a project file.
func appendImages(projectFile []byte, images map[string]compose.Image) ([]byte, error) {
	if len(images) == 0 {
		return projectFile, nil
	}

	text := bytes.NewBuffer(projectFile)
	encoder := yaml.NewEncoder(text)
	encoder.SetIndent(2)
	if err := encoder.Encode(map[string]map[string]compose.Image{"images": images}); err != nil {
		return nil, err
	}
	err := encoder.Close()
	return text.Bytes(), err
}

// writeSources writes Dockerfiles and copies of build contexts, and returns the regular files.
func writeSources(dir string, files map[string]compose.File) (written []string, _ error) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := writeSource(path, files[name]); err != nil {
			return nil, err
		}
		if files[name].Mode.IsRegular() {
			written = append(written, path)
		}
	}
	return written, nil
}

func writeSource(path string, file compose.File) error {
	if err := atomicfile.MkdirAll(filepath.Dir(path), atomicfile.Options{Mode: 0o755}); err != nil {
		return err
	}

	switch file.Mode.Type() {
	case fs.ModeDir:
		return atomicfile.MkdirAll(path, atomicfile.Options{Mode: file.Mode.Perm() | 0o700})
	case fs.ModeSymlink:
		return os.Symlink(string(file.Data), path)
	}
	return atomicfile.WriteFile(path, file.Data, atomicfile.Options{Mode: file.Mode.Perm()})
}
