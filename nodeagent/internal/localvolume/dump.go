package localvolume

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/internal/capped"
	"github.com/writ-dev/writ/internal/section"
)

// A container declares its dump in variables. Unlike annotations they cannot change,
// so the right to edit a pod or a claim does not become the right to run commands.
const (
	dumpCommandVariable = "WRIT_DUMP_COMMAND"
	dumpPathVariable    = "WRIT_DUMP_PATH"
)

// These keep one tenant's dump from holding up the backups of all.
const (
	dumpSizeFactor, dumpSizeSlack = 4, 1 << 30
	dumpTime, dumpTimePerMiB      = 2 * time.Minute, 200 * time.Millisecond
	maxDumpErrors                 = 1 << 10
)

type dump struct {
	section.Dump
	// where names the container for users.
	where, containerID, command string
}

// findDump returns the dump of a started container that covers a volume, or nil.
func findDump(v *corev1.PersistentVolume, pods []*corev1.Pod) (*dump, error) {
	for _, p := range listWriters([]*corev1.PersistentVolume{v}, pods) {
		for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
			command, target := findVariable(c, dumpCommandVariable), findVariable(c, dumpPathVariable)
			if command == "" && target == "" {
				continue
			}
			d := &dump{where: fmt.Sprintf("container %s of pod %s", c.Name, p.Name), command: command}
			var claim string
			if claim, d.Path = resolveContainerPath(p, c, target); command == "" || claim == "" {
				return nil, fmt.Errorf("%s needs a value in %s, and a path on a claim's volume in %s", d.where, dumpCommandVariable, dumpPathVariable)
			}
			d.Archive = strings.HasSuffix(target, "/") || d.Path == "."
			d.UID, d.GID = findOwner(p, c)
			if d.containerID = findStartedContainer(p, c.Name); claim == v.Spec.ClaimRef.Name && d.containerID != "" {
				return d, nil
			}
		}
	}
	return nil, nil
}

func findVariable(c corev1.Container, name string) (value string) {
	for _, e := range c.Env {
		if e.Name == name {
			value = e.Value
		}
	}
	return value
}

// resolveContainerPath returns the claim that holds a path, and the path in its volume.
func resolveContainerPath(p *corev1.Pod, c corev1.Container, target string) (claim, relative string) {
	longest := -1
	for _, m := range c.VolumeMounts {
		rest, err := filepath.Rel(m.MountPath, target)
		if err != nil || !filepath.IsLocal(rest) || len(m.MountPath) < longest {
			continue
		}
		longest, claim, relative = len(m.MountPath), "", path.Join(m.SubPath, rest)
		if source := findClaimSource(p, m.Name); source != nil && m.SubPathExpr == "" {
			claim = source.ClaimName
		}
	}
	return claim, relative
}

func findOwner(p *corev1.Pod, c corev1.Container) (uid, gid int) {
	pod, own := cmp.Or(p.Spec.SecurityContext, &corev1.PodSecurityContext{}), cmp.Or(c.SecurityContext, &corev1.SecurityContext{})
	return int(*cmp.Or(own.RunAsUser, pod.RunAsUser, new(int64))), int(*cmp.Or(own.RunAsGroup, pod.RunAsGroup, new(int64)))
}

func findStartedContainer(p *corev1.Pod, name string) (id string) {
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if s.Name == name && s.State.Running != nil && s.Started != nil && *s.Started {
			return s.ContainerID
		}
	}
	return ""
}

