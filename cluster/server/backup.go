package server

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/writ-dev/writ/cluster/atomicfile"
	"github.com/writ-dev/writ/cluster/internal/backup"
	"github.com/writ-dev/writ/cluster/seal"
)

// BackupFile names a backup and, if it is encrypted, its key file.
type BackupFile struct{ Path, KeyFile string }

// BackupInfo describes a verified backup.
type BackupInfo struct {
	File      string    `json:"file"`
	Created   time.Time `json:"created"`
	Version   string    `json:"version"`
	Revision  uint64    `json:"revision"`
	Encrypted bool      `json:"encrypted"`
}

func (b BackupFile) newInfo(h backup.Header) BackupInfo {
	return BackupInfo{File: b.Path, Created: h.Created, Version: h.Version, Revision: h.Revision, Encrypted: b.KeyFile != ""}
}

func (b BackupFile) openKeys() (*seal.Ring, error) {
	if b.KeyFile == "" {
		return nil, nil
	}
	return seal.OpenFile(b.KeyFile)
}

// Save stores the response of api.PathBackup. It replaces an earlier backup only
// after it has read the new one back, and never replaces any other file.
func (b BackupFile) Save(stream io.Reader) (BackupInfo, error) {
	if !isReplaceable(b.Path) {
		return BackupInfo{}, fmt.Errorf("%s exists and is not a backup; choose another file name", b.Path)
	}
	keys, err := b.openKeys()
	if err != nil {
		return BackupInfo{}, err
	}
	var header backup.Header
	err = atomicfile.Write(b.Path, atomicfile.Options{Mode: 0o600, Secret: true}, func(f *os.File) error {
		err := copyEncrypted(f, stream, keys)
		if err == nil {
			_, err = f.Seek(0, io.SeekStart)
		}
		if err == nil {
			header, _, err = backup.Read(f, keys)
		}
		return err
	})
	return b.newInfo(header), err
}

func isReplaceable(path string) bool {
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() {
		return err != nil // which creating the file reports, if it matters
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	return info.Size() == 0 || backup.HasMagic(f)
}

// copyEncrypted is a plain copy if keys is nil.
func copyEncrypted(to io.Writer, from io.Reader, keys *seal.Ring) error {
	if keys == nil {
		_, err := io.Copy(to, from)
		return err
	}
	w, err := keys.NewWriter(to)
	if err != nil {
		return err
	}
	if _, err := io.Copy(w, from); err != nil {
		return err
	}
	return w.Close()
}
