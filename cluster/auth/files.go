package auth

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"

	"github.com/writ-dev/writ/internal/atomicfile"
)

const pendingSuffix = ".pending"

var (
	credentialFile = atomicfile.Options{Mode: 0o600, Secret: true, InheritOwner: true}
	credentialDir  = atomicfile.Options{Mode: 0o700, InheritOwner: true}
)

func encodeKey(key *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

func parsePair(p Pair) (*x509.Certificate, crypto.Signer, error) {
	pair, err := tls.X509KeyPair(p.Cert, p.Key)
	if err != nil {
		return nil, nil, err
	}
	key, ok := pair.PrivateKey.(crypto.Signer)
	if !ok {
		return nil, nil, errors.New("the key cannot sign")
	}
	return pair.Leaf, key, nil
}

// readPair returns an error that is os.ErrNotExist only when both files are
// missing: half a pair is damage, not a fresh start.
func readPair(certPath, keyPath string) (Pair, error) {
	cert, certErr := os.ReadFile(certPath)
	key, keyErr := os.ReadFile(keyPath)
	switch {
	case certErr == nil && keyErr == nil:
		return Pair{Cert: cert, Key: key}, nil
	case errors.Is(certErr, os.ErrNotExist) && errors.Is(keyErr, os.ErrNotExist):
		return Pair{}, certErr
	case errors.Is(certErr, os.ErrNotExist):
		return Pair{}, fmt.Errorf("%s exists but %s is missing", keyPath, certPath)
	case errors.Is(keyErr, os.ErrNotExist):
		return Pair{}, fmt.Errorf("%s exists but %s is missing", certPath, keyPath)
	}
	return Pair{}, errors.Join(certErr, keyErr)
}

func writePair(certPath, keyPath string, p Pair) error {
	// The key first: a certificate without it could not be replaced by hand.
	if err := WriteFile(keyPath, p.Key); err != nil {
		return err
	}
	return WriteFile(certPath, p.Cert)
}

// createPair is writePair for a pair that is never issued again. The certificate
// waits under another name until the key is on disk, so that finishPair can tell an
// interrupted creation from a lost file.
func createPair(certPath, keyPath string, p Pair) error {
	if err := WriteFile(certPath+pendingSuffix, p.Cert); err != nil {
		return err
	}
	if err := WriteFile(keyPath, p.Key); err != nil {
		return err
	}
	return atomicfile.Rename(certPath+pendingSuffix, certPath)
}

// finishPair completes a createPair that was interrupted after it wrote the key.
func finishPair(certPath, keyPath string) error {
	if _, err := os.Lstat(certPath); !errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if _, err := tls.LoadX509KeyPair(certPath+pendingSuffix, keyPath); err != nil {
		return nil // readPair reports what is missing.
	}
	return atomicfile.Rename(certPath+pendingSuffix, certPath)
}

// WriteFile writes credentials atomically and durably. Only its owner can read a
// new file; root creates it for the owner of the directory.
func WriteFile(path string, b []byte) error { return atomicfile.WriteFile(path, b, credentialFile) }
