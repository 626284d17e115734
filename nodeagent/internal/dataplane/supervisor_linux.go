package dataplane

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// callTimeout is how long a proxy may take to answer before it is replaced.
	callTimeout = 30 * time.Second
	// restartPause is the least time between a failed start and the next.
	restartPause = time.Second
	// errorLog receives the standard error of proxies, such as a panic.
	errorLog = "stderr.log"
)

// supervisor is the transport to writ-proxy. It keeps one running.
type supervisor struct {
	o      Options
	config processConfig
	detach func(pid int) error

	// current is nil after a proxy has died.
	current *proxy
	retired []*proxy
	// startErr is why the start at failedAt failed.
	startErr error
	failedAt time.Time
}

// proxy is a connection to one process.
type proxy struct {
	greeting
	socket    string
	pid       int
	pidFD     int
	conn      *net.UnixConn
	responses *json.Decoder
}

// Attach adopts, replaces or starts the writ-proxy whose sockets are in dir. pin is
// that of o.Fabric. detach moves a new process out of the agent's service.
func Attach(o Options, dir, pin string, detach func(pid int) error) (*Client, error) {
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.Chmod(dir, 0o700)); err != nil {
		return nil, err
	}
	s := &supervisor{o: o, config: processConfig{dir, pin, o.DNSServer}, detach: detach}
	if err := s.adoptProxies(); err != nil {
		s.close(true)
		return nil, err
	}
	if old := s.current; old != nil && (old.Config != s.config || !old.runsThisBinary()) {
		s.current = nil
		if err := s.startProxy(old.socket); err != nil {
			o.Logger.Error("take over from the previous writ-proxy; its connections end", "error", err.Error())
			s.kill(old)
		} else {
			s.retired = append(s.retired, old)
		}
	}
	if s.current == nil {
		if err := s.restartProxy(); err != nil {
			s.close(true)
			return nil, err
		}
	}
	return &Client{o: o, transport: s}, nil
}

// Stop ends every writ-proxy whose socket is in dir.
func Stop(dir string) error {
	s := &supervisor{config: processConfig{Dir: dir}}
	entries, _ := os.ReadDir(dir) // a proxy also ends when its socket is removed
	for _, entry := range entries {
		if !strings.HasSuffix(entry.Name(), socketSuffix) {
			continue
		}
		if p, err := s.connect(entry.Name()); err == nil {
			s.kill(p)
		}
	}
	return os.RemoveAll(dir)
}

// adoptProxies connects to all proxies. It ends those that could not be given new
// state, because they would carry on connections that are revoked later.
func (s *supervisor) adoptProxies() error {
	entries, err := os.ReadDir(s.config.Dir)
	for _, entry := range entries {
		if !strings.HasSuffix(entry.Name(), socketSuffix) {
			continue
		}
		p, err := s.connect(entry.Name())
		switch {
		case err != nil:
			s.o.Logger.Info("remove the socket of a writ-proxy that does not answer", "error", err.Error())
		case p.Version != protocolVersion || !s.o.Fabric.Adopted() || !p.Retired && s.current != nil:
			s.o.Logger.Warn("end a writ-proxy that cannot be adopted", "pid", p.pid, "protocol", p.Version)
			s.kill(p)
		case p.Retired:
			s.retired = append(s.retired, p)
		default:
			s.current = p
		}
	}
	return err
}

// connect greets a proxy. If that fails, the proxy is ended.
func (s *supervisor) connect(socket string) (_ *proxy, err error) {
	p := &proxy{socket: socket, pidFD: -1}
	defer func() {
		if err != nil {
			s.kill(p)
		}
	}()
	if p.conn, err = dialProxy(s.config.Dir, socket, wantsRequests); err != nil {
		return nil, err
	}
	peer, err := readPeer(p.conn)
	if err != nil {
		return nil, err
	}
	p.pid, p.responses = int(peer.Pid), json.NewDecoder(p.conn)
	if p.pidFD, err = unix.PidfdOpen(p.pid, 0); err != nil {
		return nil, os.NewSyscallError("pidfd_open", err)
	}
	return p, p.responses.Decode(&p.greeting)
}

func (p *proxy) runsThisBinary() bool {
	ours, ourErr := os.Stat("/proc/self/exe")
	theirs, theirErr := os.Stat(fmt.Sprintf("/proc/%d/exe", p.pid))
	return ourErr == nil && theirErr == nil && os.SameFile(ours, theirs)
}

