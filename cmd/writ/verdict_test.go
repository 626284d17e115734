package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// verdictCase is one line of testdata/verdicts.txt.
type verdictCase struct {
	name, verdict, word string
	object              object.Object
}

// TestVerdicts requires the same verdict from check, plan and Writ's server, and
// Kubernetes' verdict from check --target kube.
func TestVerdicts(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	kubeconfig := harness.StartWritServer(t)
	dryRun := newDryRunner(t, kubeconfig)

	for _, c := range readVerdictCases(t) {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			expect := func(who string, accept bool, err error) {
				t.Helper()
				if accept != (err == nil) || (err != nil && !strings.Contains(err.Error(), c.word)) {
					t.Errorf("%s: want %s %s, got %v\n%s", who, c.verdict, c.word, err, c.object.JSON())
				}
			}

			expect("check", c.verdict == "valid", runOnObject(t, kubeconfig, c.object, "check"))
			expect("plan", c.verdict == "valid", runOnObject(t, kubeconfig, c.object, "plan"))
			expect("server", c.verdict == "valid", dryRun(c.object))
			expect("check --target kube", c.verdict != "invalid", runOnObject(t, kubeconfig, c.object, "check", "--target", "kube"))
		})
	}
}

// TestKubeVerdicts confirms the verdicts with a real kube-apiserver.
func TestKubeVerdicts(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	t.Parallel()
	dryRun := newDryRunner(t, harness.StartBareKubernetes(t, testenv.RequireInstalled(t, "control-plane")))

	for _, c := range readVerdictCases(t) {
		t.Run(c.name, func(t *testing.T) {
			if err := dryRun(c.object); (c.verdict == "invalid") != (err != nil) {
				t.Errorf("want %s, got %v\n%s", c.verdict, err, c.object.JSON())
			}
		})
	}
}

func readVerdictCases(t *testing.T) []verdictCase {
	text, err := os.ReadFile("testdata/verdicts.txt")
	if err != nil {
		t.Fatal(err)
	}
	var cases []verdictCase
	var group []string // apiVersion, kind, body
	for i, line := range strings.Split(string(text), "\n") {
		verdict, rest, _ := strings.Cut(line, " ")
		c := verdictCase{verdict: verdict}
		switch verdict {
		case "", "#":
			continue
		case "kind":
			group = strings.SplitN(rest, " ", 3)
			continue
		case "invalid", "unsupported":
			c.word, rest, _ = strings.Cut(rest, " ")
		case "valid":
		default:
			t.Fatalf("line %d: unknown verdict %q", i+1, verdict)
		}
		tree := map[string]any{"apiVersion": group[0], "kind": group[1], "metadata": map[string]any{"name": "x"}}
		if err := yaml.Unmarshal([]byte("{"+strings.Replace(group[2], "@", rest, 1)+"}"), &tree); err != nil {
			t.Fatalf("line %d: %v", i+1, err)
		}
		if c.object, err = object.FromTree(tree); err != nil {
			t.Fatalf("line %d: %v", i+1, err)
		}
		c.name = fmt.Sprintf("%s_line_%d", group[1], i+1)
		cases = append(cases, c)
	}
	return cases
}

// runOnObject runs writ on a directory that holds o, and returns its rejection.
func runOnObject(t *testing.T, kubeconfig string, o object.Object, args ...string) error {
	dir, home := t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "object.yaml"), o.JSON(), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), filepath.Join(harness.BinDir, "writ"), append(args, ".")...)
	cmd.Dir, cmd.Env = dir, []string{"KUBECONFIG=" + kubeconfig, "HOME=" + home}
	out, err := cmd.CombinedOutput()
	switch cmd.ProcessState.ExitCode() {
	case 0, 3: // 3 is a plan with changes
	case 1:
		return errors.New(string(out))
	default:
		t.Fatalf("writ %v: %v\n%s", args, err, out)
	}
	return nil
}

// newDryRunner returns a function that creates an object as a dry run, in the
// object's own API version, and returns the server's rejection.
func newDryRunner(t *testing.T, kubeconfig string) func(object.Object) error {
	config, err := client.LoadKubeconfig(kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	secure := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: config.ServerName}
	secure.RootCAs.AppendCertsFromPEM(config.CA)
	if len(config.Cert) > 0 {
		pair, err := tls.X509KeyPair(config.Cert, config.Key)
		if err != nil {
			t.Fatal(err)
		}
		secure.Certificates = []tls.Certificate{pair}
	}
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: secure}, Timeout: time.Minute}
	t.Cleanup(web.CloseIdleConnections)
	return func(o object.Object) error {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, config.Server+collectionPath(o)+"?dryRun=All&fieldValidation=Strict", bytes.NewReader(o.JSON()))
		if err != nil {
			return err
		}
		request.Header.Set("Content-Type", "application/json")
		if config.Token != "" {
			request.Header.Set("Authorization", "Bearer "+config.Token)
		}
		response, err := web.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode == http.StatusCreated {
			return err
		}
		return fmt.Errorf("%s: %s", response.Status, body)
	}
}

func collectionPath(o object.Object) string {
	prefix := "/apis/" + o.APIVersion()
	if o.Group() == "" {
		prefix = "/api/v1"
	}
	if k, _ := api.Lookup(o.Group(), o.Kind()); k.Namespaced || o.Kind() == api.EventKind.Kind {
		prefix += "/namespaces/default"
	}
	plural, _ := meta.UnsafeGuessKindToResource(schema.FromAPIVersionAndKind(o.APIVersion(), o.Kind()))
	return prefix + "/" + plural.Resource
}
