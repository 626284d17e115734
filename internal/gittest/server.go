package gittest

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/cgi"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/writ-dev/writ/internal/testenv"
)

// Backend is git's own http server for the repositories in a directory.
func Backend(t testing.TB, dir string) http.Handler {
	t.Helper()
	exe, err := exec.Command("git", "--exec-path").Output()
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(strings.TrimSpace(string(exe)), "git-http-backend")
	testenv.RequireProgram(t, program)
	return &cgi.Handler{
		Path: program, Env: []string{"GIT_PROJECT_ROOT=" + dir, "GIT_HTTP_EXPORT_ALL=1"}, InheritEnv: []string{"PATH"}, Stderr: io.Discard,
	}
}

// KnownHost is the line of a known_hosts file for a server.
func KnownHost(addr string, key ssh.PublicKey) []byte {
	host, port, _ := net.SplitHostPort(addr)
	return append([]byte("["+host+"]:"+port+" "), ssh.MarshalAuthorizedKey(key)...)
}

// NewKey makes a key for ssh.
func NewKey(t testing.TB) (private []byte, public ssh.PublicKey) {
	t.Helper()
	pub, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	block, err := ssh.MarshalPrivateKey(key, "test")
	if err != nil {
		t.Fatal(err)
	}
	if public, err = ssh.NewPublicKey(pub); err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(block), public
}

// ServeSSH serves git-upload-pack, and nothing else, to the holder of one key.
func ServeSSH(t testing.TB, hostKey []byte, client ssh.PublicKey) (addr string) {
	t.Helper()
	signer, err := ssh.ParsePrivateKey(hostKey)
	if err != nil {
		t.Fatal(err)
	}
	config := &ssh.ServerConfig{PublicKeyCallback: func(_ ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
		if bytes.Equal(key.Marshal(), client.Marshal()) {
			return nil, nil
		}
		return nil, errors.New("unknown key")
	}}
	config.AddHostKey(signer)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				_, channels, requests, err := ssh.NewServerConn(conn, config)
				if err != nil {
					return
				}
				go ssh.DiscardRequests(requests)
				for c := range channels {
					serveSession(c)
				}
			}()
		}
	}()
	return l.Addr().String()
}

func serveSession(c ssh.NewChannel) {
	if c.ChannelType() != "session" {
		_ = c.Reject(ssh.UnknownChannelType, "only sessions")
		return
	}
	channel, requests, err := c.Accept()
	if err != nil {
		return
	}
	go func() {
		defer channel.Close()
		for req := range requests {
			var command struct{ Text string }
			dir, isGit := "", false
			if req.Type == "exec" && ssh.Unmarshal(req.Payload, &command) == nil {
				dir, isGit = strings.CutPrefix(command.Text, "git-upload-pack ")
			}
			if req.WantReply {
				_ = req.Reply(isGit || req.Type == "env", nil)
			}
			if !isGit {
				continue
			}
			cmd := exec.Command("git", "upload-pack", strings.Trim(dir, "'"))
			in, _ := cmd.StdinPipe()
			cmd.Stdout, cmd.Stderr = channel, channel.Stderr()
			status := struct{ Code uint32 }{1}
			if cmd.Start() == nil {
				go func() { _, _ = io.Copy(in, channel); in.Close() }()
				if cmd.Wait() == nil {
					status.Code = 0
				}
			}
			_, _ = channel.SendRequest("exit-status", false, ssh.Marshal(status))
			return
		}
	}()
}
