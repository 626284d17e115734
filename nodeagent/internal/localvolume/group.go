package localvolume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/section"
)

// sendGroup sends volumes that share pods, as they were at one moment.
func (c *Copier) sendGroup(ctx context.Context, out response, group []*corev1.PersistentVolume) {
	group = c.sendWhileUnused(ctx, out, group)
	if len(group) == 0 {
		return
	}

	err := c.sendSpooled(ctx, out, group)
	switch {
	case err == nil || ctx.Err() != nil:
	case isSpoolError(err):
		c.sendPaused(ctx, out, group, err)
	default:
		sendFailure(out, group, err)
	}
}

// sendSpooled copies the volumes locally, pauses their pods for the last changes, and sends
// the copy afterwards. If it returns an error, it has sent no valid section.
func (c *Copier) sendSpooled(ctx context.Context, out response, group []*corev1.PersistentVolume) error {
	o := spoolOptions{dir: c.dir, settleTime: c.settleTime, readSpare: func() (int64, error) { return c.host.ReadSpareBytes(c.dir) }}
	for _, v := range group {
		o.volumeDirs = append(o.volumeDirs, filepath.Join(c.dir, v.Name))
	}
	s, err := openSpool(ctx, o)
	if err != nil {
		return err
	}

	err = c.fillAndSend(ctx, out, group, s)
	s.close()

	if errors.Is(err, errDiskFilled) {
		if spare, readErr := o.readSpare(); readErr == nil {
			return fmt.Errorf("%w; %w", err, noRoomError{needed: s.neededBytes, spare: spare})
		}
	}
	return err
}

func (c *Copier) fillAndSend(ctx context.Context, out response, group []*corev1.PersistentVolume, s *spool) error {
	if err := s.copyLive(ctx); err != nil {
		return err
	}

	cause := api.PauseChanges
	if s.hasUntrackedFiles {
		cause = api.PauseFileSystem
	}
	p, err := c.pauseWriters(ctx, group, cause)
	if err != nil {
		return err
	}
	err = s.copyPaused(ctx)
	paused := p.resume()
	if err != nil {
		return err
	}

	for i, v := range group {
		var packErr error
		writeSection(out.Writer, section.Header{Name: v.Name}, func(w io.Writer) (section.Trailer, error) {
			var summary treeSummary
			summary, packErr = s.pack(w, i)
			return p.annotate(newTrailer(summary, ""), paused), packErr
		})

		// Once a volume is sent, the other volumes cannot be copied at a later moment.
		if i == 0 && isSpoolError(packErr) {
			return packErr
		}
	}
	return nil
}

// sendPaused pauses the pods for the whole transfer, because the spool has failed. The
// first header announces that before the pause.
func (c *Copier) sendPaused(ctx context.Context, out response, group []*corev1.PersistentVolume, spoolErr error) {
	cause, warning := c.explainFallback(spoolErr)
	var names []string
	for _, v := range group {
		names = append(names, volume.Describe(v))
	}
	notice := fmt.Sprintf("%.4000s: %s", strings.Join(names, ", "), warning)

	defer out.shortenTimeout()()
	var p *pause
	var pauseErr error
	for i, v := range group {
		h := section.Header{Name: v.Name}
		if i == 0 {
			h.Notice = notice
		}

		writeSection(out.Writer, h, func(w io.Writer) (section.Trailer, error) {
			if i == 0 {
				p, pauseErr = c.pauseWriters(ctx, group, cause)
			}
			if pauseErr != nil {
				return section.Trailer{}, pauseErr
			}

			summary, err := packTree(ctx, w, filepath.Join(c.dir, v.Name))
			return p.annotate(newTrailer(summary, warning), time.Since(p.start)), err
		})
	}

	if p != nil {
		p.resume()
	}
}

func (c *Copier) explainFallback(err error) (cause api.PauseCause, warning string) {
	problem, fix := "cannot make a local copy", "declare a dump"
	cause = api.PauseNoCopy
	if _, lacksRoom := errors.AsType[noRoomError](err); lacksRoom || errors.Is(err, errDiskFilled) {
		problem, fix = "has no room for a local copy", "free space on the file system of "+c.dir+", or declare a dump"
		cause = api.PauseNoRoom
	}
	return cause, fmt.Sprintf("the pods are paused for the whole transfer, because node %s %s (%v); %s", c.node, problem, err, fix)
}

func sendFailure(out response, group []*corev1.PersistentVolume, err error) {
	for _, v := range group {
		writeSection(out.Writer, section.Header{Name: v.Name}, func(io.Writer) (section.Trailer, error) { return section.Trailer{}, err })
	}
}

func newTrailer(summary treeSummary, warning string) section.Trailer {
	var warnings []string
	if warning != "" {
		warnings = append(warnings, warning)
	}
	if summary.devices > 0 {
		warnings = append(warnings, fmt.Sprintf("%d device nodes were left out", summary.devices))
	}
	return section.Trailer{Bytes: summary.bytes, Warning: strings.Join(warnings, "; ")}
}
