// Package backup is the format of a cluster backup:
//
//	writ backup 1
//	the Header, one line of JSON
//	the SHA-256 of that line, in hexadecimal
//	the state as package store saves it, which ends with its own SHA-256
//
// An encrypted backup is the same inside a stream of package seal.
package backup

import (
	"bufio"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/seal"
	"github.com/writ-dev/writ/cluster/store"
)

const (
	magic   = "writ backup "
	format  = 1
	maxLine = 1 << 20
)

// Header is everything in a backup except the objects.
type Header struct {
	Created time.Time `json:"created"`
	// Version is that of the server.
	Version string `json:"version"`
	// Revision is set by Write.
	Revision    uint64      `json:"revision"`
	Credentials auth.Shared `json:"credentials"`
}

// Write writes an unencrypted backup.
func Write(w io.Writer, h Header, state store.Snapshot) error {
	h.Revision = state.Revision()
	line, err := json.Marshal(h)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintf(w, "%s%d\n%s\n%x\n", magic, format, line, sha256.Sum256(line)); err != nil {
		return err
	}
	return state.Save(w)
}

// HasMagic reports whether r begins like a backup, encrypted or not.
func HasMagic(r io.Reader) bool {
	start, _ := bufio.NewReader(r).Peek(len(magic))
	return string(start) == magic || seal.IsStream(start)
}

// Read verifies and loads a backup. It must be encrypted if and only if keys is set.
func Read(r io.Reader, keys *seal.Ring) (h Header, _ *store.Store, err error) {
	if keys != nil {
		var encrypted bool
		if r, encrypted, err = keys.NewReader(r); err != nil {
			return h, nil, err
		} else if !encrypted {
			return h, nil, errors.New("the file is not encrypted; omit --key-file")
		}
	}
	in := bufio.NewReaderSize(r, maxLine)
	if err := readFormat(in); err != nil {
		return h, nil, err
	}
	state := store.New(store.Options{})
	if h, err = readHeader(in); err == nil {
		err = state.Restore(in)
	}
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return h, nil, errors.New("the backup is truncated; copy it again or use another")
	case err != nil:
		return h, nil, fmt.Errorf("the backup is corrupt (%w); copy it again or use another", err)
	case h.Revision != state.View().Revision():
		return h, nil, errors.New("the backup is corrupt: its header belongs to another backup")
	}
	return h, state, nil
}

func readFormat(in *bufio.Reader) error {
	line, err := in.ReadSlice('\n')
	text, ok := strings.CutPrefix(string(line), magic)
	version, invalid := strconv.Atoi(strings.TrimSuffix(text, "\n"))
	switch {
	case err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, bufio.ErrBufferFull):
		return err
	case len(line) == 0:
		return errors.New("the file is empty")
	case seal.IsStream(line):
		return errors.New("the backup is encrypted; pass its key file with --key-file")
	case !ok && strings.HasPrefix(text, "\x1f\x8b"):
		return errors.New("the file is compressed with gzip; decompress it first")
	case ok && strings.Contains(text, "\r"):
		return errors.New("the backup's line endings were converted; copy it again as a binary file")
	case !ok || invalid != nil:
		return errors.New("the file is not a Writ backup; create one with 'writ backup'")
	case version != format:
		return fmt.Errorf("the backup has format %d, but this version reads format %d; use the version of Writ that wrote it", version, format)
	}
	return nil
}

func readHeader(in *bufio.Reader) (h Header, _ error) {
	line, err := in.ReadSlice('\n')
	if err != nil {
		return h, err
	}
	want, invalid := fmt.Sprintf("%x\n", sha256.Sum256(line[:len(line)-1])), json.Unmarshal(line, &h)
	sum, err := in.ReadSlice('\n')
	if err != nil {
		return h, err
	}
	if string(sum) != want {
		return h, errors.New("header checksum mismatch")
	}
	return h, invalid
}
