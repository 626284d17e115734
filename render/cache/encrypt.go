package cache

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/writ-dev/writ/internal/atomicfile"
)

// minSecret is the length of a 128-bit secret in base32.
const minSecret = 26

// OpenEncrypted is Open for results that may hold Secrets. Entries and their
// digests are keyed by the random secret in keyFile, which is created if needed
// and belongs outside dir: a copy of dir then neither reveals a value nor
// confirms a guess. Losing the file only empties the cache.
func OpenEncrypted(dir, build, keyFile string) (*Cache, error) {
	secret, err := os.ReadFile(keyFile)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(secret) < minSecret {
		secret = []byte(rand.Text())
		// Of concurrent first runs the last wins, and the others' entries are never found again.
		err = atomicfile.WriteFile(keyFile, secret, atomicfile.Options{Mode: 0o600, Secret: true, InheritOwner: true})
	}
	if err != nil {
		return nil, fmt.Errorf("open cache key: %w", err)
	}
	c, err := Open(dir, string(secret)+build)
	if err == nil {
		c.encrypted = true
	}
	return c, err
}

// entryCipher encrypts the entries of one question. The question, and so every
// input, is part of its key. The zero value encrypts nothing.
type entryCipher struct {
	key  [sha256.Size]byte
	aead cipher.AEAD
}

func (c *Cache) newCipher(question string) (e entryCipher, err error) {
	if !c.encrypted {
		return e, nil
	}
	e.key = c.hashQuestion("cipher", question)
	block, err := aes.NewCipher(e.key[:])
	if err == nil {
		e.aead, err = cipher.NewGCMWithRandomNonce(block)
	}
	return e, err
}

// encrypt returns the parts to store in place of the given ones: as many as
// there were, or one.
func (e entryCipher) encrypt(parts ...[]byte) [][]byte {
	if e.aead == nil {
		return parts
	}
	size := e.aead.Overhead()
	for _, part := range parts {
		size += len(part)
	}
	b := make([]byte, 0, size)
	for _, part := range parts {
		b = append(b, part...)
	}
	return [][]byte{e.aead.Seal(b[:0], nil, b, nil)}
}

// decrypt overwrites b.
func (e entryCipher) decrypt(b []byte) ([]byte, error) {
	if e.aead == nil {
		return b, nil
	}
	return e.aead.Open(b[:0], nil, b, nil)
}

// maskState keys the digest of the files that were read, which may hold passwords.
func (e entryCipher) maskState(state uint64) uint64 {
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(e.key[:], state))
	return binary.BigEndian.Uint64(sum[:])
}
