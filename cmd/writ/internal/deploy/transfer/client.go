package transfer

import (
	"context"
	"errors"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// ErrNoClient means that the class of an instance has no client.
var ErrNoClient = errors.New("has no client")

// Client is a temporary pod from which the client of an instance's class can log in.
type Client struct {
	Namespace, Pod, Container string
	// Command opens the client. With further arguments, it runs them with the client's login.
	Command []string
}

// UseClient calls use with a temporary pod for the client of an instance, and then removes the pod.
func UseClient(ctx context.Context, ui *terminal.Printer, site Site, o Options, use func(Client) error) error {
	s, err := prepareSession(ctx, ui, site, verbExec, o)
	if err != nil {
		return err
	}
	defer s.close(ctx)

	if err := s.requireSameProvider("open"); err != nil {
		return err
	}
	if err := s.start(ctx, o.Timeout); err != nil {
		return err
	}
	return use(Client{Namespace: s.result.Namespace, Pod: s.pod, Container: containerName, Command: s.tools.Client})
}
