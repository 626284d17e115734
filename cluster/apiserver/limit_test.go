package apiserver

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/writ-dev/writ/internal/testenv"
)

// TestUnfinished: who stops in the middle of a request is answered over HTTP/1.1.
func TestUnfinished(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer endBody(w, r)
		if r.URL.Path == "/read" {
			l := within(w, 100*time.Millisecond)
			defer l.end()
			if _, err := readBody(r); err == nil {
				t.Error("the body is whole")
			}
		}
		http.Error(w, "no", http.StatusForbidden)
	}))
	defer s.Close()
	for _, path := range []string{"/refuse", "/read"} {
		c, err := tls.Dial("tcp", s.Listener.Addr().String(), &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		if _, err := fmt.Fprintf(c, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\nhalf of it", path); err != nil {
			t.Fatal(err)
		}
		r, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			t.Errorf("%s: %v", path, err)
			continue
		}
		r.Body.Close()
		if r.StatusCode != http.StatusForbidden {
			t.Errorf("%s: %s", path, r.Status)
		}
	}
}

// TestLimit: who does not read is cut off, and a pause costs nobody the stream.
func TestLimit(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	const short = 500 * time.Millisecond
	failed := make(chan error, 1)
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l := within(w, short)
		defer l.end()
		l.rest()
		if r.URL.Path == "/pause" {
			for range 2 {
				if err := l.write(w, []byte("line\n"), short); err != nil {
					t.Error(err)
				}
				time.Sleep(3 * short)
			}
			return
		}
		for {
			if err := l.write(w, make([]byte, 1<<20), short); err != nil {
				failed <- err
				return
			}
		}
	}))
	s.EnableHTTP2 = true
	s.StartTLS()
	defer s.Close()
	get := func(path string) *http.Response {
		r, err := s.Client().Get(s.URL + path)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	r := get("/pause")
	lines := 0
	for in := bufio.NewScanner(r.Body); in.Scan(); lines++ {
	}
	if r.Body.Close(); lines != 2 || r.ProtoMajor != 2 {
		t.Errorf("%d lines over %s", lines, r.Proto)
	}
	r = get("/flood")
	select {
	case <-failed:
	case <-time.After(time.Minute):
		t.Error("a client that does not read is not cut off")
	}
	if _, err := io.Copy(io.Discard, r.Body); err == nil {
		t.Error("the client is told that it has all")
	}
	r.Body.Close()
}
