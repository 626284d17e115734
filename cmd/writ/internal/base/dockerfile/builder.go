package dockerfile

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/internal/capped"
)

// builderEnv names the variable that selects a builder, by name or path.
const builderEnv = "WRIT_BUILDER"

const (
	docker  = "docker"
	podman  = "podman"
	buildah = "buildah"
)

// builderNames are in order of preference.
var builderNames = []string{docker, podman, buildah}

const (
	// queryTimeout bounds the commands that build nothing.
	queryTimeout = 30 * time.Second
	// stopTimeout is how long an interrupted builder may take to clean up.
	stopTimeout = 10 * time.Second
)

// builder is an installed Docker, Podman or Buildah.
type builder struct {
	name, path string
	// skipsCache makes it run every step again.
	skipsCache bool
	// acceptsLoad is set for buildx, whose container and remote drivers need --load.
	acceptsLoad bool
}

// findBuilder returns the builder that WRIT_BUILDER names, or else the first usable one.
func findBuilder(ctx context.Context) (builder, error) {
	if program := os.Getenv(builderEnv); program != "" {
		return openChosenBuilder(ctx, program)
	}

	var failures []string
	for _, name := range builderNames {
		b, err := openBuilder(ctx, name, name)
		if err == nil {
			return b, nil
		}
		if !errors.Is(err, exec.ErrNotFound) {
			failures = append(failures, err.Error())
		}
	}

	if len(failures) == 0 {
		return builder{}, &Error{"a Dockerfile needs a builder, and none of docker, podman and buildah is on PATH", "install one, or set " + builderEnv + " to its path"}
	}
	return builder{}, &Error{"no builder is usable: " + strings.Join(failures, "\n"), "start its daemon or virtual machine, or install another of docker, podman and buildah"}
}

func openChosenBuilder(ctx context.Context, program string) (builder, error) {
	i := slices.IndexFunc(builderNames, func(name string) bool { return strings.HasPrefix(filepath.Base(program), name) })
	if i < 0 {
		return builder{}, &Error{fmt.Sprintf("%s is %q, which is not a known builder", builderEnv, program), "set it to docker, podman or buildah, or to the path of one"}
	}

	b, err := openBuilder(ctx, builderNames[i], program)
	if err != nil {
		return builder{}, &Error{fmt.Sprintf("the builder in %s is not usable: %v", builderEnv, err), "install or start it, or unset " + builderEnv}
	}
	return b, nil
}

// openBuilder checks that a program is installed and can reach its daemon or storage.
func openBuilder(ctx context.Context, name, program string) (builder, error) {
	path, err := exec.LookPath(program)
	if err != nil {
		return builder{}, err
	}
	path, err = filepath.Abs(path)
	if err != nil {
		return builder{}, err
	}

	ctx, cancel := context.WithTimeoutCause(ctx, queryTimeout, fmt.Errorf("%s did not answer within %s", name, queryTimeout))
	defer cancel()
	b := builder{name: name, path: path}
	if name == docker {
		return b.inspectDocker(ctx)
	}
	return b, b.run(ctx, command{args: []string{"info"}})
}

// buildArchive builds the staged files, and returns the path of an archive of the image.
func (b builder) buildArchive(ctx context.Context, staged *stage, o Options) (string, error) {
	// The lasting tag keeps the builder's layer cache. Another build may move it at any
	// time, so the image is exported by a tag of its own.
	sum := sha256.Sum256([]byte(o.Ref + " " + o.Arch))
	lastingTag := fmt.Sprintf("localhost/writ-build:cache-%x", sum[:6])
	ownTag := "localhost/writ-build:export-" + rand.Text()

	err := b.buildImage(ctx, staged, b.listBuildFlags(o, lastingTag, ownTag))
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	if err != nil {
		return "", &Error{err.Error(), suggestBuildFix(o, err)}
	}
	defer b.removeTag(ctx, ownTag)

	archive := filepath.Join(staged.dir, "image.tar")
	return archive, b.exportImage(ctx, ownTag, archive)
}

