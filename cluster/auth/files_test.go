package auth

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestInterruptedAuthorityIsFinished(t *testing.T) {
	dir := t.TempDir()
	first, err := OpenAuthority(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	cert := filepath.Join(dir, "ca.crt")
	if err := os.Rename(cert, cert+".pending"); err != nil {
		t.Fatal(err)
	}
	if second, err := OpenAuthority(dir, nil); err != nil || !bytes.Equal(second.PEM(), first.PEM()) {
		t.Fatalf("got another authority, or the error %v", err)
	}
	if err := os.Remove(cert); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenAuthority(dir, nil); err == nil {
		t.Error("a lost certificate was replaced")
	}
}
