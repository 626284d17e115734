package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"time"

	"golang.org/x/net/websocket"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/remotecommand"

	"github.com/writ-dev/writ/cluster/api"
)

// maxOutput bounds what ReadOutput returns, in bytes.
const maxOutput = 4 << 20

// ReadOutput runs a command in a container and returns its standard output. It returns
// an error if the command fails or the output exceeds 4 MiB. The command must not be
// empty.
func (c *Client) ReadOutput(ctx context.Context, namespace, pod, container string, command ...string) (output []byte, err error) {
	var buffer outputBuffer
	if err := c.Exec(ctx, namespace, pod, ExecOptions{Container: container, Command: command, Stdout: &buffer}); err != nil {
		if errors.Is(err, bytes.ErrTooLarge) {
			return nil, fmt.Errorf("the output of %s exceeds %d bytes", command[0], maxOutput)
		}
		return nil, err
	}
	return buffer, nil
}

type outputBuffer []byte

func (b *outputBuffer) Write(p []byte) (int, error) {
	if len(*b)+len(p) > maxOutput {
		return 0, bytes.ErrTooLarge
	}
	*b = append(*b, p...)
	return len(p), nil
}

// ExecOptions describe a command and its streams. At least one stream must be set.
type ExecOptions struct {
	// Container is the name of the container.
	Container string
	// Command is the program and its arguments.
	Command []string
	// Stdin needs Kubernetes 1.30 or later. If reading it fails, the command sees the end of
	// its input, and Exec returns that error. If the command ends first, a Read may outlast Exec.
	Stdin io.Reader
	// Stdout and Stderr receive the command's output.
	Stdout, Stderr io.Writer
	// TTY gives the command a terminal, whose output all goes to Stdout.
	TTY bool
	// Resize, if set, has the first size of that terminal and each later size.
	Resize <-chan TerminalSize
}

// TerminalSize is the size of a terminal, in characters.
type TerminalSize struct{ Width, Height uint16 }

// ExitError means that a command ran and ended with a code other than zero.
type ExitError struct {
	Code int
	// Message is the server's description.
	Message string
}

func (e *ExitError) Error() string { return e.Message }

// Exec runs a command in a container. It returns nil only if the server reports its success,
// and an [ExitError] if the server reports an exit code.
func (c *Client) Exec(ctx context.Context, namespace, pod string, o ExecOptions) error {
	if len(o.Command) == 0 {
		return errors.New("run a command: it is empty")
	}
	return c.streamCommand(ctx, namespace, pod, "/exec", o)
}

// Attach connects the streams of o to the main process of a container. It ignores o.Command.
func (c *Client) Attach(ctx context.Context, namespace, pod string, o ExecOptions) error {
	o.Command = nil
	return c.streamCommand(ctx, namespace, pod, "/attach", o)
}

func (c *Client) streamCommand(ctx context.Context, namespace, pod, subresource string, o ExecOptions) error {
	path, err := buildPath(api.Pod, api.Pod.Key(namespace, pod))
	if err != nil {
		return err
	}

	query := url.Values{"container": {o.Container}, "command": o.Command}
	for name, isSet := range map[string]bool{"stdin": o.Stdin != nil, "stdout": o.Stdout != nil, "stderr": o.Stderr != nil && !o.TTY, "tty": o.TTY} {
		if isSet {
			query.Set(name, "true")
		}
	}
	protocol := remotecommand.StreamProtocolV4Name
	if o.Stdin != nil {
		protocol = remotecommand.StreamProtocolV5Name // it can signal the end of the input
	}

	conn, err := c.dialWebSocket(ctx, path+subresource, query, protocol)
	if err != nil {
		return err
	}
	defer conn.transport.Close()
	defer context.AfterFunc(ctx, func() { conn.transport.Close() })()

	readFailure := make(chan error, 1)
	if o.Stdin != nil {
		go sendInput(conn, o.Stdin, readFailure)
	}

	finished := make(chan struct{})
	defer close(finished)
	go sendControls(conn, o.Resize, finished)

	err = receiveOutput(ctx, conn, o)
	select {
	case cause := <-readFailure:
		return cause
	default:
		return err
	}
}

