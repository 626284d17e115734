package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

// loginTokenPrefix begins every login token. No part of a token has an underscore.
const loginTokenPrefix = "writ-login_"

// LoginToken is the bearer token of an [api.Login].
type LoginToken struct {
	// Name and UID identify the Login. The UID keeps a token from matching a Login
	// that was recreated from a copy of the old one.
	Name, UID string
	Secret    string
}

// NewLoginToken returns a token with a random secret. Set its UID once the Login exists.
func NewLoginToken(name string) LoginToken {
	return LoginToken{Name: name, Secret: rand.Text()}
}

// ParseLoginToken returns the parts of a bearer token, and whether it is a login token.
func ParseLoginToken(text string) (LoginToken, bool) {
	rest, hasPrefix := strings.CutPrefix(text, loginTokenPrefix)
	if !hasPrefix {
		return LoginToken{}, false
	}

	parts := strings.SplitN(rest, "_", 3)
	if len(parts) != 3 || len(validation.IsDNS1123Subdomain(parts[0])) > 0 {
		return LoginToken{}, false
	}
	return LoginToken{Name: parts[0], UID: parts[1], Secret: parts[2]}, true
}

// Text returns the token as a client sends it.
func (t LoginToken) Text() string {
	return loginTokenPrefix + t.Name + "_" + t.UID + "_" + t.Secret
}

// Hash returns the value for [api.LoginSpec.TokenHash].
func (t LoginToken) Hash() string {
	sum := sha256.Sum256([]byte(t.Secret))
	return hex.EncodeToString(sum[:])
}

// Matches reports whether t is the credential of a Login, which may have expired.
func (t LoginToken) Matches(login *api.Login) bool {
	hasSecret := subtle.ConstantTimeCompare([]byte(t.Hash()), []byte(login.Spec.TokenHash)) == 1
	return hasSecret && t.Name == login.Name && t.UID == string(login.UID)
}
