package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/sqlstream"
)

// Load fills an empty instance from a dump or a file of SQL.
func Load(ctx context.Context, ui *terminal.Printer, site Site, o Options) (_ *Result, err error) {
	file := os.Stdin
	if o.File != "-" {
		if file, err = os.Open(o.File); err != nil {
			return nil, err
		}
		defer file.Close()
	}

	s, err := prepareSession(ctx, ui, site, "load", o)
	if err != nil {
		return nil, err
	}
	defer s.close(ctx)

	if s.otherProvider != "" {
		s.ui.Step("note", "the cluster uses %s until the next apply", s.otherProvider)
	}
	if err := s.start(ctx, o.Timeout); err != nil {
		return nil, err
	}

	summary, err := s.loadFile(ctx, file)
	if err != nil {
		return nil, fmt.Errorf("load %s into %s: %w", file.Name(), o.Instance, err)
	}

	s.result.Omitted = summary.Omitted
	for _, description := range slices.Sorted(maps.Keys(summary.Omitted)) {
		s.ui.Step("omitted", "%s (%d)", description, summary.Omitted[description])
	}
	if !summary.IsDump {
		s.ui.Step("note", "the input lacks the comments that start and end a dump, so it is unknown whether it was whole")
	}
	s.ui.Step("loaded", "%s into instance %s", formatSize(s.result.Bytes), o.Instance)
	return &s.result, nil
}

// inputError is a fault of the file. The load command's messages only follow from it.
type inputError struct{ error }

// loadFile lets the load command commit only if the file was whole and every byte has arrived.
func (s *session) loadFile(ctx context.Context, file io.Reader) (sqlstream.Summary, error) {
	var sent meter
	defer sent.showProgress(ctx, s.ui, "loading")()

	finished := make(chan sqlstream.Summary, 1)
	input := startPipe(func(w io.Writer) error {
		summary, err := s.convertInput(ctx, io.MultiWriter(w, &sent), file)
		if err != nil {
			return inputError{err}
		}
		finished <- summary
		return nil
	})
	defer input.Close()

	// An interruption ends the input, and leaves the command some time to undo its changes.
	patient, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		input.Close()
		time.AfterFunc(cleanupTimeout, cancel)
	})()

	var received tail
	_, err := s.runCommand(patient, buildShellCommand(receiveScript), input, io.MultiWriter(&received, closeOnWrite{input}))
	switch {
	case ctx.Err() != nil:
		err = inputError{errInterrupted}
	case err == nil && (len(finished) == 0 || received.String() != fmt.Sprint(sent.Load())):
		err = errors.New("a part of the input did not reach the pod; try again")
	}

	if err := s.finishLoad(patient, err); err != nil {
		return sqlstream.Summary{}, err
	}
	s.result.Bytes = sent.Load()
	return <-finished, nil
}

// convertInput writes a file in the form that the load command takes.
func (s *session) convertInput(ctx context.Context, w io.Writer, file io.Reader) (sqlstream.Summary, error) {
	if s.tools.Format == "" {
		_, err := io.Copy(w, file)
		return sqlstream.Summary{}, err
	}

	content, isArchive, err := sqlstream.Open(file)
	switch {
	case err != nil:
		return sqlstream.Summary{}, err
	case !isArchive:
		return sqlstream.Rewrite(w, content, s.tools.Format)
	case len(s.tools.Unpack) == 0:
		return sqlstream.Summary{}, errors.New("the input is an archive of pg_dump, which the instance's class cannot read")
	}

	unpacked := startPipe(func(w io.Writer) error {
		if err := s.copyWholeOutput(ctx, s.tools.Unpack, content, w); err != nil {
			return fmt.Errorf("the archive is cut off, damaged or too new: %w", err)
		}
		return nil
	})
	defer unpacked.Close()
	return sqlstream.Rewrite(w, unpacked, s.tools.Format)
}

// finishLoad waits for the load command, which commits only if sendError is nil.
func (s *session) finishLoad(ctx context.Context, sendError error) error {
	verdict := "commit"
	if sendError != nil {
		verdict = "abort"
	}

	var status tail
	log, err := s.runCommand(ctx, buildShellCommand(finishScript, verdict), nil, &status)
	switch {
	case err != nil || status.String() == "":
		return errors.Join(sendError, err, errors.New("the result is unknown, because the pod did not report it; look at the database before you use it"))
	case sendError == nil && status.String() == "0":
		if log != "" {
			s.ui.Warnf("%s", log)
		}
		return nil
	case log == "":
		return cmp.Or(sendError, fmt.Errorf("the load command ended with status %s", status.String()))
	case errors.As(sendError, new(inputError)):
		return fmt.Errorf("%w; the load was abandoned, for which the tools report:\n%s", sendError, log)
	}
	return errors.New(log)
}
