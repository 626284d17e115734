package localvolume

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/writ-dev/writ/internal/atomicfile"
)

// prepareDir checks a volume's directory, and creates it if the volume is new.
// Any container user may write to it; its parent keeps other host users out.
func prepareDir(dir string, isNew bool) error {
	parent := filepath.Dir(dir)
	info, err := os.Lstat(dir)
	switch {
	case err == nil && info.IsDir():
		return os.Chmod(parent, 0o700) // a copied data directory may have lost the mode
	case err == nil:
		return fmt.Errorf("%s is not a directory; replace it with the volume's data", dir)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	case !isNew:
		return fmt.Errorf("its data is missing from %s; restore that directory, as 'writ restore BACKUP --volumes' does, restart with the original --data or --dir, or delete the claim to start empty", dir)
	}
	err = createDir(dir)
	if atomicfile.IsDiskFull(err) {
		return fmt.Errorf("%w; free space on the file system of %s", err, parent)
	}
	return err
}

func createDir(dir string) error {
	parent := filepath.Dir(dir)
	if err := atomicfile.MkdirAll(dir, atomicfile.Options{Mode: 0o700}); err != nil {
		return err
	}
	if err := os.Chmod(parent, 0o700); err != nil {
		return err
	}
	if err := os.Chmod(dir, 0o777); err != nil {
		return err
	}
	// The mode must be durable too before the cluster records that the volume exists.
	return errors.Join(atomicfile.SyncDir(dir), atomicfile.SyncDir(parent))
}

// removeDir renames before it deletes, so that an interrupted deletion never
// leaves a partial volume that could be mounted.
func removeDir(dir, uid string) error {
	trash := filepath.Join(filepath.Dir(dir), ".deleting-"+uid)
	err := atomicfile.Rename(dir, trash)
	if atomicfile.IsDiskFull(err) {
		return os.RemoveAll(dir) // deleting a claim must be able to free a full disk
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.RemoveAll(trash)
}
