//go:build unix

package dockerfile

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/nodeagent/image"
)

// standIn records its arguments, runs a hook for its subcommand, and exports image.tar.
const standIn = `#!/bin/sh
PATH=/usr/bin:/bin
name=$(basename "$0")
{ printf %s "$name"; printf ' <%s>' "$@"; echo; } >>"$LAB/calls"
if [ -f "$LAB/$name-$1" ]; then . "$LAB/$name-$1"; fi
case "$name $1" in
"docker save") cat "$LAB/image.tar" ;;
"podman save") cp "$LAB/image.tar" image.tar ;;
esac
`

// lab has stand-ins for builders as the only programs on PATH.
type lab struct {
	dir     string
	store   *image.Store
	options Options
}

func newLab(t *testing.T, builders ...string) *lab {
	t.Helper()
	dir := t.TempDir()
	t.Setenv("LAB", dir)
	t.Setenv("PATH", dir)
	t.Setenv(builderEnv, "")
	for _, name := range builders {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(standIn), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	writeFiles(t, dir, map[string]string{"web/Dockerfile": "FROM scratch", "web/a": "1", "image.tar": makeArchive(t)})

	store, err := image.Open(filepath.Join(dir, "store"))
	if err != nil {
		t.Fatal(err)
	}
	return &lab{dir: dir, store: store, options: Options{Source: Source{Context: filepath.Join(dir, "web")}, Ref: "shop/web", Arch: "arm64"}}
}

// makeArchive returns an arm64 image without layers, in the format of docker save.
func makeArchive(t *testing.T) string {
	t.Helper()
	var archive strings.Builder
	w := tar.NewWriter(&archive)
	err := w.AddFS(fstest.MapFS{
		"manifest.json": {Data: []byte(`[{"Config":"config.json","RepoTags":["localhost/writ-build:export"],"Layers":[]}]`)},
		"config.json":   {Data: []byte(`{"os":"linux","architecture":"arm64","rootfs":{"type":"layers","diff_ids":[]}}`)},
	})
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return archive.String()
}

// build builds the image and reports whether a builder ran.
func (l *lab) build(t *testing.T) (ran bool) {
	t.Helper()
	o := l.options
	o.OnStart = func(string) { ran = true }
	if _, err := Build(t.Context(), l.store, o); err != nil {
		t.Fatal(err)
	}
	return ran
}

func (l *lab) readCalls(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(l.dir, "calls"))
	if err != nil {
		t.Fatal(err)
	}
	text = regexp.MustCompile(`/[^=<]*/writ-build-\d+`).ReplaceAll(text, []byte("STAGE"))
	text = regexp.MustCompile(`localhost/writ-build:(\w+)-\w+`).ReplaceAll(text, []byte("$1"))
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

func TestCommandLines(t *testing.T) {
	const flags = "<--platform=linux/arm64> <--tag=cache> <--tag=export> <--target=--rm> <--build-arg=A=> <--build-arg=B=$(id) 'x', y>"
	for name, want := range map[string][]string{
		docker: {
			"docker <image> <build> <--load> <--help>",
			"docker <version> <--format={{.Server.Version}}>",
			fmt.Sprintf("docker <build> %s <--load> <--file=Dockerfile> <->", flags),
			"docker <save> <export>",
			"docker <rmi> <export>",
		},
		podman: {
			"podman <info>",
			fmt.Sprintf("podman <build> <--format=docker> <--layers> <--force-rm> %s <--ignorefile=STAGE/file/Dockerfile.dockerignore> <--file=STAGE/context/Dockerfile> <STAGE/context>", flags),
			"podman <save> <--format=oci-archive> <--output=image.tar> <export>",
			"podman <rmi> <export>",
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, name, buildah)
			l.options.Target = "--rm"
			l.options.Args = map[string]string{"B": "$(id) 'x', y", "A": ""}
			l.build(t)
			if diff := cmp.Diff(want, l.readCalls(t)); diff != "" {
				t.Errorf("calls (-want +got):\n%s", diff)
			}
		})
	}
}

