package identity

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"

	"k8s.io/client-go/util/keyutil"

	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/jointoken"
)

const (
	fileName   = "identity.json"
	fileFormat = "writ.dev/node-identity/v1"
)

// record is the identity file. One file holds all parts, so that they change
// atomically. Until the first join succeeds, it has only a key.
type record struct {
	Format      string `json:"format"`
	Key         string `json:"key"`
	Name        string `json:"name,omitempty"`
	Server      string `json:"server,omitempty"`
	CA          string `json:"ca,omitempty"`
	Certificate string `json:"certificate,omitempty"`
	// Servers are the URLs of all servers, if there are several.
	Servers []string `json:"servers,omitempty"`
	// Replaced is a configured URL from which the servers have moved.
	Replaced string `json:"replaced,omitempty"`
}

// loadRecord reads the file, or creates it with a new key. The key is stored
// before the server binds a name to it, so a crash while joining loses nothing.
func loadRecord(path string) (record, error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return createRecord(path)
	} else if err != nil {
		return record{}, fmt.Errorf("read the node identity: %w", err)
	}
	var r record
	if err = json.Unmarshal(b, &r); err == nil {
		if r.Format != fileFormat && r.Format != "" {
			return r, fmt.Errorf("the node identity %s has the unknown format %q; use the version of Writ that wrote it", path, r.Format)
		}
		err = r.validate()
	}
	if err != nil {
		return r, fmt.Errorf("the node identity %s is corrupt: %w; restore it from a backup, or remove it, run 'writ drain NAME --lost --leave-volumes' and join again with 'writ token create'", path, err)
	}
	return r, nil
}

func createRecord(path string) (record, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return record{}, err
	}
	text, err := keyutil.MarshalPrivateKeyToPEM(key)
	if err != nil {
		return record{}, err
	}
	r := record{Format: fileFormat, Key: string(text)}
	return r, r.save(path)
}

func (r record) validate() error {
	if _, err := keyutil.ParsePrivateKeyPEM([]byte(r.Key)); err != nil {
		return err
	}
	if r.Format == fileFormat && r.Name+r.Server+r.CA+r.Certificate == "" {
		return nil
	}
	pair, err := r.keyPair()
	if err != nil {
		return err
	}
	if pair.Leaf.Subject.CommonName != auth.NodePrefix+r.Name {
		return fmt.Errorf("the certificate is not for node %q", r.Name)
	}
	if !x509.NewCertPool().AppendCertsFromPEM([]byte(r.CA)) {
		return errors.New("the CA is not a PEM certificate")
	}
	_, err = jointoken.ParseServer(r.Server)
	return err
}

func (r record) keyPair() (*tls.Certificate, error) {
	pair, err := tls.X509KeyPair([]byte(r.Certificate), []byte(r.Key))
	return &pair, err
}

func (r record) save(path string) error {
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return auth.WriteFile(path, append(b, '\n'))
}

// createCSR returns a PEM certificate request for the key and an address.
func (r record) createCSR(address netip.Addr) ([]byte, error) {
	key, err := keyutil.ParsePrivateKeyPEM([]byte(r.Key))
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{IPAddresses: []net.IP{address.AsSlice()}}, key)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}), err
}
