package image

import (
	"bytes"
	"crypto/x509"
	"os"
	"path/filepath"
	"testing"
)

func TestBuildAddsRootCertificates(t *testing.T) {
	s := open(t)
	built, err := s.Build(t.Context(), BuildOptions{Dir: writeProgram(t, t.TempDir(), greet), Ref: "greet"})
	if err != nil {
		t.Fatal(err)
	}
	root, err := s.Unpack(t.Context(), built.Ref)
	if err != nil {
		t.Fatal(err)
	}

	bundle, err := os.ReadFile(filepath.Join(root.Layers[0], "etc", "ssl", "certs", "ca-certificates.crt"))
	if err != nil {
		t.Fatal(err)
	}
	if !x509.NewCertPool().AppendCertsFromPEM(bundle) {
		t.Error("the bundle has no certificate")
	}
}

func TestBuildEmbedsTimeZonesAndKeepsTags(t *testing.T) {
	t.Setenv("GOFLAGS", "-buildvcs=false -tags=custom")
	s := open(t)
	dir := writeProgram(t, t.TempDir(), "//go:build custom\n\npackage main\n\nimport \"time\"\n\nfunc main() { time.LoadLocation(\"Asia/Tokyo\") }\n")
	built, err := s.Build(t.Context(), BuildOptions{Dir: dir, Ref: "greet"})
	if err != nil {
		t.Fatal(err)
	}
	root, err := s.Unpack(t.Context(), built.Ref)
	if err != nil {
		t.Fatal(err)
	}

	binary, err := os.ReadFile(filepath.Join(root.Layers[0], "bin", "greet"))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(binary, []byte("Antarctica/Troll")) {
		t.Error("the program has no time zone database")
	}
}