func TestDockerWithoutDaemon(t *testing.T) {
	l := newLab(t, docker, podman)
	writeFiles(t, l.dir, map[string]string{"docker-version": "echo Cannot connect to the Docker daemon >&2; exit 1"})
	if b, err := findBuilder(t.Context()); err != nil || b.name != podman {
		t.Errorf("got %+v, %v; want podman", b, err)
	}

	t.Setenv(builderEnv, docker)
	if _, err := findBuilder(t.Context()); err == nil || !strings.Contains(err.Error(), "Cannot connect") {
		t.Errorf("with %s=docker: got %v, want Docker's message", builderEnv, err)
	}

	t.Setenv(builderEnv, "")
	writeFiles(t, l.dir, map[string]string{"podman-info": "exit 125"})
	if _, err := findBuilder(t.Context()); err == nil || !strings.Contains(err.Error(), "Cannot connect") {
		t.Errorf("without another builder: got %v, want Docker's message", err)
	}
}

func TestSettingsAreInTheKey(t *testing.T) {
	l := newLab(t, docker)
	if !l.build(t) || l.build(t) {
		t.Fatal("want one build for two requests")
	}

	l.options.Target = "runtime"
	if !l.build(t) {
		t.Error("a new target was not built")
	}
	l.options.Args = map[string]string{"A": "b"}
	if !l.build(t) {
		t.Error("a new argument was not built")
	}

	l.options.Arch = "amd64"
	_, err := Build(t.Context(), l.store, l.options)
	if err == nil || !strings.Contains(err.Error(), "for linux/arm64 instead of linux/amd64") {
		t.Errorf("got %v, want the stand-in's image to be refused", err)
	}
}

func TestEditDuringBuild(t *testing.T) {
	l := newLab(t, docker)
	writeFiles(t, l.dir, map[string]string{"docker-build": `printf 2 >"$LAB/web/a"; tar -xOf - a >"$LAB/seen"`})
	l.build(t)
	if seen, err := os.ReadFile(filepath.Join(l.dir, "seen")); string(seen) != "1" {
		t.Errorf("the builder saw %q, %v; want the content before the edit", seen, err)
	}
	if !l.build(t) {
		t.Error("the edit was not built")
	}
}

func TestFailureEndsWithOutput(t *testing.T) {
	l := newLab(t, docker)
	writeFiles(t, l.dir, map[string]string{"docker-build": "seq 100000; exit 1"})
	_, err := Build(t.Context(), l.store, l.options)
	if err == nil || !strings.Contains(err.Error(), "\n100000") || strings.Count(err.Error(), "\n") != maxTailLines {
		t.Errorf("got %.500v, want the last %d lines", err, maxTailLines)
	}
}

func TestShortNameFailureNamesFullReference(t *testing.T) {
	for name, want := range map[string]string{"python:3.13-slim": "docker.io/library/python:3.13-slim", "grafana/k6": "docker.io/grafana/k6"} {
		l := newLab(t, podman)
		writeFiles(t, l.dir, map[string]string{
			"podman-build": `echo 'Error: creating build container: short-name "` + name + `" did not resolve to an alias'; exit 125`,
		})

		_, err := Build(t.Context(), l.store, l.options)
		if err == nil || !strings.Contains(err.Error(), "write "+want+" in the Dockerfile") {
			t.Errorf("got %v, want a hint to write %s", err, want)
		}
	}
}

func TestCancelInterruptsBuilder(t *testing.T) {
	l := newLab(t, buildah)
	writeFiles(t, l.dir, map[string]string{
		"buildah-build": `trap 'pwd >"$LAB/interrupted"; exit 130' INT; touch "$LAB/started"; while :; do sleep 0.05; done`,
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		defer cancel()
		for ctx.Err() == nil {
			if _, err := os.Stat(filepath.Join(l.dir, "started")); err == nil {
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()

	if _, err := Build(ctx, l.store, l.options); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want cancellation", err)
	}
	staged, err := os.ReadFile(filepath.Join(l.dir, "interrupted"))
	if err != nil {
		t.Fatalf("the builder was not interrupted: %v", err)
	}
	if isDir(strings.TrimSpace(string(staged))) {
		t.Error("the copy of the context is left behind")
	}
}
