package tool

import (
	"bytes"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"strings"
	"sync"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/provenance"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/kustomize/kyaml/openapi"
)

// schemaLock guards kustomize's OpenAPI schema, which is global. A build that brings
// its own schema holds it alone.
var schemaLock sync.RWMutex

// kustomizeRun is one call of kustomize's library.
type kustomizeRun struct {
	files memoryFiles
	// dir is the kustomization's directory in files.
	dir string
	// isUnrestricted allows references to files above a kustomization's directory.
	isUnrestricted bool
	hasOwnSchema   bool
}

// build returns what 'kustomize build' prints. Plugins are off.
func (r kustomizeRun) build() (out []byte, err error) {
	defer func() {
		if p := recover(); p != nil { // some malformed patches cause one
			err = fmt.Errorf("%v", p)
		}
	}()

	if r.hasOwnSchema {
		schemaLock.Lock()
		defer schemaLock.Unlock()

		openapi.ResetOpenAPI()
		defer openapi.ResetOpenAPI()
	} else {
		schemaLock.RLock()
		defer schemaLock.RUnlock()
	}

	options := krusty.MakeDefaultOptions()
	options.Reorder = krusty.ReorderOptionUnspecified
	if r.isUnrestricted {
		options.LoadRestrictions = types.LoadRestrictionsNone
	}

	resources, err := krusty.MakeKustomizer(options).Run(memoryFS{filesys.MakeFsInMemory(), r.files}, "/"+r.dir)
	if err != nil {
		return nil, err
	}

	// The library takes Writ's version for its own, and the output must not depend on that.
	const label = konfig.ManagedbyLabelKey + ": kustomize-"
	out, err = resources.AsYaml()
	return bytes.ReplaceAll(out, []byte(label+provenance.GetProvenance().Semver()+"\n"), []byte(label+"v5\n")), err
}

// memoryFiles has the contents of files by their slash-separated paths. Directories have nil.
type memoryFiles map[string][]byte

func (m memoryFiles) add(name string, data []byte) {
	m[name] = append([]byte{}, data...)
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		m[dir] = nil
	}
}

// memoryFS has the two methods that a build calls. The rest come from kustomize's own
// file system in memory, which stays empty because it refuses names with spaces.
type memoryFS struct {
	filesys.FileSystem
	files memoryFiles
}

func (m memoryFS) find(name string) ([]byte, error) {
	data, ok := m.files[strings.TrimPrefix(path.Clean(filepath.ToSlash(name)), "/")]
	if !ok {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return data, nil
}

func (m memoryFS) ReadFile(name string) ([]byte, error) {
	data, err := m.find(name)
	if err == nil && data == nil {
		return nil, fmt.Errorf("read %s: is a directory", name)
	}
	return data, err
}

func (m memoryFS) CleanedAbs(name string) (dir filesys.ConfirmedDir, file string, _ error) {
	name = filepath.Clean(name)

	data, err := m.find(name)
	if data == nil {
		return filesys.ConfirmedDir(name), "", err
	}
	return filesys.ConfirmedDir(filepath.Dir(name)), filepath.Base(name), nil
}
