package server

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/writ-dev/writ/cluster/internal/backup"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/seal"
)

// BackupFile identifies a backup on disk. Path is the backup file. KeyFile is the file
// with its encryption keys, or empty if the backup is not encrypted.
type BackupFile struct{ Path, KeyFile string }

// BackupInfo describes a verified backup.
type BackupInfo struct {
	// File is the path of the backup.
	File string `json:"file"`
	// Created is when the backup was taken.
	Created time.Time `json:"created"`
	// Version is the version of Writ that took the backup.
	Version string `json:"version"`
	// Revision is the revision of the cluster's state in the backup.
	Revision uint64 `json:"revision"`
	// Encrypted reports whether the backup is encrypted.
	Encrypted bool `json:"encrypted"`
	*BackupContents
}

func (b BackupSource) newInfo(found *backup.Backup) BackupInfo {
	return BackupInfo{
		File: b.Path, Created: found.Created, Version: found.Version, Revision: found.Revision, Encrypted: b.KeyFile != "",
		BackupContents: listContents(found),
	}
}

// Verify reads the whole backup, checks its integrity, and describes it.
func (b BackupFile) Verify() (BackupInfo, error) { return b.Source().Verify() }

// Verify is like [BackupFile.Verify].
func (b BackupSource) Verify() (BackupInfo, error) {
	found, err := b.load()
	if err != nil {
		return BackupInfo{}, fmt.Errorf("read %s: %w", b.Path, err)
	}
	return b.newInfo(found), nil
}

func (b BackupSource) load() (found *backup.Backup, err error) {
	err = b.read(func(r *sourceReader, keys *seal.Ring) (err error) {
		found, err = backup.Read(r, keys)
		return err
	})
	return found, err
}

func openBackupKeys(keyFile string) (*seal.Ring, error) {
	if keyFile == "" {
		return nil, nil
	}
	return seal.OpenFile(keyFile)
}

// Save writes stream, a response from [api.PathBackup], to b.Path, and encrypts it if
// b.KeyFile is set. It replaces an earlier backup only after it has verified the new
// one, and refuses to replace any other non-empty file.
func (b BackupFile) Save(stream io.Reader) (BackupInfo, error) {
	if err := b.CheckReplaceable(); err != nil {
		return BackupInfo{}, err
	}
	keys, err := openBackupKeys(b.KeyFile)
	if err != nil {
		return BackupInfo{}, err
	}
	var found *backup.Backup
	err = atomicfile.Write(b.Path, atomicfile.Options{Mode: 0o600, Secret: true, Lock: true}, func(f *os.File) error {
		err := copyEncrypted(f, stream, keys)
		if err == nil {
			_, err = f.Seek(0, io.SeekStart)
		}
		if err == nil {
			found, err = backup.Read(f, keys)
		}
		return err
	})
	if err != nil {
		return BackupInfo{}, err
	}
	return b.Source().newInfo(found), nil
}

// CheckReplaceable returns an error if b.Path exists and is neither a backup nor an
// empty file.
func (b BackupFile) CheckReplaceable() error {
	if !isReplaceable(b.Path) {
		return fmt.Errorf("%s exists and is not a backup; choose another file name", b.Path)
	}
	return nil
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
