package localvolume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/section"
)

// These limits end a transfer when the other side stops.
const (
	// stallTimeout applies while pods wait for the transfer.
	stallTimeout = 30 * time.Second
	// idleStallTimeout applies otherwise. It frees the spool and the node's backup slot.
	idleStallTimeout = 10 * time.Minute
)

// deadlineWriter sends each write at once, and fails a write that takes too long.
type deadlineWriter struct {
	to      http.ResponseWriter
	timeout time.Duration
}

func (w *deadlineWriter) Write(b []byte) (int, error) {
	control := http.NewResponseController(w.to)
	_ = control.SetWriteDeadline(time.Now().Add(w.timeout))
	defer control.SetWriteDeadline(time.Time{})

	n, err := w.to.Write(b)
	if err != nil {
		return n, err
	}
	return n, control.Flush()
}

// response is the stream of sections that a node sends.
type response struct {
	*section.Writer
	connection *deadlineWriter
}

func newResponse(w http.ResponseWriter) response {
	connection := &deadlineWriter{to: w, timeout: idleStallTimeout}
	return response{Writer: section.NewWriter(connection), connection: connection}
}

// shortenTimeout applies stallTimeout. Neither it nor restore may run during a write.
func (r response) shortenTimeout() (restore func()) {
	r.connection.timeout = stallTimeout
	return func() { r.connection.timeout = idleStallTimeout }
}

// serveSend answers with a section for each volume that a parameter "name" has. A
// failed dump is followed by a second section for its volume. With "unused", a volume
// that a pod uses is an error.
func (c *Copier) serveSend(w http.ResponseWriter, r *http.Request) {
	ctx, out, unused := r.Context(), newResponse(w), r.URL.Query().Has("unused")
	_ = http.NewResponseController(w).Flush()
	if !unused {
		select {
		case c.sending <- struct{}{}:
			defer func() { <-c.sending }()
		case <-ctx.Done():
			return
		}
	}
	pods, err := c.host.ListPods(ctx)
	if err != nil {
		return
	}
	var volumes []*corev1.PersistentVolume
	spent := map[string]time.Duration{}
	for _, name := range r.URL.Query()["name"] {
		v, hasData, err := c.findSource(ctx, name)
		if err == nil && unused {
			err = c.checkUnused([]*corev1.PersistentVolume{v}, pods)
		}
		switch {
		case err != nil || !hasData:
			writeSection(out.Writer, section.Header{Name: name}, func(io.Writer) (section.Trailer, error) { return section.Trailer{Absent: true}, err })
		case unused || !c.sendDump(ctx, out.Writer, v, pods, spent):
			volumes = append(volumes, v)
		default:
			c.forgetPause(name)
		}
	}
	for _, group := range volume.GroupByPods(volumes, pods) {
		switch {
		case out.Err() != nil || ctx.Err() != nil:
		case unused:
			c.sendForMove(ctx, out, group)
		default:
			c.sendGroup(ctx, out, group)
		}
	}
	_ = out.Close() // The reader notices a missing end.
}

func (c *Copier) findSource(ctx context.Context, name string) (v *corev1.PersistentVolume, hasData bool, err error) {
	if v, err = c.getVolume(ctx, name); err != nil {
		return nil, false, err
	}
	if node := volume.NodeName(v); node != c.node {
		return nil, false, fmt.Errorf("it has moved to node %s; try again", node)
	}
	dir := filepath.Join(c.dir, name)
	if hasData, err = hasEntry(dir); err != nil || !hasData && v.Annotations[volume.StateAnnotation] != volume.StateCreated {
		return v, false, err
	}
	return v, true, prepareDir(dir, false)
}

// listWriters returns the pods that mount any of the volumes for writing.
func listWriters(volumes []*corev1.PersistentVolume, pods []*corev1.Pod) (writers []*corev1.Pod) {
	for _, p := range pods {
		if slices.ContainsFunc(volumes, func(v *corev1.PersistentVolume) bool {
			return volume.IsUsedBy(v, p) && canWrite(p, v.Spec.ClaimRef.Name)
		}) {
			writers = append(writers, p)
		}
	}
	return writers
}

func canWrite(p *corev1.Pod, claim string) bool {
	for _, container := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		for _, m := range container.VolumeMounts {
			if source := findClaimSource(p, m.Name); source != nil && source.ClaimName == claim && !source.ReadOnly && !m.ReadOnly {
				return true
			}
		}
	}
	return false
}

func findClaimSource(p *corev1.Pod, name string) *corev1.PersistentVolumeClaimVolumeSource {
	if i := slices.IndexFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == name }); i >= 0 {
		return p.Spec.Volumes[i].PersistentVolumeClaim
	}
	return nil
}

// writeSection compresses what fill writes into a volume section, and reports
// whether that is valid.
func writeSection(out *section.Writer, h section.Header, fill func(io.Writer) (section.Trailer, error)) bool {
	h.Kind = section.Volume
	if out.Begin(h) != nil {
		return false
	}
	// The frames have checksums.
	compressor, err := zstd.NewWriter(out, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderCRC(false))
	var t section.Trailer
	if err == nil {
		t, err = fill(compressor)
		err = errors.Join(err, compressor.Close())
	}
	if err != nil {
		t = section.Trailer{Error: fmt.Sprintf("%.4000s", err)}
	}
	return out.End(t) == nil && err == nil
}
