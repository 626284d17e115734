package server

import (
	"io"
	"os"

	"github.com/writ-dev/writ/cluster/internal/backup"
	"github.com/writ-dev/writ/internal/seal"
)

// BackupSource is like [BackupFile], for reading a backup from any storage.
type BackupSource struct {
	// Path names the backup in messages and in [BackupInfo.File].
	Path string
	// KeyFile is the file with its encryption keys, or empty if it is not encrypted.
	KeyFile string
	// Open returns the backup from its start, and may be called several times. An error
	// from it or from its reader is reported as it is, and not as damage to the backup.
	Open func() (io.ReadCloser, error)
}

// Source returns a source that reads the file.
func (b BackupFile) Source() BackupSource {
	return BackupSource{Path: b.Path, KeyFile: b.KeyFile, Open: func() (io.ReadCloser, error) { return os.Open(b.Path) }}
}

// IsBackup reports whether r begins like a backup, encrypted or not.
func IsBackup(r io.Reader) (bool, error) {
	in := &sourceReader{from: r}
	if backup.HasMagic(in) {
		return true, nil
	}
	return false, in.failure
}

// NeedsOtherKeyFile reports whether the backup is known not to open with KeyFile. It reads
// only the start.
func (b BackupSource) NeedsOtherKeyFile() (needsOther bool) {
	_ = b.read(func(r *sourceReader, keys *seal.Ring) error { // Nothing is known of an unreadable backup.
		needsOther = backup.NeedsOtherKeys(r, keys)
		return nil
	})
	return needsOther
}

func (b BackupSource) read(use func(*sourceReader, *seal.Ring) error) error {
	keys, err := openBackupKeys(b.KeyFile)
	if err != nil {
		return err
	}
	from, err := b.Open()
	if err != nil {
		return err
	}
	defer from.Close()

	in := &sourceReader{from: from}
	return in.explain(use(in, keys))
}

// sourceReader remembers a failure of the storage, which decoders report as damage.
type sourceReader struct {
	from    io.Reader
	failure error
}

func (r *sourceReader) Read(p []byte) (int, error) {
	if r.failure != nil {
		return 0, r.failure
	}

	n, err := r.from.Read(p)
	if err != io.EOF {
		r.failure = err
	}
	return n, err
}

// explain replaces a decoder's error with the failure that caused it.
func (r *sourceReader) explain(err error) error {
	if err != nil && r.failure != nil {
		return r.failure
	}
	return err
}
