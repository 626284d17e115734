package localcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cmd/writ/internal/admin/identity"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/atomicfile"
)

// lockAgentDir creates and locks the agent's directory, and sets o.Dir to it.
func lockAgentDir(o *AgentOptions) (*os.File, error) {
	name := cmp.Or(o.Name, defaultNodeName())
	if problems := validation.IsDNS1123Subdomain(name); len(problems) > 0 && (o.Name != "" || o.Dir == "") {
		return nil, terminal.Usagef("node name %q: %s; choose another with --name", name, problems[0])
	}
	if o.Dir == "" {
		state, err := host.StateDir()
		if err != nil {
			return nil, fmt.Errorf("find a directory for the node: %w; name one with --dir", err)
		}
		o.Dir = filepath.Join(state, "nodes", name)
	}
	if err := atomicfile.MkdirAll(o.Dir, atomicfile.Options{Mode: 0o700}); err != nil {
		return nil, fmt.Errorf("create the agent's directory: %w", err)
	}
	lock, err := atomicfile.OpenLockFile(filepath.Join(o.Dir, "agent.lock"), atomicfile.Options{Mode: 0o600, InheritOwner: true})
	if err != nil {
		return nil, fmt.Errorf("lock the agent's directory: %w", err)
	}
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = lock.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("another agent is using %s; stop it, or give this one its own --name and --dir", o.Dir)
		}
		return nil, fmt.Errorf("lock %s: %w", o.Dir, err)
	}
	return lock, nil
}

// readToken returns the join token from the flag, the file or the environment.
func readToken(o AgentOptions) (string, error) {
	if o.TokenFile == "" {
		return cmp.Or(o.Token, os.Getenv("WRIT_TOKEN")), nil
	}
	b, err := os.ReadFile(o.TokenFile)
	if err != nil {
		return "", fmt.Errorf("read --token-file: %w; a node that has joined does not need the flag", err)
	}
	return string(b), nil
}

// runNode joins, then runs the agent and renews its certificate until ctx ends.
// If the certificate is revoked, that error is the cause of the agent's context.
// It calls joined once the runtime is open and a server has accepted the node.
func runNode(ctx context.Context, o AgentOptions, volumeDir string, joined func(*identity.Identity)) error {
	token, err := readToken(o)
	if err != nil {
		return err
	}
	lock, err := lockAgentDir(&o)
	if err != nil {
		return err
	}
	defer lock.Close()
	if o.Kubeconfig == "" {
		o.Join = cmp.Or(o.Join, os.Getenv("WRIT_JOIN"))
	}
	id, err := identity.Open(ctx, identity.Options{
		Dir: o.Dir, Name: o.Name, DefaultName: defaultNodeName(), Address: o.Address,
		Server: o.Join, Servers: o.Servers, Token: token, Kubeconfig: o.Kubeconfig, Embedded: o.embedded, Waiting: o.waiting, Logger: o.Logger,
	})
	switch {
	case errors.Is(err, context.Canceled):
		return nil
	case errors.Is(err, identity.ErrNotJoined):
		return terminal.UsageError(err.Error())
	case err != nil:
		return removeIfRevoked(ctx, o, fmt.Errorf("join the cluster: %w", err))
	}
	defer id.Client.Close()
	o.Name, o.Address = id.Name, id.Address
	g, running := errgroup.WithContext(ctx)
	g.Go(func() error {
		return serveNode(running, o, id, volumeDir, func() {
			id.AfterConfirmation(func() { joined(id) })
			g.Go(func() error { return id.Maintain(running) })
		})
	})
	err = g.Wait()
	return removeIfRevoked(ctx, o, id.ConfirmRevocation(ctx, err))
}
