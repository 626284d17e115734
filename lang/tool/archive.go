package tool

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"strings"
)

// rewriteArchive passes each file of a packaged chart through rewrite, with its path in
// the chart. It relies on inspectArchive to have enforced the limits.
func rewriteArchive(data []byte, rewrite func(name string, content []byte) ([]byte, error)) ([]byte, error) {
	stream, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}

	var out bytes.Buffer
	packed, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed) // the level is valid
	from, to := tar.NewReader(stream), tar.NewWriter(packed)
	for {
		header, err := from.Next()
		if errors.Is(err, io.EOF) {
			err = errors.Join(to.Close(), packed.Close())
			return out.Bytes(), err
		} else if err != nil {
			return nil, err
		}
		if header.Typeflag != tar.TypeReg {
			continue
		}

		content, err := io.ReadAll(from)
		if err != nil {
			return nil, err
		}
		_, name, _ := strings.Cut(header.Name, "/")
		if content, err = rewrite(name, content); err != nil {
			return nil, err
		}

		if err := to.WriteHeader(&tar.Header{Name: header.Name, Mode: 0o644, Size: int64(len(content))}); err != nil {
			return nil, err
		}
		if _, err := to.Write(content); err != nil {
			return nil, err
		}
	}
}
