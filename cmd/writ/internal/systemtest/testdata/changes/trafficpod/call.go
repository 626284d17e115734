package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const (
	callInterval = 200 * time.Millisecond
	callTimeout  = 10 * time.Second
)

// report describes one chain of calls. The test decodes it as trafficCall.
type report struct {
	Namespace string    `json:"namespace"`
	From      string    `json:"from"`
	Start     time.Time `json:"start"`
	Row       int64     `json:"row,omitempty"`
	Instance  int       `json:"instance,omitempty"`
	Error     string    `json:"error,omitempty"`
}

func (r report) print(err error) {
	if err != nil {
		r.Error = err.Error()
	}

	line, _ := json.Marshal(r) // these fields always encode
	fmt.Printf("traffic-report %s\n", line)
}

// runClient asks the first app to write rows. Their numbers are times, so that a restarted client repeats none.
func runClient(ctx context.Context, namespace, address, host string) {
	for sleep(ctx, callInterval) {
		start := time.Now()
		r := report{Namespace: namespace, From: "client", Start: start, Row: start.UnixMilli()}

		answer, err := post(address, host, url.Values{"row": {strconv.FormatInt(r.Row, 10)}})
		if err == nil {
			r.Instance, err = strconv.Atoi(answer)
		}
		r.print(err)
	}
}

func printRows(address, host string) error {
	answer, err := post(address, host, url.Values{"list": {"all"}})
	if err != nil {
		return err
	}

	_, err = fmt.Println(answer)
	return err
}

var httpClient = &http.Client{
	Timeout: callTimeout,
	Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp4", address)
		},
	},
}

// post sends a request that no proxy may repeat. An empty host means the host of the address.
func post(address, host string, query url.Values) (answer string, err error) {
	request, err := http.NewRequest(http.MethodPost, address+"?"+query.Encode(), strings.NewReader("request"))
	if err != nil {
		return "", err
	}
	request.Host = host

	response, err := httpClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	answer = strings.TrimSpace(string(body))
	if err == nil && response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: status %d: %s", address, response.StatusCode, answer)
	}
	return answer, err
}

// sleep reports whether the whole duration passed before ctx ended.
func sleep(ctx context.Context, duration time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(duration):
		return true
	}
}
