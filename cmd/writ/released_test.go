package main

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// releasedScripts returns the parameters for scripts of testdata/released.
func releasedScripts(t *testing.T, env map[string]string, names ...string) testscript.Params {
	params := harness.ConfigureScripts(t, "", env)
	for _, name := range names {
		params.Files = append(params.Files, filepath.Join("testdata", "released", name+".txtar"))
	}
	params.Cmds["redate"] = redateCertificates
	params.Cmds["servebucket"] = serveBucket
	params.Cmds["simulatepods"] = simulatePods
	return params
}

func TestReleasedBackup(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	testscript.Run(t, releasedScripts(t, nil, "backup", "backup_volumes", "backup_s3", "backup_markers", "images"))
}

func TestReleasedLogins(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	testscript.Run(t, releasedScripts(t, nil, "logins"))
}

// TestReleasedProjects continues with the projects of release 156237c7. Each script describes its
// part of the fixture. Those that need what the release applied restore a server of their own from
// releases.backup. The last two have its data directory. Its clusters had no nodes, so
// the status of pods was set through the API.
func TestReleasedProjects(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()

	env := map[string]string{"TARGET": "writ"}
	testscript.Run(t, releasedScripts(t, env, "unchanged", "init", "pins", "named_instances", "shorthands", "outcomes", "backup_schedules", "saved_plans", "unfinished"))
}

var recordScripts = []string{"record_rollback", "record_prune"}

// TestReleasedRecord runs the scripts of TestKubeReleasedRecord on Writ's server.
func TestReleasedRecord(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	testscript.Run(t, releasedScripts(t, nil, recordScripts...))
}

// TestKubeReleasedRecord gives each script a control plane, as both change the release.
func TestKubeReleasedRecord(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	for _, name := range recordScripts {
		kubeconfig := harness.StartKubernetes(t)
		harness.LoadEtcd(t, kubeconfig, "testdata/released/3e4a7dc-etcd.jsonl")
		testscript.Run(t, releasedScripts(t, map[string]string{"KUBECONFIG": kubeconfig, "TARGET": "kube"}, name))
	}
}

var certificatePEM = regexp.MustCompile(`(?s)-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----`)

// redateCertificates signs the certificates in some files again with their CA's
// key, as if they had been issued an hour ago, so that a fixture never expires.
// Keys, names, extensions and lifetimes stay. The files are PEM or JSON, and may
// be given as patterns.
//
//	redate data/pki data/pki/*.crt node/identity.json
func redateCertificates(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) < 2 || neg {
		ts.Fatalf("usage: redate CA-DIRECTORY FILE...")
	}
	ca, err := tls.LoadX509KeyPair(ts.MkAbs(args[0]+"/ca.crt"), ts.MkAbs(args[0]+"/ca.key"))
	ts.Check(err)
	issued := time.Now().Add(-time.Hour)
	signed := map[string]string{} // copies of a certificate must stay identical
	redate := func(text string) string {
		if signed[text] == "" {
			block, _ := pem.Decode([]byte(text))
			cert, err := x509.ParseCertificate(block.Bytes)
			ts.Check(err)
			cert.NotBefore, cert.NotAfter = issued, issued.Add(cert.NotAfter.Sub(cert.NotBefore))
			cert.ExtraExtensions = cert.Extensions
			block.Bytes, err = x509.CreateCertificate(rand.Reader, cert, ca.Leaf, cert.PublicKey, ca.PrivateKey)
			ts.Check(err)
			signed[text] = strings.TrimSpace(string(pem.EncodeToMemory(block)))
		}
		return signed[text]
	}
	for _, pattern := range args[1:] {
		files, _ := filepath.Glob(ts.MkAbs(pattern))
		if len(files) == 0 {
			ts.Fatalf("no file matches %s", pattern)
		}
		for _, file := range files {
			newline := "\n"
			if filepath.Ext(file) == ".json" {
				newline = `\n`
			}
			text := certificatePEM.ReplaceAllStringFunc(ts.ReadFile(file), func(old string) string {
				return strings.ReplaceAll(redate(strings.ReplaceAll(old, newline, "\n")), "\n", newline)
			})
			ts.Check(os.WriteFile(file, []byte(text), 0o600))
		}
	}
}
