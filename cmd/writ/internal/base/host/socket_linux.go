package host

import (
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// ChildSocket connects a command that has rerun itself in a user namespace with the outside. Its
// value is the environment variable that tells the child its descriptor.
type ChildSocket string

// The sockets over which the child asks for builds, and for the user's command to be run.
const (
	BuildSocket   ChildSocket = "WRIT_BUILD_FD"
	CommandSocket ChildSocket = "WRIT_COMMAND_FD"
)

// minSharedFD is above the descriptors that os/exec assigns in the child.
const minSharedFD = 32

// NewSocketPair returns two connected sockets without names, to which no other process can connect.
func NewSocketPair() (own, child *os.File, _ error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, err
	}
	return os.NewFile(uintptr(pair[0]), "socket"), os.NewFile(uintptr(pair[1]), "socket"), nil
}

// Share passes a socket to the child processes that start from now on. release ends the connection.
func (s ChildSocket) Share(socket *os.File) (release func(), _ error) {
	fd, err := unix.FcntlInt(socket.Fd(), unix.F_DUPFD, minSharedFD)
	if err != nil {
		return nil, err
	}
	_ = os.Setenv(string(s), strconv.Itoa(fd)) // fails only for an invalid name

	return func() {
		_ = os.Unsetenv(string(s))
		_ = unix.Shutdown(fd, unix.SHUT_RDWR)
		_ = unix.Close(fd)
	}, nil
}

// Withhold keeps a shared socket from further child processes. It returns the descriptor, if any.
func (s ChildSocket) Withhold() (fd int, isShared bool) {
	fd, err := strconv.Atoi(os.Getenv(string(s)))
	if err != nil {
		return 0, false
	}

	_ = os.Unsetenv(string(s))
	unix.CloseOnExec(fd)
	return fd, true
}

// Inherit returns the socket that the parent has shared, or nil. Call it before starting any
// process, above all a container, which would inherit the socket.
func (s ChildSocket) Inherit() *os.File {
	fd, isShared := s.Withhold()
	if !isShared {
		return nil
	}
	return os.NewFile(uintptr(fd), string(s))
}
