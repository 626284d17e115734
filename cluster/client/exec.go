package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"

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
}

// Exec runs a command in a container. It returns nil only if the server reports its success.
func (c *Client) Exec(ctx context.Context, namespace, pod string, o ExecOptions) error {
	if len(o.Command) == 0 {
		return errors.New("run a command: it is empty")
	}

	path, err := buildPath(api.Pod, api.Pod.Key(namespace, pod))
	if err != nil {
		return err
	}

	query := url.Values{"container": {o.Container}, "command": o.Command}
	for name, isSet := range map[string]bool{"stdin": o.Stdin != nil, "stdout": o.Stdout != nil, "stderr": o.Stderr != nil} {
		if isSet {
			query.Set(name, "true")
		}
	}
	protocol := remotecommand.StreamProtocolV4Name
	if o.Stdin != nil {
		protocol = remotecommand.StreamProtocolV5Name // it can signal the end of the input
	}

	conn, err := c.dialWebSocket(ctx, path+"/exec", query, protocol)
	if err != nil {
		return err
	}
	defer conn.transport.Close()
	defer context.AfterFunc(ctx, func() { conn.transport.Close() })()

	readFailure := make(chan error, 1)
	if o.Stdin != nil {
		go sendInput(conn, o.Stdin, readFailure)
	}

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

func receiveOutput(ctx context.Context, conn *webSocket, o ExecOptions) error {
	outputs := map[byte]io.Writer{remotecommand.StreamStdOut: o.Stdout, remotecommand.StreamStdErr: o.Stderr}
	var buffer bytes.Buffer
	for {
		if err := receiveFrame(conn, &buffer); err != nil {
			return fmt.Errorf("read the output of %s: %w", o.Command[0], errors.Join(ctx.Err(), err))
		}

		switch frame := buffer.Bytes(); {
		case len(frame) < 2:
		case outputs[frame[0]] != nil:
			if _, err := outputs[frame[0]].Write(frame[1:]); err != nil {
				return err
			}
		case frame[0] == remotecommand.StreamErr:
			var status metav1.Status
			if err := json.Unmarshal(frame[1:], &status); err != nil || status.Status != metav1.StatusSuccess {
				return errors.Join(err, errors.New(status.Message))
			}
			return nil
		}
	}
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
