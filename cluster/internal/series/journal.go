package series

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"os"

	"github.com/prometheus/prometheus/tsdb/record"
)

const (
	frameHeader = 8
	maxRecord   = 256 << 20
)

// journal has all that the head was given. It is not synced, so a power cut loses its end.
type journal struct {
	path string
	file *os.File
}

func (j *journal) add(series []record.RefSeries, samples []record.RefSample) (err error) {
	if j.file == nil {
		if j.file, err = os.OpenFile(j.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600); err != nil {
			return err
		}
	}
	var encoder record.Encoder
	var out []byte
	if len(series) > 0 {
		out = appendFrame(out, encoder.Series(series, nil))
	}
	_, err = j.file.Write(appendFrame(out, encoder.Samples(samples, nil)))
	return err
}

func appendFrame(out, body []byte) []byte {
	out = binary.BigEndian.AppendUint32(out, uint32(len(body)))
	return append(binary.BigEndian.AppendUint32(out, crc32.ChecksumIEEE(body)), body...)
}

var errUnreadJournal = errors.New("read the journal")

// replay fills an empty head, and cuts the file off at the first incomplete record.
func (j *journal) replay(h *head) error {
	f, err := os.Open(j.path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("%w: %w", errUnreadJournal, err)
	}

	valid, err := replayFrames(bufio.NewReader(f), h)
	if err != nil {
		return errors.Join(fmt.Errorf("%w: %w", errUnreadJournal, err), f.Close())
	}
	if err := errors.Join(f.Close(), os.Truncate(j.path, valid)); err != nil {
		return fmt.Errorf("repair %s: %w", j.path, err)
	}
	return nil
}

// replayFrames returns the length of the records that it could apply. An error is
// the reader's, so the rest may be intact.
func replayFrames(r io.Reader, h *head) (valid int64, _ error) {
	decoder := record.NewDecoder(nil, slog.New(slog.DiscardHandler))
	for {
		var header [frameHeader]byte
		if _, err := io.ReadFull(r, header[:]); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return valid, nil
		} else if err != nil {
			return valid, err
		}

		body, err := io.ReadAll(io.LimitReader(r, int64(min(binary.BigEndian.Uint32(header[:]), maxRecord))))
		if err != nil || crc32.ChecksumIEEE(body) != binary.BigEndian.Uint32(header[4:]) || !applyRecord(&decoder, body, h) {
			return valid, err
		}
		valid += frameHeader + int64(len(body))
	}
}

func applyRecord(decoder *record.Decoder, body []byte, h *head) bool {
	if decoder.Type(body) == record.Series {
		series, err := decoder.Series(body, nil)
		if err != nil || len(series) == 0 || int(series[0].Ref) != len(h.series) {
			return false
		}
		for _, s := range series {
			h.create(s.Labels)
		}
		return true
	}
	samples, err := decoder.Samples(body, nil)
	for _, s := range samples {
		if uint64(s.Ref) >= uint64(len(h.series)) {
			return false
		}
		h.append(h.series[s.Ref], s.T, s.V)
	}
	return err == nil
}

func (j *journal) reset() error {
	_ = j.close() // its content is not needed
	if err := os.Remove(j.path); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

func (j *journal) close() error {
	if j.file == nil {
		return nil
	}
	defer func() { j.file = nil }()
	return j.file.Close()
}
