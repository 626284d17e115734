//go:build !linux

package localvolume

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/writ-dev/writ/internal/section"
)

const bufferSize = 0

func packTree(context.Context, io.Writer, string) (treeSummary, error) {
	return treeSummary{}, errors.ErrUnsupported
}

func unpackTree(io.Reader, *os.Root) error { return errors.ErrUnsupported }

func createFile(*os.Root, string, io.Reader, []byte) error { return errors.ErrUnsupported }

func copyOwner(*section.Dump, string) {}

type spool struct {
	neededBytes       int64
	hasUntrackedFiles bool
}

func openSpool(context.Context, spoolOptions) (*spool, error) { return nil, errors.ErrUnsupported }

func (*spool) copyLive(context.Context) error { return errors.ErrUnsupported }

func (*spool) copyPaused(context.Context) error { return errors.ErrUnsupported }

func (*spool) pack(io.Writer, int) (treeSummary, error) { return treeSummary{}, errors.ErrUnsupported }

func (*spool) close() {}
