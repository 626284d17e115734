//go:build !linux

package localvolume

import (
	"errors"
	"io"
	"os"

	"github.com/writ-dev/writ/cluster/section"
)

const bufferSize = 0

func packTree(io.Writer, string) (int64, int, error) { return 0, 0, errors.ErrUnsupported }

func unpackTree(io.Reader, *os.Root) error { return errors.ErrUnsupported }

func createFile(*os.Root, string, io.Reader, []byte) error { return errors.ErrUnsupported }

func copyOwner(*section.Dump, string) {}
