//go:build linux

package containerd

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/containerd/containerd/api/services/tasks/v1"
	tasktypes "github.com/containerd/containerd/api/types/task"
	ctr "github.com/containerd/containerd/v2/client"
	"github.com/containerd/errdefs"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/writ-dev/writ/internal/sleep"
)

const (
	connectTimeout = 20 * time.Second
	shimTimeout    = time.Minute
	retryPause     = 100 * time.Millisecond
	// runcRoot is where the shim keeps runc's state, by namespace.
	runcRoot = "/run/containerd/runc"
	// startMethod starts a container's first process or an additional one.
	startMethod = "/containerd.services.tasks.v1.Tasks/Start"
)

// daemon is a client whose calls wait for a containerd that is restarting.
type daemon struct {
	*ctr.Client
	version string
}

// findDaemon returns the PID of the process that listens on socket.
func findDaemon(socket string) (int, error) {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	defer unix.Close(fd)
	if err := unix.Connect(fd, &unix.SockaddrUnix{Name: socket}); err != nil {
		remedy := "install and start containerd (`sudo systemctl start containerd`), or name its socket with --containerd-socket"
		if errors.Is(err, fs.ErrPermission) {
			remedy = "run writ as root"
		}
		return 0, fmt.Errorf("connect to containerd at %s: %w; %s", socket, err, remedy)
	}
	peer, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return 0, fmt.Errorf("identify containerd at %s: %w", socket, err)
	}
	if peer.Pid == 0 {
		return 0, fmt.Errorf("containerd at %s runs in another PID namespace; run writ on its host", socket)
	}
	return int(peer.Pid), nil
}

// connect returns a client for the namespace of the agent directory dir.
func connect(ctx context.Context, socket, dir string) (*daemon, error) {
	sum := sha256.Sum256([]byte(dir))
	namespace := fmt.Sprintf("writ-%x", sum[:6])
	// The timeout also bounds the pause between attempts to reconnect.
	client, err := ctr.New(socket, ctr.WithDefaultNamespace(namespace), ctr.WithTimeout(time.Second),
		ctr.WithExtraDialOpts([]grpc.DialOption{grpc.WithChainUnaryInterceptor(retryUnavailable)}))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	version, err := client.Version(ctx)
	if err == nil {
		err = client.NamespaceService().Create(ctx, namespace, map[string]string{DirLabel: dir})
	}
	if err != nil && !errdefs.IsAlreadyExists(err) {
		client.Close()
		return nil, fmt.Errorf("connect to containerd at %s: %w; check that this is containerd's gRPC socket, and its log", socket, err)
	}
	return &daemon{client, strings.TrimPrefix(version.Version, "v")}, nil
}

// retryUnavailable repeats a call until the daemon answers. A call may thus take
// effect twice, so callers expect AlreadyExists and NotFound.
//
// It never repeats a start. The shim kills runc when the daemon dies, so the process
// may run without the shim's knowledge. A second start then hangs or runs it twice.
func retryUnavailable(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	for {
		err := invoke(ctx, method, request, reply, conn, options...)
		if grpcstatus.Code(err) != codes.Unavailable || method == startMethod || !pause(ctx) {
			return err
		}
	}
}

// pause waits before a retry, and reports whether ctx allows one.
func pause(ctx context.Context) bool {
	return sleep.For(ctx, retryPause)
}

func ignoreNotFound(err error) error {
	if grpcstatus.Code(err) == codes.NotFound || errdefs.IsNotFound(err) {
		return nil
	}
	return err
}

// watchOutage returns a function that reports whether the daemon has been unreachable
// at any time since. Call it once, with the result of the calls in between: a call
// can fail before the connection changes its state.
func (d *daemon) watchOutage() func(error) bool {
	ctx, cancel := context.WithCancel(context.Background())
	conn := d.Conn().(*grpc.ClientConn)
	changed := make(chan bool, 1)
	go func() { changed <- conn.WaitForStateChange(ctx, connectivity.Ready) }()
	return func(err error) bool {
		cancel()
		return <-changed || grpcstatus.Code(err) == codes.Unavailable
	}
}

// processID names a container's first process or, with exec, an additional one.
type processID struct{ container, exec string }

// signalProcess succeeds if the process has ended.
func (d *daemon) signalProcess(ctx context.Context, p processID, sig unix.Signal) error {
	_, err := d.TaskService().Kill(ctx, &tasks.KillRequest{ContainerID: p.container, ExecID: p.exec, Signal: uint32(sig)})
	return ignoreNotFound(err)
}

func (d *daemon) waitProcess(ctx context.Context, p processID) (*tasks.WaitResponse, error) {
	return d.TaskService().Wait(ctx, &tasks.WaitRequest{ContainerID: p.container, ExecID: p.exec})
}

// readStatus returns UNKNOWN only for a container without a task. containerd also reports that
// status for a task whose shim is slow to answer, so readStatus asks again.
func (d *daemon) readStatus(ctx context.Context, id string) (tasktypes.Status, error) {
	for deadline := time.Now().Add(shimTimeout); ; {
		task, err := d.TaskService().Get(ctx, &tasks.GetRequest{ContainerID: id})
		status := task.GetProcess().GetStatus()
		if err != nil || status != tasktypes.Status_UNKNOWN {
			return status, ignoreNotFound(err)
		}

		if time.Now().After(deadline) || !pause(ctx) {
			return status, errors.New("its shim does not answer; check the machine's load and containerd's log")
		}
	}
}

// hasStarted reports whether an interrupted start of a container was completed.
func (d *daemon) hasStarted(ctx context.Context, id string) bool {
	status, _ := d.readStatus(ctx, id)
	if status == tasktypes.Status_STOPPED {
		// runc deletes this FIFO last. If it is killed earlier, the container can end
		// without having run its command.
		_, err := os.Lstat(filepath.Join(runcRoot, d.DefaultNamespace(), id, "exec.fifo"))
		return err != nil
	}
	return status == tasktypes.Status_RUNNING
}

// deleteContainer kills and deletes whatever exists of a container.
func (d *daemon) deleteContainer(ctx context.Context, id string) error {
	status, err := d.readStatus(ctx, id)
	if err == nil && status != tasktypes.Status_UNKNOWN && status != tasktypes.Status_STOPPED {
		if err = d.signalProcess(ctx, processID{container: id}, unix.SIGKILL); err == nil {
			_, err = d.waitProcess(ctx, processID{container: id})
		}
	}
	if ignoreNotFound(err) != nil {
		return err
	}
	if _, err := d.TaskService().Delete(ctx, &tasks.DeleteTaskRequest{ContainerID: id}); ignoreNotFound(err) != nil {
		return err
	}
	return ignoreNotFound(d.ContainerService().Delete(ctx, id))
}

func (d *daemon) removeNamespace(ctx context.Context) error {
	_ = os.Remove(filepath.Join(runcRoot, d.DefaultNamespace())) // empty, if it exists
	return ignoreNotFound(d.NamespaceService().Delete(ctx, d.DefaultNamespace()))
}