// restartProxy starts a proxy that binds its own sockets. If retired ones still hold
// UDP ports, they have to end.
func (s *supervisor) restartProxy() error {
	err := s.startProxy("")
	if err != nil && len(s.retired) > 0 {
		s.close(false)
		err = s.startProxy("")
	}
	return err
}

func (s *supervisor) startProxy(predecessor string) error {
	config, err := json.Marshal(s.config)
	if err != nil {
		return err
	}
	log, err := os.OpenFile(filepath.Join(s.config.Dir, errorLog), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	// /proc/self/exe is this version even after an upgrade has replaced the file.
	cmd := &exec.Cmd{
		Path: "/proc/self/exe", Args: []string{processName, string(config), predecessor},
		Dir: "/", Env: []string{}, Stderr: log, SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
	input, inErr := cmd.StdinPipe()
	output, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return fmt.Errorf("start %s: %w", processName, err)
	}
	defer time.AfterFunc(2*callTimeout, func() { _ = cmd.Process.Kill() }).Stop()
	var socket string
	if err = s.detach(cmd.Process.Pid); err == nil {
		_, _ = input.Write([]byte{'\n'}) // if it has ended, so has its output
		socket, err = bufio.NewReader(output).ReadString('\n')
	}
	if err == nil {
		s.current, err = s.connect(strings.TrimSpace(socket))
	}
	if err != nil {
		s.current = nil
		_ = cmd.Process.Kill()
		return fmt.Errorf("start %s: %w; see %s", processName, errors.Join(err, cmd.Wait()), log.Name())
	}
	go func() { _ = cmd.Wait() }()
	return nil
}

func (p *proxy) call(q request) (r response, err error) {
	if err = p.conn.SetDeadline(time.Now().Add(callTimeout)); err == nil {
		err = json.NewEncoder(p.conn).Encode(q)
	}
	if err == nil {
		err = p.responses.Decode(&r)
	}
	return r, err
}

func (s *supervisor) call(q request, declared state) ([]response, error) {
	responses := make([]response, 1)
	s.retired = slices.DeleteFunc(s.retired, func(p *proxy) bool {
		r, err := p.call(q)
		if err != nil || r.Error != "" {
			s.kill(p) // it has drained, or has missed this state
			return true
		}
		responses = append(responses, r)
		return false
	})
	var err error
	if s.current != nil {
		if responses[0], err = s.current.call(q); err == nil {
			return responses, nil
		}
		s.o.Logger.Error("writ-proxy has failed; starting another", "error", err.Error(), "log", filepath.Join(s.config.Dir, errorLog))
		s.kill(s.current)
		s.current = nil
	}
	if time.Since(s.failedAt) < restartPause {
		return nil, s.startErr
	}
	if err = s.restartProxy(); err == nil {
		q.State, q.ResolveDeclared = declared, true
		if responses[0], err = s.current.call(q); err == nil && (responses[0].Error == "" || q.Open != nil) {
			return responses, nil
		}
		err = errors.Join(err, fmt.Errorf("restore the state of %s: %s", processName, responses[0].Error))
		s.kill(s.current)
		s.current = nil
	}
	s.startErr, s.failedAt = err, time.Now()
	return nil, err
}

// kill ends a proxy and waits until its sockets are closed.
func (s *supervisor) kill(p *proxy) {
	// Without its socket a proxy also ends by itself.
	_ = os.Remove(filepath.Join(s.config.Dir, p.socket))
	if p.pidFD >= 0 && unix.PidfdSendSignal(p.pidFD, unix.SIGKILL, nil, 0) == nil {
		for err := error(unix.EINTR); errors.Is(err, unix.EINTR); {
			_, err = unix.Poll([]unix.PollFd{{Fd: int32(p.pidFD), Events: unix.POLLIN}}, int(callTimeout.Milliseconds()))
		}
	}
	p.disconnect()
}

func (p *proxy) disconnect() {
	if p.conn != nil {
		p.conn.Close()
	}
	if p.pidFD >= 0 {
		unix.Close(p.pidFD)
	}
}

func (s *supervisor) close(keep bool) {
	for _, p := range append(s.retired, s.current) {
		if p != nil && keep {
			p.disconnect()
		} else if p != nil {
			s.kill(p)
		}
	}
	s.current, s.retired = nil, nil
}
