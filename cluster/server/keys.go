package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/seal"
	"github.com/writ-dev/writ/internal/shellword"
)

// keysEvery is how often the key file is looked at.
const keysEvery = 15 * time.Second

const defaultKeyFile = "encryption.key"

// keyFile returns the path of the keys that seal the data.
func (s *Server) keyFile() string {
	if s.o.EncryptionKeyFile != "" {
		return s.o.EncryptionKeyFile
	}
	return filepath.Join(s.o.Data, defaultKeyFile)
}

// openKeys reads the key file. The default one is made if absent, but not when
// there is data that was sealed with it.
func (s *Server) openKeys() (*seal.Ring, error) {
	path := s.keyFile()
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return seal.OpenFile(path)
	}
	if id, ok := consensus.SealedWith(s.raftDir()); ok {
		return nil, fmt.Errorf("the key file %s is missing, and the data in %s is encrypted with its key %s; restore the file", path, s.o.Data, id)
	}
	if s.o.EncryptionKeyFile != "" {
		return nil, fmt.Errorf("key file %s does not exist; create it with: writ key new %s", path, shellword.Quote(path))
	}
	if err := atomicfile.MkdirAll(s.o.Data, atomicfile.Options{Mode: 0o700}); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	return seal.OpenOrCreateFile(path)
}

// keepSealed seals all data with the first key of the key file: now if it is
// not, and whenever the file says otherwise. What fails is tried again.
func (s *Server) keepSealed(ctx context.Context, node *consensus.Node, keys *seal.Ring) error {
	ticker := time.NewTicker(keysEvery)
	defer ticker.Stop()
	stale := !node.Sealed()
	for {
		if stale {
			if err := node.Reseal(ctx); err != nil {
				if ctx.Err() == nil {
					s.o.Logger.Error("re-encrypt data with the first key", "error", err)
				}
			} else {
				stale = false
				s.o.Logger.Warn("all data is encrypted with the first key of the key file; remove older keys with: writ key prune "+shellword.Quote(s.keyFile())+" --data "+shellword.Quote(s.o.Data), "key", keys.Primary().String())
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		changed, err := keys.Reload(s.keyFile())
		if err != nil {
			s.o.Logger.Error("cannot reload the key file; keeping the current keys", "error", err)
		}
		stale = stale || changed
	}
}

// PruneKeys removes all keys but the first from an encryption key file, and returns
// the number removed. It returns an error if the server's data directory, data, may
// still need them.
func PruneKeys(file, data string) (int, error) {
	dir := raftDir(data)
	if _, err := os.Stat(dir); err != nil {
		return 0, fmt.Errorf("no server data in %s, so the keys in use are unknown; set the data directory with --data", data)
	}
	in, _ := consensus.SealedWith(dir)
	n, err := seal.Prune(file, in)
	if err != nil {
		return 0, fmt.Errorf("%w; run the server for %s until it logs that all data is encrypted with that key", err, data)
	}
	return n, nil
}

func (s *Server) raftDir() string { return raftDir(s.o.Data) }

func raftDir(data string) string { return filepath.Join(data, "raft") }
