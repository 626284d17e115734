package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/cluster/atomicfile"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/cluster/internal/backup"
	"github.com/writ-dev/writ/cluster/store"
)

// restoringMarker keeps a server from starting on the remains of a killed restore.
// The data directory may be a mount point, so it cannot be renamed into place.
const restoringMarker = "restoring"

// Restore makes o.Data, which must be absent or empty, a cluster of one server with
// the backup's objects and CA. Of the other options it uses only EncryptionKeyFile.
func (b BackupFile) Restore(o Options) (BackupInfo, error) {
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
	header, state, err := b.loadState()
	if err == nil {
		if err = s.importState(header.Credentials, state); err != nil && absent {
			_ = os.Remove(o.Data)
		}
	}
	if err != nil {
		return BackupInfo{}, fmt.Errorf("restore %s: %w", b.Path, err)
	}
	return b.newInfo(header), nil
}

func (b BackupFile) loadState() (backup.Header, *store.Store, error) {
	keys, err := b.openKeys()
	if err != nil {
		return backup.Header{}, nil, err
	}
	f, err := os.Open(b.Path)
	if err != nil {
		return backup.Header{}, nil, err
	}
	defer f.Close()
	return backup.Read(f, keys)
}

// importState fills an empty data directory, and empties it again on failure.
func (s *Server) importState(credentials auth.Shared, state *store.Store) error {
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
		err = credentials.Write(s.pkiDir())
	}
	if err == nil {
		err = consensus.Import(consensus.Options{Dir: s.raftDir(), Store: state, Keys: keys})
	}
	if err == nil {
		err = atomicfile.SyncTree(s.o.Data)
	}
	if err != nil {
		if left := errors.Join(os.RemoveAll(s.raftDir()), os.RemoveAll(s.pkiDir()), os.RemoveAll(filepath.Join(s.o.Data, defaultKeyFile))); left != nil {
			return errors.Join(err, left)
		}
	}
	return errors.Join(err, atomicfile.Remove(marker))
}

func (s *Server) checkRestoreFinished() error {
	if _, err := os.Stat(filepath.Join(s.o.Data, restoringMarker)); err == nil {
		return fmt.Errorf("the restore into %s has not finished; if it was interrupted, empty the directory and run 'writ restore' again", s.o.Data)
	}
	return nil
}

// Recover makes the stopped server of o.Data a cluster of one, after its quorum is
// lost for good, and returns the last revision that it had. It calls confirm before
// it changes anything. Of the other options it uses only EncryptionKeyFile.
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
