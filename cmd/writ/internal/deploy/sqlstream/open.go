package sqlstream

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
)

// refusedStarts are the first bytes of files that need another program first.
var refusedStarts = map[string]string{
	"\xff\xfe":         "is UTF-16; convert it to UTF-8",
	"\xfe\xff":         "is UTF-16; convert it to UTF-8",
	"PK\x03\x04":       "is a ZIP archive; unpack it",
	"BZh":              "is compressed with bzip2; decompress it",
	"\xfd7zXZ":         "is compressed with xz; decompress it",
	"\x28\xb5\x2f\xfd": "is compressed with zstd; decompress it",
}

// Open returns the content of a file without gzip compression and byte order mark.
// isArchive says that it has pg_dump's custom or tar format.
func Open(file io.Reader) (content io.Reader, isArchive bool, _ error) {
	r := bufio.NewReaderSize(file, bufferSize)
	head, err := r.Peek(8)
	startsWith := func(prefix string) bool { return bytes.HasPrefix(head, []byte(prefix)) }

	switch {
	case err != nil && err != io.EOF:
		return nil, false, err
	case len(head) == 0:
		return nil, false, errors.New("the input is empty")
	case startsWith("\x1f\x8b"):
		unzipped, err := gzip.NewReader(r)
		if err != nil {
			return nil, false, explainGzipError(err)
		}
		return Open(gzipReader{unzipped})
	case startsWith("\ufeff"):
		_, err := r.Discard(len("\ufeff"))
		return r, false, err
	}

	for prefix, reason := range refusedStarts {
		if startsWith(prefix) {
			return nil, false, errors.New("the input " + reason)
		}
	}
	return r, startsWith("PGDMP") || startsWith("toc.dat\x00"), nil
}

type gzipReader struct{ io.Reader }

func (r gzipReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil && err != io.EOF {
		err = explainGzipError(err)
	}
	return n, err
}

func explainGzipError(err error) error {
	return fmt.Errorf("%w or damaged: decompress it: %w", errCutOff, err)
}
