package bundler

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
)

// Bounds on the packages of a module together.
const (
	maxFiles = 200_000
	maxBytes = 4 << 30
)

// errNoFile says that a name leads to no file: there jb stops to count, and
// takes what it has for the sum.
var errNoFile = errors.New("not a file")

// packageHash is the checksum of a package. It can undo what a checkout has changed.
type packageHash struct {
	hash.Hash
	omitsAppleDouble, convertsToLF bool
	// hasConverted is set once a file's line endings were converted.
	hasConverted bool
	buffer       [32 << 10]byte
}

// addFile returns the number of bytes that it read.
func (h *packageHash) addFile(file io.Reader) (int64, error) {
	if !h.convertsToLF {
		return io.CopyBuffer(h, file, h.buffer[:])
	}

	data, err := io.ReadAll(io.LimitReader(file, lang.MaxFileSize))
	if err != nil {
		return 0, err
	}

	size := len(data)
	if !lang.IsBinary(data) {
		data = lang.ConvertToLF(data)
	}
	h.hasConverted = h.hasConverted || len(data) < size
	h.Write(data)

	rest, err := io.Copy(h, file)
	return int64(size) + rest, err
}

// findMatchingSums returns the sums of a package as it is or, unless they include want,
// without AppleDouble files and CRLF line endings. If nothing matches, it returns the
// first, and whether the package has such line endings.
func (v *verifier) findMatchingSums(dir, want string) (sums []string, hasCRLF bool, err error) {
	files := v.files
	size := v.bytes

	for _, h := range []*packageHash{{}, {omitsAppleDouble: true}, {omitsAppleDouble: true, convertsToLF: true}} {
		// The package counts once toward the limits.
		v.files = files
		v.bytes = size

		h.Hash = sha256.New()
		attempt, err := v.sums(dir, h)
		if err != nil || slices.Contains(attempt, want) {
			return attempt, false, err
		}

		if sums == nil {
			sums = attempt
		}
		hasCRLF = h.hasConverted
	}
	return sums, hasCRLF, nil
}

// sums are the sums of the first files of a package, of none at first and of all at
// last, as jb computes them: the base64 of the SHA-256 of the content of the files, one
// after the other, in the order of their names, directory by directory. Neither names
// nor modes are part of it.
func (v *verifier) sums(dir string, h *packageHash) ([]string, error) {
	sums, err := v.tree(dir, h, []string{text(h)})
	if errors.Is(err, errNoFile) {
		err = nil
	}
	return sums, err
}

func text(h hash.Hash) string { return base64.StdEncoding.EncodeToString(h.Sum(nil)) }

func (v *verifier) tree(dir string, h *packageHash, sums []string) ([]string, error) {
	entries, err := fs.ReadDir(v.fs, dir)
	if err != nil {
		return sums, err
	}
	v.read[dir+"/"] = lang.Listing(dir, entries, nil)
	for _, e := range entries {
		name := path.Join(dir, e.Name())
		if h.omitsAppleDouble && !e.IsDir() && lang.IsAppleDouble(name) {
			continue
		}

		if e.IsDir() {
			sums, err = v.tree(name, h, sums)
		} else if err = v.content(name, e.Type(), h); err == nil {
			sums = append(sums, text(h))
		}
		if err != nil {
			return sums, err
		}
	}
	return sums, nil
}

// list notes that the names in a directory matter.
func (v *verifier) list(dir string) {
	r := lang.Read{File: dir + "/"}
	r.SHA256 = r.Again(v.fs, nil)
	v.read[r.File] = r
}

// content adds a file whose directory says that it is of a type.
func (v *verifier) content(name string, of fs.FileMode, h *packageHash) error {
	if v.files++; v.files > maxFiles {
		return fmt.Errorf("there are more than %d files", maxFiles)
	}
	if of&fs.ModeSymlink != 0 {
		info, err := fs.Stat(v.fs, name)
		if errors.Is(err, fs.ErrNotExist) {
			return errNoFile // a link that leads nowhere
		}
		if err != nil {
			return err
		}
		if info.IsDir() {
			return errNoFile // a link to a directory
		}
		of = info.Mode()
	}
	if !of.IsRegular() {
		return fmt.Errorf("%s is not a regular file", name)
	}
	f, err := v.fs.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	own := sha256.New()
	n, err := h.addFile(io.TeeReader(io.LimitReader(f, maxBytes), own))
	if err != nil {
		return err
	}
	if v.bytes += n; v.bytes >= maxBytes {
		return fmt.Errorf("there are more than %d MiB", maxBytes>>20)
	}
	v.read[name] = lang.Read{File: name, SHA256: hex.EncodeToString(own.Sum(nil))}
	return nil
}
