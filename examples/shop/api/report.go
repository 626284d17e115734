package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

// The nightly report. nginx does not forward its path, so only workloads that declare the
// API reach it.

// tallyOrders stores how often each item has been ordered.
func (s shop) tallyOrders(_ http.ResponseWriter, r *http.Request) error {
	_, err := s.db.ExecContext(r.Context(), `DROP TABLE IF EXISTS report; CREATE TABLE report AS SELECT item, count(*) FROM orders GROUP BY item`)
	return err
}

func (s shop) serveReport(w http.ResponseWriter, r *http.Request) error {
	var text string
	err := s.db.QueryRowContext(r.Context(), `SELECT coalesce(string_agg(count || ' ' || item, E'\n' ORDER BY count DESC), '') FROM report`).Scan(&text)
	if err == nil {
		_, err = fmt.Fprintln(w, text)
	}
	return err
}

// runStep sends requests, given as pairs of method and URL. Each response is printed, and
// is the body of the next request.
func runStep(args []string) error {
	client, body := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DialContext: dialPatiently}}, []byte{}
	for ; len(args) >= 2; args = args[2:] {
		request, err := http.NewRequest(args[0], args[1], bytes.NewReader(body))
		if err != nil {
			return err
		}
		response, err := client.Do(request)
		if err != nil {
			return err
		}
		body, err = io.ReadAll(response.Body)
		if response.Body.Close(); err != nil {
			return err
		}
		fmt.Printf("%s %s: %s\n%.500s", args[0], args[1], response.Status, body)
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("%s answered %s", args[1], response.Status)
		}
	}
	return nil
}

// dialPatiently retries, because Kubernetes' network policies admit a new pod only after a moment.
func dialPatiently(ctx context.Context, network, address string) (net.Conn, error) {
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(250 * time.Millisecond) {
		conn, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(ctx, network, address)
		if err == nil || time.Now().After(deadline) {
			return conn, err
		}
	}
}
