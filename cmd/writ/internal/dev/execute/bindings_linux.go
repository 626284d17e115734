package execute

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// exposeBindings returns a directory with a file for each entry of each binding. The files are
// links to the memory of this process, so no credential outlasts it, even if it is killed.
func exposeBindings(bindings map[string]map[string]string) (dir string, remove func(), _ error) {
	dir, err := os.MkdirTemp("", "writ-bindings-")
	if err != nil {
		return "", nil, err
	}

	var contents []*os.File
	remove = func() {
		_ = os.RemoveAll(dir) // it holds only links
		for _, file := range contents {
			_ = file.Close()
		}
	}

	for binding, entries := range bindings {
		for name, value := range entries {
			file, err := linkToMemory(dir, filepath.Join(binding, name), value)
			if file != nil {
				contents = append(contents, file)
			}
			if err != nil {
				remove()
				return "", nil, err
			}
		}
	}
	return dir, remove, nil
}

// linkToMemory returns the file that must stay open for the link to work.
func linkToMemory(dir, name, content string) (*os.File, error) {
	if !filepath.IsLocal(name) {
		return nil, fmt.Errorf("%q is not the name of an entry", name)
	}

	descriptor, err := unix.MemfdCreate("binding", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	file := os.NewFile(uintptr(descriptor), name)
	if _, err := file.WriteString(content); err != nil {
		return file, err
	}

	link := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(link), 0o700); err != nil {
		return file, err
	}
	return file, os.Symlink(fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), descriptor), link)
}
