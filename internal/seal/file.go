package seal

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"

	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/shellword"
)

// CreateFile makes a key file with one new key. It replaces none.
func CreateFile(path string) (ID, error) {
	k := randomKey()
	o := atomicfile.Options{Mode: 0o600, InheritOwner: true, Exclusive: true}
	if err := atomicfile.WriteFile(path, encodeKeys([]key{k}), o); err != nil {
		return ID{}, fmt.Errorf("create key file: %w", err)
	}
	return k.id, nil
}

// OpenOrCreateFile reads a key file, or makes it.
func OpenOrCreateFile(path string) (*Ring, error) {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if _, err := CreateFile(path); err != nil {
			return nil, err
		}
	}
	return OpenFile(path)
}

// Rotate puts a new key in front of those of a file.
func Rotate(path string) (ID, error) {
	s, err := readFile(path)
	if err != nil {
		return ID{}, err
	}
	k := randomKey()
	return k.id, replace(path, append([]key{k}, s.keys...))
}

// Prune takes all keys but the first out of a file, and returns how many. in names
// the key that everything is sealed with, which must be the first.
func Prune(path, in string) (int, error) {
	s, err := readFile(path)
	if err != nil || len(s.keys) == 1 {
		return 0, err
	}
	if first := s.keys[0].id.String(); first != in {
		return 0, fmt.Errorf("prune key file %s: older keys are still needed until all data is encrypted with the first key, %s", path, first)
	}
	return len(s.keys) - 1, replace(path, s.keys[:1])
}

func randomKey() key {
	secret := make([]byte, keySize)
	_, _ = rand.Read(secret) // never fails, see crypto/rand
	return newKey(secret)
}

func replace(path string, keys []key) error {
	if err := atomicfile.WriteFile(path, encodeKeys(keys), atomicfile.Options{Mode: 0o600, Secret: true}); err != nil {
		return fmt.Errorf("replace key file: %w", err)
	}
	return nil
}

// checkMode refuses a key file that others can read.
func checkMode(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("read key file: %w", err)
	}
	if mode := info.Mode().Perm(); runtime.GOOS != "windows" && mode&0o077 != 0 {
		return fmt.Errorf("key file %s: readable by other users (mode %04o); run: chmod 600 %s", path, mode, shellword.Quote(path))
	}
	return nil
}
