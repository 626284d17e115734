package localvolume

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/internal/section"
	"github.com/writ-dev/writ/internal/testenv"
)

func check(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// describeTree returns all that a copy must keep.
func describeTree(t *testing.T, dir string) map[string]string {
	entries := map[string]string{}
	check(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		stat, attribute := info.Sys().(*syscall.Stat_t), make([]byte, 16)
		_, _ = unix.Lgetxattr(path, "user.note", attribute)
		detail, err := os.Readlink(path)
		if err != nil {
			detail = info.ModTime().String()
		}
		if info.Mode().IsRegular() {
			content, _ := os.ReadFile(path)
			detail += fmt.Sprintf(" %d %q small=%t", len(content), bytes.Trim(content, "\x00"), stat.Blocks < 2000)
		}
		entries[strings.TrimPrefix(path, dir)] = fmt.Sprintf("%s %d:%d %d %q %s", info.Mode(), stat.Uid, stat.Gid, stat.Nlink, attribute, detail)
		return nil
	}))
	return entries
}

func encodeVolume(d *section.Dump, fill func(io.Writer) error) []byte {
	var stream bytes.Buffer
	writeSection(section.NewWriter(&stream), section.Header{Name: "v", Dump: d}, func(w io.Writer) (section.Trailer, error) { return section.Trailer{}, fill(w) })
	return stream.Bytes()
}

func TestCopyKeepsEveryKindOfFile(t *testing.T) {
	from, to := t.TempDir(), t.TempDir()
	at := func(name string) string { return filepath.Join(from, name) }
	long := strings.Repeat("ü", 100) + "\xff\n"
	check(t, os.MkdirAll(at("dir/empty"), 0o750), os.WriteFile(at("dir/file"), []byte("rows"), 0o640), os.WriteFile(at(".wh.dir"), nil, 0o600),
		os.WriteFile(at(long), []byte("long"), 0o755), os.Link(at("dir/file"), at("link")), os.Symlink("/etc/passwd", at("absolute")),
		os.Symlink("../../outside", at("dir/up")), unix.Mkfifo(at("pipe"), 0o600), os.WriteFile(at("sparse"), []byte("head"), 0o600),
		os.Truncate(at("sparse"), 16<<20), os.Chmod(at("dir"), 0o770|fs.ModeSetgid), os.Chtimes(at("dir/file"), time.Time{}, time.Unix(1e9, 123)))
	_ = unix.Setxattr(at("dir/file"), "user.note", []byte("kept"), 0) // where the file system has them
	if testenv.IsRoot() {
		check(t, os.Chown(at(long), 999, 70), os.Chmod(at(long), 0o755|fs.ModeSetuid), os.Lchown(at("absolute"), 5, 6))
	}
	stream := encodeVolume(nil, func(w io.Writer) error { _, err := packTree(t.Context(), w, from); return err })
	check(t, receiveVolume(bytes.NewReader(stream), to))
	if diff := cmp.Diff(describeTree(t, from), describeTree(t, to)); diff != "" {
		t.Error(diff)
	}
	for _, n := range []int{0, 5, len(stream) / 2, len(stream) - 40, len(stream) - 1} {
		if receiveVolume(bytes.NewReader(stream[:n]), t.TempDir()) == nil {
			t.Errorf("a stream cut at %d of %d bytes was accepted", n, len(stream))
		}
	}
	failed := encodeVolume(nil, func(w io.Writer) error { _, _ = packTree(t.Context(), w, from); return errors.New("read error") })
	if err := receiveVolume(bytes.NewReader(failed), t.TempDir()); fmt.Sprint(err) != "read error" {
		t.Errorf("a copy that its sender gave up: %v", err)
	}
}

func TestDumpCannotLeaveItsVolume(t *testing.T) {
	outside := t.TempDir()
	secret := filepath.Join(outside, "secret")
	check(t, os.WriteFile(secret, []byte("mine"), 0o600))
	before := describeTree(t, outside)
	for name, entries := range map[string][]tar.Header{
		"parent":       {{Name: "../../../../../../" + secret}},
		"absolute":     {{Name: secret}},
		"through link": {{Name: "l", Typeflag: tar.TypeSymlink, Linkname: outside}, {Name: "l/secret"}},
		"hard link":    {{Name: "l", Typeflag: tar.TypeSymlink, Linkname: outside}, {Name: "h", Typeflag: tar.TypeLink, Linkname: "l/secret"}},
		"replaced dir": {{Name: "d", Typeflag: tar.TypeDir, Mode: 0o777}, {Name: "d", Typeflag: tar.TypeSymlink, Linkname: outside}},
		"block device": {{Name: "disk", Typeflag: tar.TypeBlock, Devmajor: 8}},
	} {
		stream := encodeVolume(&section.Dump{Path: ".", Archive: true}, func(w io.Writer) error {
			archive := tar.NewWriter(w)
			for _, h := range entries {
				h.Uid, h.Gid = os.Geteuid(), os.Getegid()
				check(t, archive.WriteHeader(&h))
			}
			return archive.Close()
		})
		if err := receiveVolume(bytes.NewReader(stream), t.TempDir()); err == nil {
			t.Errorf("%s: accepted", name)
		}
		if diff := cmp.Diff(before, describeTree(t, outside)); diff != "" {
			t.Fatalf("%s: %s", name, diff)
		}
	}
}

