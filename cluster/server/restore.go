package server

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/cluster/internal/backup"
	"github.com/writ-dev/writ/cluster/internal/hold"
	"github.com/writ-dev/writ/cluster/internal/imagestore"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/seal"
	"github.com/writ-dev/writ/internal/section"
)

// restoringMarker keeps a server from starting on the remains of a killed restore.
// The data directory may be a mount point, so it cannot be renamed into place.
const restoringMarker = "restoring"

// Restore initializes o.Data, which must be absent or empty, as a single-server
// cluster with the backup's objects and CA. Of the other options, it uses only
// EncryptionKeyFile.
func (b BackupFile) Restore(o Options) (BackupInfo, error) { return b.RestoreWith(o, RestoreOptions{}) }

// RestoreOptions are the options of [BackupFile.RestoreWith].
type RestoreOptions struct {
	// NewNodes revokes the identities of all nodes, so that empty machines can join under their names.
	NewNodes bool
}

// RestoreWith is like [BackupFile.Restore], with options.
func (b BackupFile) RestoreWith(o Options, r RestoreOptions) (BackupInfo, error) {
	return b.Source().RestoreWith(o, r)
}

// RestoreWith is like [BackupFile.RestoreWith].
func (b BackupSource) RestoreWith(o Options, r RestoreOptions) (BackupInfo, error) {
	s := &Server{o: o}
	if err := s.checkRestoreFinished(); err != nil {
		return BackupInfo{}, err
	}
	entries, err := os.ReadDir(o.Data)
	absent := errors.Is(err, fs.ErrNotExist)
	if err != nil && !absent {
		return BackupInfo{}, err
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" }) {
		return BackupInfo{}, fmt.Errorf("%s is not empty; move it aside, or choose another directory with --data", o.Data)
	}
	var held hold.Result
	found, err := b.load()
	if err == nil {
		held, err = prepareBackup(found, r)
	}
	if err == nil {
		if err = s.importState(b, found); err != nil && absent {
			_ = os.Remove(o.Data)
		}
	}
	if err != nil {
		return BackupInfo{}, fmt.Errorf("restore %s: %w", b.Path, err)
	}

	info := b.newInfo(found)
	info.Held = held.Held
	info.Skipped = held.Skipped
	return info, nil
}

// importState fills an empty data directory, and empties it again on failure.
func (s *Server) importState(b BackupSource, found *backup.Backup) error {
	dir := atomicfile.Options{Mode: 0o700, InheritOwner: true}
	if err := atomicfile.MkdirAll(s.o.Data, dir); err != nil {
		return err
	}
	marker := filepath.Join(s.o.Data, restoringMarker)
	if err := atomicfile.Mkdir(marker, dir); err != nil {
		return err
	}
	// This fails if a server has begun to use the directory since it was checked.
	if err := atomicfile.Mkdir(s.raftDir(), dir); err != nil {
		return errors.Join(err, atomicfile.Remove(marker))
	}
	keys, err := s.openKeys()
	if err == nil {
		err = found.Credentials.Write(s.pkiDir())
	}
	if err == nil {
		err = consensus.Import(consensus.Options{Dir: s.raftDir(), Store: found.State, Keys: keys})
	}
	if err == nil && found.HasVolumes {
		err = b.read(func(r *sourceReader, keys *seal.Ring) error { return s.importImages(r, keys, found.Sections) })
	}
	if err == nil {
		err = atomicfile.SyncTree(s.o.Data)
	}
	if err != nil {
		if left := errors.Join(os.RemoveAll(s.raftDir()), os.RemoveAll(s.pkiDir()),
			os.RemoveAll(filepath.Join(s.o.Data, imagestore.Dir)), os.RemoveAll(filepath.Join(s.o.Data, defaultKeyFile))); left != nil {
			return errors.Join(err, left)
		}
	}
	return errors.Join(err, atomicfile.Remove(marker))
}

func (s *Server) importImages(r io.Reader, keys *seal.Ring, sections []backup.Section) error {
	in, err := backup.OpenSections(r, keys)
	images := imagestore.New(s.o.Data, nil)
	for _, saved := range sections {
		if err != nil || saved.Kind != section.Image {
			break
		}
		if _, err = in.Next(); err == nil && saved.Error == "" {
			var name imagestore.File
			if name, err = imagestore.ParseFile(saved.Name); err == nil {
				err = images.Write(name, in)
			}
		}
	}
	return err
}

func (s *Server) checkRestoreFinished() error {
	if _, err := os.Stat(filepath.Join(s.o.Data, restoringMarker)); err == nil {
		return fmt.Errorf("the restore into %s has not finished; if it was interrupted, empty the directory and run 'writ restore' again", s.o.Data)
	}
	return nil
}

// Recover turns the stopped server in o.Data into a single-server cluster, after its
// cluster has permanently lost quorum, and returns the server's last revision. It
// calls confirm before it changes anything, and stops if confirm returns an error. Of
// the other options, it uses only EncryptionKeyFile.
func Recover(o Options, confirm func() error) (revision uint64, _ error) {
	s := &Server{o: o}
	if err := s.checkRestoreFinished(); err != nil {
		return 0, err
	}
	if _, err := os.Stat(filepath.Join(s.raftDir(), "wal")); err != nil {
		return 0, fmt.Errorf("no server data in %s (%w); set --data to the directory of a surviving server", o.Data, errors.Unwrap(err))
	}
	keys, err := s.openKeys()
	if err != nil {
		return 0, err
	}
	if err := confirm(); err != nil {
		return 0, err
	}
	state := store.New(store.Options{})
	err = consensus.Recover(consensus.Options{Dir: s.raftDir(), Store: state, Keys: keys})
	return state.View().Revision(), err
}
