//go:build !linux

package image

import (
	"context"
	"errors"
	"io"
)

func applyLayer(context.Context, io.Reader, string, bool) error {
	return errors.New("unpacking an image needs Linux")
}

func linkTree(context.Context, string, string) error { return errCannotShare }
