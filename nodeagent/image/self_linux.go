package image

import (
	"bytes"
	"debug/elf"
	"fmt"
	"os"
	"path"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// StoreExecutable stores the running program as the image ref, with the entry
// point /bin/NAME for the last element of ref's name. A dynamically linked
// program gets its loader and libraries too.
func (s *Store) StoreExecutable(ref string) (Result, error) {
	parsed, err := ParseReference(ref)
	if err != nil {
		return Result{}, err
	}
	binary, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		return Result{}, err
	}
	libraries, err := readLibraries(binary)
	if err != nil {
		return Result{}, fmt.Errorf("read shared libraries: %w", err)
	}
	img, err := programImage(binary, path.Base(parsed.Name), runtime.GOOS, runtime.GOARCH, libraries...)
	if err != nil {
		return Result{}, err
	}
	return s.put(img, parsed)
}

// readLibraries returns the loader and the shared libraries of this process, under
// the paths by which a loader without a cache finds them.
func readLibraries(binary []byte) ([]layerFile, error) {
	f, err := elf.NewFile(bytes.NewReader(binary))
	if err != nil || f.Section(".interp") == nil {
		return nil, err
	}
	loader, err := f.Section(".interp").Data()
	if err != nil {
		return nil, err
	}
	mapped, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return nil, err
	}
	paths := regexp.MustCompile(`(?m)/\S+\.so[.\d]*$`).FindAllString(string(mapped), -1)
	for i, name := range paths {
		paths[i] = findSoname(name)
	}
	paths = append(paths, strings.TrimRight(string(loader), "\x00"))
	slices.Sort(paths)
	var files []layerFile
	for _, name := range slices.Compact(paths) {
		data, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		files = append(files, layerFile{name[1:], 0o755, data})
	}
	return files, nil
}

// findSoname returns the symlink by which a library is loaded, such as libc.so.6
// for libc-2.31.so, or else its own path.
func findSoname(library string) string {
	f, err := elf.Open(library)
	if err != nil {
		return library
	}
	defer f.Close()
	if names, err := f.DynString(elf.DT_SONAME); err == nil && len(names) == 1 {
		link := path.Join(path.Dir(library), names[0])
		if _, err := os.Stat(link); err == nil {
			return link
		}
	}
	return library
}