// sendInput leaves it to receiveOutput to report a broken connection.
func sendInput(conn *webSocket, input io.Reader, readFailure chan<- error) {
	frame := make([]byte, 32<<10)
	frame[0] = remotecommand.StreamStdIn
	for {
		n, err := input.Read(frame[1:])
		if n > 0 {
			if _, err := conn.Write(frame[:1+n]); err != nil {
				return
			}
		}
		if err == nil {
			continue
		}

		if err != io.EOF {
			readFailure <- err
		}
		_, _ = conn.Write([]byte{remotecommand.StreamClose, remotecommand.StreamStdIn})
		return
	}
}

// sendControls sends the terminal's sizes, and the pings that keep proxies from closing an
// idle connection. It leaves it to receiveOutput to report a broken connection.
func sendControls(conn *webSocket, sizes <-chan TerminalSize, finished <-chan struct{}) {
	ping := websocket.Codec{Marshal: func(any) ([]byte, byte, error) { return nil, websocket.PingFrame, nil }}
	ticker := time.NewTicker(pingPeriod)
	defer ticker.Stop()

	for {
		select {
		case <-finished:
			return
		case <-ticker.C:
			_ = ping.Send(conn.Conn, nil)
		case size, isOpen := <-sizes:
			if !isOpen {
				sizes = nil
				continue
			}
			encoded, _ := json.Marshal(size) // numbers always encode
			_, _ = conn.Write(append([]byte{remotecommand.StreamResize}, encoded...))
		}
	}
}

func receiveOutput(ctx context.Context, conn *webSocket, o ExecOptions) error {
	outputs := map[byte]io.Writer{remotecommand.StreamStdOut: o.Stdout, remotecommand.StreamStdErr: o.Stderr}
	var buffer bytes.Buffer
	for {
		if err := receiveFrame(conn, &buffer); err != nil {
			return fmt.Errorf("read the output of %s: %w", nameProcess(o), errors.Join(ctx.Err(), err))
		}

		switch frame := buffer.Bytes(); {
		case len(frame) < 2:
		case outputs[frame[0]] != nil:
			if _, err := outputs[frame[0]].Write(frame[1:]); err != nil {
				return err
			}
		case frame[0] == remotecommand.StreamErr:
			return parseOutcome(frame[1:])
		}
	}
}

func nameProcess(o ExecOptions) string {
	if len(o.Command) == 0 {
		return "container " + o.Container
	}
	return o.Command[0]
}

// parseOutcome returns the error that the last message of a stream reports, if any.
func parseOutcome(message []byte) error {
	var status metav1.Status
	if err := json.Unmarshal(message, &status); err != nil || status.Status == metav1.StatusSuccess {
		return err
	}

	if status.Reason == remotecommand.NonZeroExitCodeReason && status.Details != nil {
		for _, cause := range status.Details.Causes {
			if code, err := strconv.Atoi(cause.Message); err == nil && cause.Type == remotecommand.ExitCodeCauseType {
				return &ExitError{Code: code, Message: status.Message}
			}
		}
	}
	return errors.New(status.Message)
}

// receiveFrame is websocket.Message.Receive without an allocation for the payload. A control
// frame leaves the buffer empty.
func receiveFrame(conn *webSocket, buffer *bytes.Buffer) error {
	buffer.Reset()
	frame, err := conn.NewFrameReader()
	if err != nil {
		return err
	}
	frame, err = conn.HandleFrame(frame)
	if err != nil || frame == nil {
		return err
	}

	n, err := buffer.ReadFrom(io.LimitReader(frame, websocket.DefaultMaxPayloadBytes+1))
	if n > websocket.DefaultMaxPayloadBytes {
		return websocket.ErrFrameTooLarge
	}
	return err
}
