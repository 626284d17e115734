package dataplane

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/internal/egress"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

const (
	processName  = "writ-proxy"
	socketSuffix = ".sock"
	// The first byte on a connection says what it is for.
	wantsRequests, wantsHandover = 'r', 'h'
	// maxBacklog bounds each list of a backlog; more is dropped until the agent polls.
	maxBacklog = 4096
	// maxDrain bounds the life of a proxy that has been replaced.
	maxDrain = 24 * time.Hour
	// orphanCheck is how often the proxy checks that its node still exists.
	orphanCheck = 250 * time.Millisecond
)

// initialized says that this program can serve as writ-proxy.
var initialized bool

// CanDetach reports whether Attach can be used.
func CanDetach() bool { return initialized }

// Init runs the proxy and exits, if this process was started as one. Its arguments
// are a processConfig and the socket of its predecessor, if any. It answers on standard
// output with its own socket's name, or on standard error.
func Init() {
	initialized = true
	if len(os.Args) != 3 || os.Args[0] != processName {
		return
	}
	signal.Ignore(unix.SIGPIPE, unix.SIGHUP, unix.SIGINT)
	if err := new(process).run(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// process is writ-proxy.
type process struct {
	config processConfig
	plane  *plane
	// drained is closed when the last connection has ended after a handover.
	drained chan struct{}

	mu      sync.Mutex
	backlog backlog
}

func (p *process) run(config, predecessor string) error {
	if err := json.Unmarshal([]byte(config), &p.config); err != nil {
		return err
	}
	// The agent first moves this process out of its service.
	if _, err := os.Stdin.Read(make([]byte, 1)); err != nil {
		return fmt.Errorf("wait for the agent: %w", err)
	}
	fabric, err := network.Join(p.config.Pin)
	if err != nil {
		return err
	}
	pin, err := os.Stat(p.config.Pin)
	if err != nil {
		return err
	}
	p.drained = make(chan struct{})
	p.plane = newPlane(Options{
		Fabric: fabric, DNSServer: p.config.DNSServer, Logger: slog.New(slog.NewTextHandler(p, nil)),
		Report:   func(r egress.Report) { enqueue(p, &p.backlog.Reports, r) },
		Resolved: func(from netip.Addr, service string) { enqueue(p, &p.backlog.Lookups, lookup{from, service}) },
	})
	p.plane.agents.add(0) // the agent may die before it connects
	name := rand.Text()[:12] + socketSuffix
	l, err := inDirectory(p.config.Dir, name, func(a *net.UnixAddr) (*net.UnixListener, error) { return net.ListenUnix("unix", a) })
	if err != nil {
		return err
	}
	socket := filepath.Join(p.config.Dir, name)
	defer os.Remove(socket)
	if predecessor == "" {
		err = p.plane.listenOnGateway()
	} else {
		err = p.takeOver(predecessor)
	}
	if err != nil {
		return err
	}
	go p.acceptCallers(l)
	fmt.Println(name)
	for {
		select {
		case <-p.drained:
			return nil
		case <-time.After(orphanCheck):
		}
		now, pinErr := os.Stat(p.config.Pin)
		if _, err := os.Stat(socket); os.IsNotExist(err) || os.IsNotExist(pinErr) || pinErr == nil && !os.SameFile(pin, now) {
			return nil
		}
	}
}

// inDirectory uses the address of a socket whose path may be too long for one.
func inDirectory[T any](dir, name string, use func(*net.UnixAddr) (*T, error)) (*T, error) {
	d, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return use(&net.UnixAddr{Net: "unix", Name: fmt.Sprintf("/proc/self/fd/%d/%s", d.Fd(), name)})
}

// dialProxy connects to a proxy for a purpose.
func dialProxy(dir, name string, purpose byte) (*net.UnixConn, error) {
	c, err := inDirectory(dir, name, func(a *net.UnixAddr) (*net.UnixConn, error) { return net.DialUnix("unix", nil, a) })
	if err != nil {
		return nil, err
	}
	if _, err := c.Write([]byte{purpose}); err != nil {
		c.Close()
		return nil, err
	}
	return c, c.SetDeadline(time.Now().Add(callTimeout))
}

func readPeer(c *net.UnixConn) (peer *unix.Ucred, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return nil, err
	}
	controlErr := raw.Control(func(fd uintptr) { peer, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	return peer, errors.Join(controlErr, err)
}

func enqueue[T any](p *process, list *[]T, item T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(*list) < maxBacklog {
		*list = append(*list, item)
	}
}

// Write takes one log record.
func (p *process) Write(record []byte) (int, error) {
	enqueue(p, &p.backlog.Log, strings.TrimSpace(string(record)))
	return len(record), nil
}

func (p *process) acceptCallers(l *net.UnixListener) {
	for {
		c, err := l.AcceptUnix()
		if err != nil {
			time.Sleep(orphanCheck) // out of file descriptors
			continue
		}
		go func() {
			defer c.Close()
			var purpose [1]byte
			if peer, err := readPeer(c); err != nil || int(peer.Uid) != os.Geteuid() {
				return
			}
			if _, err := io.ReadFull(c, purpose[:]); err == nil && purpose[0] == wantsHandover {
				p.handOver(c)
			} else if err == nil {
				p.serveRequests(c)
			}
		}()
	}
}

// serveRequests answers an agent until it goes away.
func (p *process) serveRequests(c net.Conn) {
	p.plane.agents.add(1)
	defer p.plane.agents.add(-1)
	requests, responses := json.NewDecoder(c), json.NewEncoder(c)
	p.plane.mu.Lock()
	hello := greeting{protocolVersion, p.config, p.plane.retired}
	p.plane.mu.Unlock()
	for err := responses.Encode(hello); err == nil; {
		var q request
		if requests.Decode(&q) != nil {
			return
		}
		r := p.plane.handle(q)
		if q.Poll {
			p.mu.Lock()
			r.Backlog, p.backlog = p.backlog, backlog{}
			p.mu.Unlock()
		}
		err = responses.Encode(r)
	}
}
