// Package localcluster runs a node agent, or the one-node cluster of writ up, in this
// process. Both need Linux; elsewhere they return an error.
package localcluster

import (
	"context"
	"log/slog"
	"net/netip"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/devloop"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/published"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/subset"
	"github.com/writ-dev/writ/cmd/writ/internal/view/undeclared"
	"github.com/writ-dev/writ/nodeagent"
	"github.com/writ-dev/writ/nodeagent/runtime/sandbox"
)

// contextRemedy is offered wherever pods cannot run.
const contextRemedy = "run the project on a Kubernetes cluster, such as kind or Docker Desktop, with 'writ up --context NAME'"

// Values of AgentOptions.
const (
	DefaultShutdownTimeout = nodeagent.DefaultShutdownTimeout
	NoReservedMemory       = -1
)

// AgentOptions are the flags of writ agent.
type AgentOptions struct {
	Kubeconfig, Name, Dir, ImageDir string
	Port, HTTPPort, HTTPSPort       uint16
	MTU                             int
	DNSServer                       netip.AddrPort
	LogMaxBytes                     int64
	Runtime                         RuntimeOptions
	Logger                          *slog.Logger

	Proxies nodeagent.Proxies

	// ShutdownTimeout and ReservedMemory are those of nodeagent.Options.
	ShutdownTimeout time.Duration
	ReservedMemory  int64

	Join, Token, TokenFile string
	Servers                []string
	Address                netip.Addr
	// PublishAddress is nodeagent.Options.Publish, or zero.
	PublishAddress netip.Addr
	// embedded and waiting are those of identity.Options.
	embedded bool
	waiting  func(error)
	// historyDir is that of nodeagent.Options.
	historyDir string
	// ports and yieldsPorts are passed to nodeagent.Options. Only writ up sets them.
	ports       *published.PortMemory
	yieldsPorts bool
}

// Options are the flags of writ up.
type Options struct {
	AgentOptions
	Data, Listen        string
	Networks            api.Networks
	Monitoring          server.MonitoringOptions
	Timeout             time.Duration
	UntilReady, Observe bool
	// NotifyHosts is as in gitops.Restrictions.
	NotifyHosts []string
	// Select narrows the environment.
	Select subset.Options
	// Command, if set, runs once the project is ready, and its end stops the cluster.
	Command *devloop.Command
	// Reset deletes the data of earlier runs first. DeleteData does only that.
	Reset, DeleteData bool
	// Watch applies the project again after each save.
	Watch bool
	// Accept is apply.CommitOptions.Accept.
	Accept []string

	// isResumed says that Data has the state of an earlier run.
	isResumed bool
	// restriction is why pods cannot run, or nil.
	restriction *sandbox.Restriction
	// builds is nil unless the command has entered a user namespace.
	builds *host.BuildDelegate
}

// PrintSuggestions prints declarations for the recorded undeclared connections.
func PrintSuggestions(ctx context.Context, ui *terminal.Printer, c api.Client, namespace, output string) error {
	report, err := undeclared.SuggestFromEvents(ctx, c, namespace, nil)
	if err != nil {
		return err
	}
	return report.Print(ui, output)
}
