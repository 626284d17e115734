package server_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/jointoken"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/internal/testenv"
)

// patientElection keeps a busy test machine from starting elections.
const patientElection = 2 * time.Second

// startMembers starts a cluster whose leader is the first server.
func startMembers(t *testing.T, n int) ([]*running, []server.Options) {
	options := []server.Options{{Data: t.TempDir(), ElectionTimeout: patientElection}}
	members := []*running{startWith(t, options[0])}
	token, err := members[0].admin(t).CreateServerToken(t.Context(), time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	for i := 1; i < n; i++ {
		options = append(options, server.Options{Data: t.TempDir(), ElectionTimeout: patientElection, Join: members[i-1].URL(), JoinToken: token})
		members = append(members, startWith(t, options[i]))
	}
	return members, options
}

func expectMessage(t *testing.T, err error, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), want) {
		t.Fatalf("got %v, want %q", err, want)
	}
}

func TestRollingRestartOnNewAddresses(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	members, options := startMembers(t, 3)
	for i := range members {
		members[i].stop(t)
		members[i] = startWith(t, options[i])
		c := members[i].admin(t)
		create(t, c, doc(t, `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"d%d","namespace":"default"},"spec":{"selector":{"matchLabels":{"a":"%[1]d"}},
			"template":{"metadata":{"labels":{"a":"%[1]d"}},"spec":{"containers":[{"name":"c","image":"i"}]}}}}`, i))
		eventually(t, c, api.Pod, "one pod for each Deployment", func(pods []object.Object) bool { return len(pods) == i+1 })
	}
}

func TestRemovedServerStops(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	members, _ := startMembers(t, 3)
	c := members[1].admin(t)
	status, err := c.ClusterStatus(t.Context(), false)
	expectMessage(t, err, "<nil>")
	expectMessage(t, c.RemoveServer(t.Context(), status.Members[2].ID), "<nil>")
	expectMessage(t, <-members[2].done, "was removed from its cluster")
	members[2].done <- nil

	// Without its majority a server reports its status, and serves nothing.
	members[0].stop(t)
	_, err = c.List(t.Context(), api.Secret, api.ListOptions{})
	expectMessage(t, err, "has no leader")
	if status, err = c.ClusterStatus(t.Context(), false); err != nil || len(status.Members) != 2 || status.Members[0].Error == "" {
		t.Errorf("status without a quorum: %+v, %v", status, err)
	}
}

func TestRefusedJoins(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	members, options := startMembers(t, 2)
	c, valid := members[0].admin(t), options[1].JoinToken
	nodeToken, err := jointoken.Create(t.Context(), c, []byte(c.CA()), time.Now().Add(time.Hour))
	expectMessage(t, err, "<nil>")
	foreign := t.TempDir()
	start(t, foreign).stop(t)
	for want, o := range map[string]server.Options{
		"is for nodes only":           {Data: t.TempDir(), JoinToken: nodeToken.Text()},
		"the data of another cluster": {Data: foreign, JoinToken: valid},
		"cannot reach this server at": {Data: t.TempDir(), JoinToken: valid, Advertise: "127.0.0.1:1"},
		"or run 'writ server remove":  {Data: t.TempDir(), JoinToken: valid, Advertise: strings.TrimPrefix(members[1].URL(), "https://")},
	} {
		o.Listen, o.Join = "127.0.0.1:0", members[1].URL()
		s, err := server.New(o)
		expectMessage(t, err, "<nil>")
		expectMessage(t, s.Run(t.Context()), want)
	}
	node, err := client.FromKubeconfig(members[1].NodeKubeconfig())
	expectMessage(t, err, "<nil>")
	defer node.Close()
	_, err = node.CreateServerToken(t.Context(), time.Now().Add(time.Hour))
	expectMessage(t, err, `"system:bootstrap:node" cannot post`)
}

func TestOnlyServersForwardAnIdentity(t *testing.T) {
	members, _ := startMembers(t, 2)
	admin, err := client.LoadKubeconfig(members[0].AdminKubeconfig())
	expectMessage(t, err, "<nil>")
	certificate, _ := pem.Decode(admin.Cert)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(admin.CA)
	anonymous := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	for _, member := range members {
		for path, want := range map[string]int{"/api/v1/secrets": 401, "/writ/v1/peer/status": 403, "/writ/v1/peer/member": 403, "/readyz": 200} {
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, member.URL()+path, nil)
			request.Header.Set("Writ-Client-Address", "127.0.0.1:1")
			request.Header.Set("Writ-Client-Certificate", base64.StdEncoding.EncodeToString(certificate.Bytes))
			request.Header.Set("Connection", "Writ-Client-Address")
			response, err := anonymous.RoundTrip(request)
			expectMessage(t, err, "<nil>")
			if response.Body.Close(); response.StatusCode != want {
				t.Errorf("%s: got %s, want %d", request.URL, response.Status, want)
			}
		}
	}
}

func TestSigningKeysFollowTheLeader(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	_, options := startMembers(t, 2)
	readKeys := func(i int) string {
		shared, _ := auth.ReadShared(filepath.Join(options[i].Data, "pki"))
		return string(shared.SigningKeys)
	}
	old := readKeys(1)
	expectMessage(t, os.Remove(filepath.Join(options[0].Data, "pki", "service-account.keys")), "<nil>")
	for start := time.Now(); readKeys(1) == old || readKeys(1) != readKeys(0); time.Sleep(50 * time.Millisecond) {
		if time.Since(start) > time.Minute {
			t.Fatal("the follower did not get the new key")
		}
	}
}

func TestCertificateFromAnotherCA(t *testing.T) {
	dir := t.TempDir()
	ca, err := auth.OpenAuthority(dir, nil)
	expectMessage(t, err, "<nil>")
	pair, err := ca.Issue(auth.Subject{Name: "public", Hosts: []string{"writ.example.com", "localhost"}})
	file := filepath.Join(dir, "public.pem")
	expectMessage(t, errors.Join(err, auth.WriteFile(file, append(pair.Cert, pair.Key...))), "<nil>")
	s := startWith(t, server.Options{Data: t.TempDir(), CertFile: file, KeyFile: file})
	for name, want := range map[string]string{"writ.example.com": "<nil>", "localhost": "unknown authority", "127.0.0.1": "unknown authority"} {
		c, err := tls.Dial("tcp", strings.TrimPrefix(s.URL(), "https://"), &tls.Config{RootCAs: ca.Pool(), ServerName: name})
		if expectMessage(t, err, want); err == nil {
			c.Close()
		}
	}
}
