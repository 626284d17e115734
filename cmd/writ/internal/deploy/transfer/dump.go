package transfer

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/sqlstream"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/sleep"
)

// Dump writes the data of an instance. It replaces a file only with a whole dump.
func Dump(ctx context.Context, ui *terminal.Printer, site Site, o Options) (*Result, error) {
	signal.Ignore(syscall.SIGPIPE) // a closed pipe must not prevent the cleanup

	s, err := prepareSession(ctx, ui, site, "dump", o)
	if err != nil {
		return nil, err
	}
	defer s.close(ctx)

	if err := s.requireSameProvider("dump"); err != nil {
		return nil, err
	}

	if o.File != "-" {
		if err := git.Exclude(ctx, o.File); err != nil {
			return nil, err
		}
	}

	err = writeOutput(o.File, s.ui.Out, func(w io.Writer) error {
		if err := s.start(ctx, o.Timeout); err != nil {
			return err
		}
		return s.copyDump(ctx, w)
	})
	if err != nil {
		return nil, fmt.Errorf("dump %s: %w", o.Instance, err)
	}

	s.ui.Step("dumped", "%s of instance %s", formatSize(s.result.Bytes), o.Instance)
	return &s.result, nil
}

func writeOutput(path string, stdout io.Writer, fill func(io.Writer) error) error {
	if path == "-" {
		return fill(stdout)
	}

	var fillError error
	err := atomicfile.Write(path, atomicfile.Options{Mode: 0o600, Secret: true}, func(file *os.File) error {
		stopSyncing := syncMeanwhile(file)
		buffered := bufio.NewWriterSize(file, 1<<20)
		if strings.HasSuffix(path, ".gz") {
			zipped := gzip.NewWriter(buffered)
			fillError = cmp.Or(fill(zipped), zipped.Close())
		} else {
			fillError = fill(buffered)
		}

		fillError = cmp.Or(fillError, buffered.Flush(), stopSyncing())
		return fillError
	})

	switch {
	case atomicfile.IsDiskFull(err):
		return fmt.Errorf("the disk of %s is full, so the file was not written; free some space, or choose another place", path)
	case fillError != nil:
		return fmt.Errorf("%w; %s was not written", fillError, path)
	}
	return err
}

// syncMeanwhile lets the disk work while a file is written, so that the last sync is short. stop
// returns any failure, because a later sync would not report it again.
func syncMeanwhile(file *os.File) (stop func() error) {
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
		return func() error { return err }
	}

	ctx, cancel := context.WithCancel(context.Background())
	result := make(chan error, 1)
	go func() {
		var err error
		for err == nil && sleep.For(ctx, 250*time.Millisecond) {
			err = file.Sync()
		}
		result <- err
	}()

	return func() error {
		cancel()
		return <-result
	}
}

func (s *session) copyDump(ctx context.Context, output io.Writer) (err error) {
	var written meter
	defer written.showProgress(ctx, s.ui, "dumping")()
	output = io.MultiWriter(output, &written)

	if s.tools.Format == api.FormatMySQL { // its tool has no option to omit definers
		dump := startPipe(func(w io.Writer) error { return s.copyWholeOutput(ctx, s.tools.Dump, nil, w) })
		defer dump.Close()
		_, err = sqlstream.Rewrite(output, dump, s.tools.Format)
	} else {
		err = s.copyWholeOutput(ctx, s.tools.Dump, nil, output)
	}

	s.result.Bytes = written.Load()
	return err
}

// copyWholeOutput runs a tool. A runtime can report success and lose the end of the output, so
// a random mark follows it. The last lines are withheld until then, because they say that a dump is complete.
func (s *session) copyWholeOutput(ctx context.Context, tool []string, input io.Reader, output io.Writer) error {
	mark := rand.Text()
	script := `"$@" && printf ` + mark
	if input != nil {
		script += drainScript
	}

	w := &withholder{output: output, size: 512}
	log, err := s.runCommand(ctx, buildShellCommand(script, tool...), input, w)
	if err != nil && strings.Contains(log, "version") {
		return fmt.Errorf("%w; --image selects the tools of another version", err)
	}
	if err != nil {
		return err
	}

	rest, isWhole := bytes.CutSuffix(w.held, []byte(mark))
	if !isWhole {
		return errors.New("the end of the stream was lost on its way from the pod; try again")
	}
	if log != "" {
		s.ui.Warnf("%s", log)
	}
	_, err = output.Write(rest)
	return err
}
