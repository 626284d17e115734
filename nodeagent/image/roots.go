package image

import (
	"encoding/pem"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// encodeRootCertificates returns Mozilla's root certificates as PEM. They are compiled
// into Writ, so that an image's digest does not depend on the host's files.
func encodeRootCertificates() []byte {
	var encoded []byte
	for root := range bundle.Roots() {
		// PEM cannot express that a root is distrusted after some date.
		if root.Constraint != nil {
			continue
		}
		encoded = append(encoded, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
	}
	return encoded
}

// listCertificateFiles places PEM certificates where crypto/x509 looks first on Linux.
func listCertificateFiles(certificates []byte) []layerFile {
	return []layerFile{
		{"etc/ssl/", 0o755, nil},
		{"etc/ssl/certs/", 0o755, nil},
		{"etc/ssl/certs/ca-certificates.crt", 0o644, certificates},
	}
}
