// Package setup holds the systemd units, and formats the lines that set up a machine.
// The lines take their flags from the units, so a machine can change from one to the
// other and keep its data. docs/systemd has copies of the units.
package setup

import (
	"embed"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/internal/shellword"
)

//go:embed units
var units embed.FS

// ListUnits returns the names that ReadUnit accepts.
func ListUnits() []string { return []string{"server", "agent", "backup"} }

// ReadUnit returns the text of writ-NAME.service.
func ReadUnit(name string) (string, error) {
	if !slices.Contains(ListUnits(), name) {
		return "", fmt.Errorf("unknown unit %q; use one of %s", name, strings.Join(ListUnits(), ", "))
	}
	text, err := units.ReadFile("units/writ-" + name + ".service")
	return string(text), err
}

// readFlags returns the flags in the ExecStart of the server's or the agent's unit.
func readFlags(name string) string {
	unit, _ := ReadUnit(name)
	_, flags, _ := strings.Cut(unit, "\nExecStart=/usr/local/bin/writ "+name+" ")
	flags, _, _ = strings.Cut(flags, " $")
	return flags
}

// Join is how a machine joins a cluster.
type Join struct {
	Server, Token string
	ForServers    bool
}

// FormatCommand returns the line that joins in the foreground.
func (j Join) FormatCommand() string {
	join := "--join " + shellword.Quote(j.Server) + " --token " + j.Token
	switch {
	case j.ForServers:
		return "writ server " + readFlags("server") + " " + join
	case isLoopback(j.Server): // for development: no root, and several agents on one machine
		return "writ agent " + join
	}
	return "writ agent " + join + " " + readFlags("agent")
}

// FormatAdvice returns what follows the command: how to do the same under systemd, or
// why no other machine can join.
func (j Join) FormatAdvice() string {
	if isLoopback(j.Server) {
		return "note      " + loopbackNote + "\n"
	}
	name, variable := "agent", "WRIT_JOIN="+j.Server
	if j.ForServers {
		name, variable = "server", "WRIT_SERVER_FLAGS=--join "+j.Server
	}
	advice := fmt.Sprintf(`systemd   or run these as root, with writ in /usr/local/bin:
  writ systemd %[1]s >/etc/systemd/system/writ-%[1]s.service
  (umask 077; mkdir -p /etc/writ; printf '%%s\n' %[2]s WRIT_TOKEN=%[3]s >>/etc/writ/%[1]s.env)
  systemctl enable --now writ-%[1]s
`, name, shellword.Quote(variable), j.Token)
	if !j.ForServers {
		advice += "note      without root or containerd, end the first line after the token\n"
	}
	return advice
}

const loopbackNote = "only this machine can reach the server; for others, restart it with --listen :6443"

// FormatServing returns what a server prints when it is ready.
func FormatServing(s *server.Server) string {
	admin := shellword.Quote(s.AdminKubeconfig())
	text := fmt.Sprintf("serving   %s\nadmin     export KUBECONFIG=%s\n", s.URL(), admin)
	if isLoopback(s.AdvertisedURL()) {
		return text + fmt.Sprintf("nodes     writ agent --kubeconfig %s\nnote      %s\n", shellword.Quote(s.NodeKubeconfig()), loopbackNote)
	}
	return text + fmt.Sprintf(`remote    copy %s to use %s from another machine
nodes     writ token create --kubeconfig %s
servers   writ token create --server --kubeconfig %[3]s
`, s.RemoteKubeconfig(), s.AdvertisedURL(), admin)
}

func isLoopback(server string) bool {
	u, err := url.Parse(server)
	if err != nil {
		return false
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	return ip.IsLoopback() || u.Hostname() == "localhost"
}
