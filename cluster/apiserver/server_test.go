package apiserver_test

import (
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
)

func TestHTTP2Limits(t *testing.T) {
	h := start(t)
	config := h.adminTLS(t)
	config.NextProtos = []string{"h2"}
	conn, err := tls.Dial("tcp", strings.TrimPrefix(h.url, "https://"), config)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.WriteString(conn, http2.ClientPreface); err != nil {
		t.Fatal(err)
	}
	frame, err := http2.NewFramer(conn, conn).ReadFrame()
	settings, ok := frame.(*http2.SettingsFrame)
	if !ok {
		t.Fatalf("first frame = %v, %v; want SETTINGS", frame, err)
	}
	if n, _ := settings.Value(http2.SettingMaxConcurrentStreams); n != 1000 {
		t.Errorf("stream limit = %d, want 1000", n)
	}
	if n, _ := settings.Value(http2.SettingMaxHeaderListSize); n>>10 != 64 {
		t.Errorf("header limit = %d, want 64 KiB", n)
	}
}

func TestWatchesShareConnectionAndEndOnShutdown(t *testing.T) {
	h := start(t)
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: h.adminTLS(t), ForceAttemptHTTP2: true, MaxConnsPerHost: 1}}
	defer client.CloseIdleConnections()
	url := h.url + "/api/v1/namespaces/default/configmaps"
	var watches []*json.Decoder
	for range 300 { // more than net/http's default stream limit
		resp, err := client.Get(url + "?watch=1&fieldSelector=metadata.name=a")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		watches = append(watches, json.NewDecoder(resp.Body))
	}
	resp, err := client.Post(url, "application/json", strings.NewReader(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"}}`))
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	var event struct{ Type string }
	for i, w := range watches {
		event.Type = ""
		if err := w.Decode(&event); err != nil || event.Type != "ADDED" {
			t.Fatalf("watch %d: got %q, %v; want ADDED", i, event.Type, err)
		}
	}
	h.stop()
	for i, w := range watches {
		if err := w.Decode(&event); err != io.EOF {
			t.Fatalf("watch %d after shutdown: got %v, want EOF", i, err)
		}
	}
}
