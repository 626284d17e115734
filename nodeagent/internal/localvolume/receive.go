package localvolume

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/klauspost/compress/zstd"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/section"
)

// stagingName is where a volume is unpacked, so that it appears complete or not at all.
const stagingName = ".receiving"

// maxWindow bounds the memory of the decompressor.
const maxWindow = 32 << 20

func (m *Manager) removeStaging() {
	m.receiving.Lock()
	defer m.receiving.Unlock()
	_ = os.RemoveAll(filepath.Join(m.dir, stagingName)) // The next transfer reports what stays.
}

// deadlineReader fails a read that takes too long. A sender may have to sync its disk first.
type deadlineReader struct {
	io.Reader
	control *http.ResponseController
}

func (r deadlineReader) Read(b []byte) (int, error) {
	_ = r.control.SetReadDeadline(time.Now().Add(4 * stallTimeout))
	defer r.control.SetReadDeadline(time.Time{})
	return r.Reader.Read(b)
}

// serveReceive creates a volume's missing directory from a stream of one section.
func (c *Copier) serveReceive(w http.ResponseWriter, r *http.Request, v *corev1.PersistentVolume) error {
	if volume.NodeName(v) != c.node && volume.MoveTarget(v) != c.node {
		return fmt.Errorf("volume %s belongs to node %s, not %s", v.Name, volume.NodeName(v), c.node)
	}
	c.receiving.Lock()
	defer c.receiving.Unlock()
	dir, staging := filepath.Join(c.dir, v.Name), filepath.Join(c.dir, stagingName)
	if exists, err := hasEntry(dir); err != nil || exists {
		return errors.Join(err, fmt.Errorf("%s exists on node %s and is never replaced; move it aside first", dir, c.node))
	}
	defer os.RemoveAll(staging)
	err := receiveIntoNewDir(deadlineReader{r.Body, http.NewResponseController(w)}, staging)
	if err = errors.Join(err, r.Context().Err()); err == nil {
		err = atomicfile.RenameTree(staging, dir) // os.Rename does not replace a directory
	}
	return c.explainFullDisk(err)
}

func (c *Copier) explainFullDisk(err error) error {
	if atomicfile.IsDiskFull(err) {
		return fmt.Errorf("the disk of node %s is full; free space on the file system of %s", c.node, c.dir)
	}
	return err
}

// receiveIntoNewDir first removes what an earlier transfer has left in dir.
func receiveIntoNewDir(stream io.Reader, dir string) error {
	if err := errors.Join(os.RemoveAll(dir), createDir(dir)); err != nil {
		return err
	}
	return receiveVolume(stream, dir)
}

func receiveVolume(stream io.Reader, dir string) error {
	in := section.NewReader(stream)
	h, err := in.Next()
	if err != nil {
		return fmt.Errorf("receive the volume: %w", err)
	}
	content, err := zstd.NewReader(struct{ io.Reader }{in}, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
	if err != nil {
		return err
	}
	defer content.Close()
	unpackErr := unpackVolume(content, dir, h.Dump)
	if unpackErr != nil && !errors.Is(unpackErr, io.ErrUnexpectedEOF) {
		return unpackErr
	}
	// Only the trailer tells whether the sender has read everything.
	switch t, err := in.Finish(); {
	case err != nil:
		return fmt.Errorf("the transfer was interrupted: %w", err)
	case t.Error != "":
		return errors.New(t.Error)
	case t.Absent || h.Kind != section.Volume:
		return errors.New("the stream has no volume")
	}
	return unpackErr
}

func unpackVolume(content io.Reader, dir string, d *section.Dump) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	switch {
	case d == nil:
		err = unpackTree(content, root)
	case d.Archive:
		err = unpackDumpTree(content, root, d)
	default:
		if err = createDumpDirs(root, path.Dir(d.Path), d); err == nil {
			err = createFile(root, d.Path, content, make([]byte, bufferSize))
		}
		if err == nil {
			err = errors.Join(root.Chown(d.Path, d.UID, d.GID), root.Chmod(d.Path, cmp.Or(d.Mode.Perm(), chooseDumpMode(d)&0o666)))
		}
	}
	return err
}

func unpackDumpTree(content io.Reader, root *os.Root, d *section.Dump) error {
	if err := createDumpDirs(root, d.Path, d); err != nil {
		return err
	}
	if d.Mode != 0 {
		if err := root.Chmod(d.Path, d.Mode.Perm()); err != nil {
			return err
		}
	}
	target, err := root.OpenRoot(d.Path)
	if err != nil {
		return err
	}
	defer target.Close()
	return unpackTree(content, target)
}

func createDumpDirs(root *os.Root, dir string, d *section.Dump) error {
	err := root.MkdirAll(dir, 0o700)
	for ; err == nil && dir != "."; dir = path.Dir(dir) {
		err = errors.Join(root.Chown(dir, d.UID, d.GID), root.Chmod(dir, chooseDumpMode(d)))
	}
	return err
}

// chooseDumpMode opens a dump to all if the pod names no user, as a new volume is.
func chooseDumpMode(d *section.Dump) os.FileMode {
	if d.UID == 0 {
		return 0o777
	}
	return 0o700
}