// buildImage gives Podman and Buildah the directory. They would read a whole stream into
// memory, and Podman's remote client sends a directory to its server by itself.
func (b builder) buildImage(ctx context.Context, staged *stage, flags []string) error {
	if b.name == docker {
		return b.buildWithDocker(ctx, staged, flags)
	}

	// The remote client adds a Dockerfile from outside to the context, where 'COPY .' finds it.
	dockerfile := staged.dockerfile
	if staged.dockerfileInContext != "" {
		dockerfile = filepath.Join(staged.context, staged.dockerfileInContext)
	}

	// Their default format, OCI, makes them ignore SHELL and ONBUILD.
	args := []string{"build", "--format=docker", "--layers", "--force-rm"}
	files := []string{"--ignorefile=" + staged.ignoreFile, "--file=" + dockerfile, staged.context}
	return b.run(ctx, command{dir: staged.dir, args: slices.Concat(args, flags, files)})
}

// listBuildFlags joins each flag to its value, so that no value can be taken for a flag.
func (b builder) listBuildFlags(o Options, tags ...string) []string {
	args := []string{"--platform=linux/" + o.Arch}
	if b.skipsCache {
		args = append(args, "--no-cache")
	}
	for _, tag := range tags {
		args = append(args, "--tag="+tag)
	}
	if o.Target != "" {
		args = append(args, "--target="+o.Target)
	}
	for _, name := range slices.Sorted(maps.Keys(o.Args)) {
		args = append(args, "--build-arg="+name+"="+o.Args[name])
	}
	return args
}

// exportImage writes an archive of an image to path.
func (b builder) exportImage(ctx context.Context, tag, path string) error {
	// The name is relative, because Podman and Buildah allow no colon in the path.
	dir, name := filepath.Split(path)

	switch b.name {
	case docker:
		return b.saveFromDocker(ctx, tag, path)
	case podman:
		return b.run(ctx, command{dir: dir, args: []string{"save", "--format=oci-archive", "--output=" + name, tag}})
	default:
		return b.run(ctx, command{dir: dir, args: []string{"push", tag, "oci-archive:" + name}})
	}
}

// removeTag also runs after an interrupt. If it fails, only a tag is left behind.
func (b builder) removeTag(ctx context.Context, tag string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	_ = b.run(ctx, command{args: []string{"rmi", tag}})
}

// command is one call of a builder. Only args is required.
type command struct {
	args   []string
	dir    string
	stdin  io.Reader
	stdout io.Writer
}

// run runs the builder. The error of a failure ends with its last lines of output.
func (b builder) run(ctx context.Context, c command) error {
	output := capped.Tail{Limit: maxTailBytes}
	cmd := exec.CommandContext(ctx, b.path, c.args...)
	cmd.Dir = c.dir
	cmd.Stdin = c.stdin
	cmd.Stdout = cmp.Or[io.Writer](c.stdout, &output)
	cmd.Stderr = &output
	cmd.WaitDelay = stopTimeout
	cmd.Cancel = func() error {
		if err := cmd.Process.Signal(os.Interrupt); err != nil { // as on Windows
			return cmd.Process.Kill()
		}
		return nil
	}

	err := b.runAttached(cmd)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err == nil, errors.Is(err, exec.ErrWaitDelay): // a helper process may keep the pipe open
		return nil
	}
	return fmt.Errorf("%s %s: %w%s", b.name, c.args[0], err, formatLastLines(output.String()))
}

// unresolvedName matches how Podman and Buildah refuse an image without a registry. Writ does not
// choose one for them, because registries.conf may omit search registries on purpose.
var unresolvedName = regexp.MustCompile(`short-name "([\w./:@-]+)" did not resolve`)

func suggestBuildFix(o Options, failure error) string {
	if match := unresolvedName.FindStringSubmatch(failure.Error()); match != nil {
		name := match[1]
		if !strings.Contains(name, "/") {
			name = "library/" + name
		}
		return fmt.Sprintf("write docker.io/%s in the Dockerfile; unlike Docker, this builder assumes no registry", name)
	}

	const fix = "fix the Dockerfile or the step that failed"
	if o.Arch == runtime.GOARCH {
		return fix
	}
	return fmt.Sprintf("%s; on this machine, a RUN step for linux/%s needs QEMU's binfmt emulation", fix, o.Arch)
}