func newDumpedVolume() *corev1.PersistentVolume {
	v := &corev1.PersistentVolume{Spec: corev1.PersistentVolumeSpec{ClaimRef: &corev1.ObjectReference{Name: "db", UID: "1"}}}
	v.Name = "v"
	return v
}

func newDumpingPods(command, path, subPath string) []*corev1.Pod {
	return []*corev1.Pod{{
		Spec: corev1.PodSpec{
			SecurityContext: &corev1.PodSecurityContext{RunAsUser: new(int64(os.Geteuid())), RunAsGroup: new(int64(os.Getegid()))},
			Volumes:         []corev1.Volume{{Name: "data", PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "db"}}},
			Containers: []corev1.Container{{
				Name: "c", Env: []corev1.EnvVar{{Name: dumpCommandVariable, Value: command}, {Name: dumpPathVariable, Value: path}},
				VolumeMounts: []corev1.VolumeMount{{Name: "scratch", MountPath: "/data/tmp"}, {Name: "data", MountPath: "/data", SubPath: subPath}},
			}},
		},
		Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{Name: "c", ContainerID: "id", Started: new(true), State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}},
	}}
}

func TestDumps(t *testing.T) {
	source := t.TempDir()
	check(t, os.WriteFile(filepath.Join(source, "table"), []byte("rows"), 0o600))
	c := &Copier{host: Host{Exec: func(ctx context.Context, _ string, argv []string, stdout, stderr io.Writer) (int, error) {
		cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
		cmd.Dir, cmd.Stdout, cmd.Stderr = source, stdout, stderr
		_ = cmd.Run()
		return cmd.ProcessState.ExitCode(), nil
	}}}
	for _, test := range []struct{ command, path, restored, failure string }{
		{command: "cat table", path: "/data/a/dump", restored: "sub/a/dump"},
		{command: "tar -c table", path: "/data/pg/", restored: "sub/pg/table"},
		{command: "tar -c table; echo broken >&2; exit 3", path: "/data/pg/", failure: `exit code 3: "broken"`},
		{command: "tar -c table | head -c 514", path: "/data/", failure: "no complete tar archive"},
		{command: "true", path: "/data/dump", failure: "wrote nothing"},
		{command: "exec cat /dev/zero", path: "/data/dump", failure: "wrote more than 1 MiB"},
		{command: "cat table", path: "/data/../etc/dump", failure: "a path on a claim's volume"},
		{command: "cat table", path: "/data/tmp/dump", failure: "a path on a claim's volume"},
		{path: "/data/dump", failure: "needs a value in WRIT_DUMP_COMMAND"},
	} {
		d, err := findDump(newDumpedVolume(), newDumpingPods(test.command, test.path, "sub"))
		to := t.TempDir()
		if err == nil {
			stream := encodeVolume(&d.Dump, func(w io.Writer) error { _, err = c.runDump(t.Context(), d, w, 1<<20); return err })
			if err == nil {
				err = receiveVolume(bytes.NewReader(stream), to)
			}
		}
		content, _ := os.ReadFile(filepath.Join(to, test.restored))
		if test.failure == "" && (err != nil || string(content) != "rows") || !strings.Contains(fmt.Sprint(err), test.failure) {
			t.Errorf("%+v: restored %q, %v", test, content, err)
		}
	}
}

func TestDumpsOfANamespaceShareTheirTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		check(t, os.Mkdir(filepath.Join(dir, "v"), 0o700), os.WriteFile(filepath.Join(dir, "v/dump"), nil, 0o640))
		c := New(nil, "n", dir, nil).NewCopier(Host{
			Measure: func(context.Context, ...string) int64 { return 0 },
			Exec: func(ctx context.Context, _ string, _ []string, _, _ io.Writer) (int, error) {
				<-ctx.Done()
				return 0, ctx.Err()
			},
		})
		var stream bytes.Buffer
		start, spent := time.Now(), map[string]time.Duration{}
		for range 10 {
			c.sendDump(t.Context(), section.NewWriter(&stream), newDumpedVolume(), newDumpingPods("sleep inf", "/data/dump", ""), spent)
		}
		if took := time.Since(start); took != dumpTime {
			t.Errorf("ten hanging dumps took %s, want %s", took, dumpTime)
		}
		if h, err := section.NewReader(&stream).Next(); err != nil || h.Dump.Mode != 0o640 {
			t.Errorf("the dump does not have the mode of its file: %+v, %v", h.Dump, err)
		}
	})
}

func FuzzReceiveVolume(f *testing.F) {
	var archive bytes.Buffer
	_, err := packTree(f.Context(), &archive, f.TempDir())
	check(f, err)
	f.Add(archive.Bytes(), "data")
	f.Fuzz(func(t *testing.T, content []byte, path string) {
		parent := t.TempDir()
		dir := filepath.Join(parent, "volume")
		check(t, os.Mkdir(dir, 0o700))
		_ = receiveVolume(bytes.NewReader(encodeVolume(&section.Dump{Path: path, Archive: true}, func(w io.Writer) error { _, err := w.Write(content); return err })), dir)
		if entries, _ := os.ReadDir(parent); len(entries) != 1 {
			t.Errorf("files outside the volume: %v", entries)
		}
	})
}
