//go:build !linux

package image

import (
	"context"
	"errors"
	"io"
)

func applyLayer(context.Context, io.Reader, string) error {
	return errors.New("unpacking an image needs Linux")
}