// sendDump reports whether the volume has a dump and it succeeded. spent has the
// part of dumpTime that each namespace has used up in this backup.
func (c *Copier) sendDump(ctx context.Context, out *section.Writer, v *corev1.PersistentVolume, pods []*corev1.Pod, spent map[string]time.Duration) bool {
	d, err := findDump(v, pods)
	if err != nil {
		return writeSection(out, section.Header{Name: v.Name}, func(io.Writer) (section.Trailer, error) { return section.Trailer{}, err })
	}
	if d == nil {
		return false
	}
	dir, namespace := filepath.Join(c.dir, v.Name), v.Spec.ClaimRef.Namespace
	copyOwner(&d.Dump, dir)
	return writeSection(out, section.Header{Name: v.Name, Dump: &d.Dump}, func(w io.Writer) (t section.Trailer, err error) {
		size := c.host.Measure(ctx, dir)
		own := time.Duration(size>>20) * dumpTimePerMiB
		limit := (max(0, dumpTime-spent[namespace]) + own).Round(time.Second)

		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		timed := startDumpTimer(w, limit, func() { cancel(fmt.Errorf("it took longer than the %s that were left for it", limit)) })
		defer func() { spent[namespace] += max(0, timed.stop()-own) }()

		if t.Bytes, err = c.runDump(ctx, d, timed, dumpSizeFactor*size+dumpSizeSlack); err != nil {
			err = fmt.Errorf("the dump of %s failed: %w", d.where, err)
		}
		return t, err
	})
}

// dumpTimer measures a dump without the time that its output waits for the destination.
type dumpTimer struct {
	to          io.Writer
	timer       *time.Timer
	limit, used time.Duration
	started     time.Time
}

func startDumpTimer(to io.Writer, limit time.Duration, expire func()) *dumpTimer {
	return &dumpTimer{to: to, timer: time.AfterFunc(limit, expire), limit: limit, started: time.Now()}
}

func (t *dumpTimer) Write(b []byte) (int, error) {
	t.used = t.stop()
	n, err := t.to.Write(b)

	t.started = time.Now()
	t.timer.Reset(t.limit - t.used)
	return n, err
}

// stop returns the time that the dump has used.
func (t *dumpTimer) stop() time.Duration {
	t.timer.Stop()
	return t.used + time.Since(t.started)
}

// runDump copies a dump's output to w and returns its size.
func (c *Copier) runDump(ctx context.Context, d *dump, w io.Writer, maxBytes int64) (int64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	output, stdout := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		stderr := capped.Tail{Limit: maxDumpErrors}
		code, err := c.host.Exec(ctx, d.containerID, []string{"sh", "-ec", d.command}, stdout, &stderr)
		if err == nil && code != 0 {
			err = fmt.Errorf("exit code %d: %q", code, strings.TrimSpace(stderr.String()))
		}
		stdout.CloseWithError(err)
		ended <- err
	}()
	limited := &io.LimitedReader{R: output, N: maxBytes}
	err := readDump(io.TeeReader(limited, w), d.Archive)
	switch {
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	case limited.N == 0:
		err = fmt.Errorf("it wrote more than %d MiB", maxBytes>>20)
	case limited.N == maxBytes && err == nil:
		err = errors.New("it wrote nothing")
	}
	cancel()
	output.Close()
	<-ended
	return maxBytes - limited.N, err
}

// readDump reads a dump to its end, and checks that an archive can be restored.
func readDump(r io.Reader, isArchive bool) error {
	for archive := tar.NewReader(r); isArchive; {
		h, err := archive.Next()
		if err == nil {
			err = validateEntry(h)
		}
		if isArchive = err == nil; errors.Is(err, tar.ErrHeader) || errors.Is(err, io.ErrUnexpectedEOF) {
			return fmt.Errorf("its output is no complete tar archive, which a %s that ends with / needs", dumpPathVariable)
		} else if err != nil && err != io.EOF {
			return err
		}
	}
	_, err := io.Copy(io.Discard, r)
	return err
}

func validateEntry(h *tar.Header) error {
	switch {
	case !filepath.IsLocal(h.Name), h.Typeflag == tar.TypeLink && !filepath.IsLocal(h.Linkname):
		return fmt.Errorf("the entry %q leads out of the archive", h.Name)
	case !slices.Contains([]byte{tar.TypeReg, tar.TypeDir, tar.TypeLink, tar.TypeSymlink, tar.TypeFifo}, h.Typeflag):
		return fmt.Errorf("the entry %q has the unsupported type %q", h.Name, h.Typeflag)
	}
	return nil
}
