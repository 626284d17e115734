package backups

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/section"
)

func TestNoticesArePrintedAndTheStreamIsUnchanged(t *testing.T) {
	stream := bytes.NewBufferString(volumesMagic)
	out := section.NewWriter(stream)
	_ = out.Begin(section.Header{Kind: section.Objects}) // Close repeats an error.
	_, _ = out.Write(make([]byte, 3<<20))
	_ = out.End(section.Trailer{})
	_ = out.Begin(section.Header{Kind: section.Volume, Notice: "no room"})
	headerEnd := stream.Len()
	_ = out.End(section.Trailer{})
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}

	const warning = "warning: no room\n"
	for name, test := range map[string]struct{ stream, printed string }{
		"complete":         {stream.String(), warning},
		"up to the header": {stream.String()[:headerEnd], warning},
		"cut header":       {stream.String()[:headerEnd-1], ""},
		"damaged":          {volumesMagic + strings.Repeat("x", 100), ""},
		"older server":     {"writ backup 1\n{}", ""},
		"empty":            {"", ""},
	} {
		var printed strings.Builder
		lost := errors.New("connection lost")
		open := printNotices(&terminal.Printer{Err: &printed}, func(context.Context) (io.ReadCloser, error) {
			return io.NopCloser(io.MultiReader(strings.NewReader(test.stream), iotest.ErrReader(lost))), nil
		})
		r, err := open(t.Context())
		if err != nil {
			t.Fatal(err)
		}

		passed, err := io.ReadAll(r)
		if string(passed) != test.stream || err != lost || printed.String() != test.printed {
			t.Errorf("%s: passed %d of %d bytes and printed %q: %v", name, len(passed), len(test.stream), &printed, err)
		}
	}
}

func TestSilenceIsExplained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var printed strings.Builder
		stream, sender := io.Pipe()
		r, err := printNotices(&terminal.Printer{Err: &printed}, func(context.Context) (io.ReadCloser, error) { return stream, nil })(t.Context())
		check(t, err)

		time.AfterFunc(time.Minute, func() { sender.Close() })
		_, err = io.ReadAll(r)
		check(t, err)

		synctest.Wait()
		if strings.Count(printed.String(), "another backup") != 1 {
			t.Errorf("printed %q", &printed)
		}
	})
}
