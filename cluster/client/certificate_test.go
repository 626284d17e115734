package client_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/client"
)

func TestCertificateErrorsHaveCauseAndRemedy(t *testing.T) {
	const years = 2 * 365 * 24 * time.Hour
	for name, test := range map[string]struct {
		// These are when the certificates are issued, and the server's clock, relative to now.
		server, client, serverClock time.Duration
		want                        string
	}{
		"expired server": {server: -years, want: `its certificate expired at .* clock shows .* restart`},
		"future server":  {server: years, want: `its certificate is not valid until .* clock shows .* restart`},
		"expired client": {client: -years, want: `client certificate of "ann" expired at .* clock shows .*admin.kubeconfig`},
		"future client":  {client: years, want: `client certificate of "ann" is not valid until .* clock shows .*admin.kubeconfig`},
		"server's clock": {serverClock: years, want: `rejected this machine's certificate .* clocks of both machines`},
	} {
		t.Run(name, func(t *testing.T) {
			offset := -2 * years
			ca, err := auth.OpenAuthority(t.TempDir(), func() time.Time { return time.Now().Add(offset) })
			if err != nil {
				t.Fatal(err)
			}
			issue := func(at time.Duration, s auth.Subject) auth.Pair {
				offset = at
				pair, err := ca.Issue(s)
				if err != nil {
					t.Fatal(err)
				}
				return pair
			}
			serving, own := issue(test.server, auth.Subject{Name: "server", Hosts: []string{"127.0.0.1"}}), issue(test.client, auth.Subject{Name: "ann"})
			pair, err := tls.X509KeyPair(serving.Cert, serving.Key)
			if err != nil {
				t.Fatal(err)
			}
			s := httptest.NewUnstartedServer(http.NotFoundHandler())
			s.Config.ErrorLog, s.EnableHTTP2 = log.New(io.Discard, "", 0), true
			s.TLS = &tls.Config{
				Certificates: []tls.Certificate{pair}, ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: ca.Pool(),
				Time: func() time.Time { return time.Now().Add(test.serverClock) },
			}
			if test.serverClock != 0 {
				s.TLS.MaxVersion = tls.VersionTLS12 // in TLS 1.3 a reset can overtake the alert
			}
			s.StartTLS()
			defer s.Close()
			c, err := client.New(client.Config{Server: s.URL, CA: ca.PEM(), Cert: own.Cert, Key: own.Key})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			if got := fmt.Sprint(c.Ready(t.Context())); !regexp.MustCompile(test.want).MatchString(got) {
				t.Errorf("got %s, want %s", got, test.want)
			}
		})
	}
}
