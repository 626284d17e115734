// Package jointoken manages the expiring tokens with which nodes and servers join.
//
// A token is writ1.ID.SECRET.CAHASH. The cluster stores only its SHA-256 hash
// and its expiry, in the Secret kube-system/join-token-ID, so RBAC on those
// Secrets decides who may add nodes.
package jointoken

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	version              = "writ1"
	idBytes, secretBytes = 4, 16
	secretType           = "writ.dev/join-token"
	namePrefix           = "join-token-"
	// retention is how long an expired token is reported as expired, not unknown.
	retention = 24 * time.Hour
	remedy    = "create a new one with 'writ token create'"
)

// Token is a parsed join token.
type Token struct {
	// ID is the public part, which names the token in lists and audit logs.
	ID             string
	secret, caHash string
}

// Parse reads a token. Its error never quotes the text.
func Parse(text string) (Token, error) {
	p := strings.Split(strings.TrimSpace(text), ".")
	if len(p) != 4 || p[0] != version || !isHex(p[1], idBytes) || !isHex(p[2], secretBytes) || !isHex(p[3], sha256.Size) {
		return Token{}, errors.New("the join token is malformed: want writ1.ID.SECRET.CAHASH; copy the whole token that 'writ token create' prints")
	}
	return Token{ID: p[1], secret: p[2], caHash: p[3]}, nil
}

// Text returns the whole token, including its secret.
func (t Token) Text() string { return version + "." + t.ID + "." + t.secret + "." + t.caHash }

// Pins reports whether the token was created for a CA. The hash covers the whole
// PEM bundle, so that no certificate can be added to it.
func (t Token) Pins(ca []byte) bool { return t.caHash == hash(ca) }

// Info describes a stored token.
type Info struct {
	ID      string    `json:"id"`
	Expires time.Time `json:"expires"`
	// ForServers says that servers can join with it too.
	ForServers bool `json:"forServers,omitempty"`
}

// Create stores a new token that pins ca (PEM).
func Create(ctx context.Context, c api.Client, ca []byte, expires time.Time) (Token, error) {
	return storeToken(ctx, c, ca, expires, false)
}

// CreateForServer is Create for a token that also admits servers, and so gives
// away the CA's key. c must be the control plane.
func CreateForServer(ctx context.Context, c api.Client, ca []byte, expires time.Time) (Token, error) {
	return storeToken(ctx, c, ca, expires, true)
}

// serverAnnotation repeats the data of a server token's Secret. Only the control
// plane can write it, so the right to edit Secrets does not yield such a token.
const serverAnnotation = "writ.dev/server-token"

func summarizeData(s *corev1.Secret) string {
	return fmt.Sprintf("%s %s", s.Data["sha256"], s.Data["expires"])
}

func storeToken(ctx context.Context, c api.Client, ca []byte, expires time.Time, forServers bool) (Token, error) {
	t := Token{ID: randomHex(idBytes), secret: randomHex(secretBytes), caHash: hash(ca)}
	s := &corev1.Secret{
		Namespace: metav1.NamespaceSystem, Name: namePrefix + t.ID,
		Type: secretType,
		Data: map[string][]byte{"sha256": []byte(hash([]byte(t.Text()))), "expires": []byte(expires.UTC().Format(time.RFC3339))},
	}
	if forServers {
		s.Annotations = map[string]string{serverAnnotation: summarizeData(s)}
	}
	o, err := api.Encode(api.Secret, s)
	if err == nil {
		_, err = c.Create(ctx, o)
	}
	return t, err
}

// Verify returns an Unauthorized error unless t is stored and has not expired.
func Verify(ctx context.Context, c api.Client, t Token, now time.Time) error {
	return verifyToken(ctx, c, t, now, false)
}

// VerifyForServer is Verify for a server that joins.
func VerifyForServer(ctx context.Context, c api.Client, t Token, now time.Time) error {
	return verifyToken(ctx, c, t, now, true)
}

func verifyToken(ctx context.Context, c api.Client, t Token, now time.Time, forServers bool) error {
	unknown := apierrors.NewUnauthorized(fmt.Sprintf("join token %s is not valid: it was deleted, has expired or is mistyped; %s", t.ID, remedy))
	o, err := c.Get(ctx, secretKey(t.ID))
	if apierrors.IsNotFound(err) {
		return unknown
	} else if err != nil {
		return err
	}
	s, err := api.Decode[corev1.Secret](o)
	if err != nil {
		return err
	}
	if s.Type != secretType || s.DeletionTimestamp != nil || subtle.ConstantTimeCompare(s.Data["sha256"], []byte(hash([]byte(t.Text())))) != 1 {
		return unknown
	}
	if forServers && !readInfo(s).ForServers {
		return apierrors.NewUnauthorized(fmt.Sprintf("join token %s is for nodes only; create one with 'writ token create --server'", t.ID))
	}
	if expires := readInfo(s).Expires; !now.Before(expires) {
		return apierrors.NewUnauthorized(fmt.Sprintf("join token %s expired at %s; %s", t.ID, expires.Format(time.RFC3339), remedy))
	}
	return nil
}

// List returns the stored tokens, sorted by ID.
func List(ctx context.Context, c api.Client) ([]Info, error) {
	list, err := c.List(ctx, api.Secret, api.ListOptions{Namespace: metav1.NamespaceSystem, FieldSelector: "type=" + secretType})
	if err != nil {
		return nil, err
	}
	tokens := []Info{}
	for _, o := range list.Items {
		s, err := api.Decode[corev1.Secret](o)
		if err != nil {
			return nil, err
		}
		if strings.HasPrefix(s.Name, namePrefix) {
			tokens = append(tokens, readInfo(s))
		}
	}
	return tokens, nil
}

// Delete removes a token, given whole or by ID, and returns its ID. Nodes that
// joined with it are not affected.
func Delete(ctx context.Context, c api.Client, id string) (string, error) {
	if t, err := Parse(id); err == nil {
		id = t.ID
	} else if !isHex(id, idBytes) {
		return "", errors.New("the argument is neither a join token nor the ID of one; see 'writ token list'")
	}
	err := c.Delete(ctx, secretKey(id), "")
	if apierrors.IsNotFound(err) {
		err = fmt.Errorf("join token %s not found; see 'writ token list'", id)
	}
	return id, err
}

// Prune removes the tokens that expired more than a day ago.
func Prune(ctx context.Context, c api.Client, now time.Time) error {
	tokens, err := List(ctx, c)
	for _, t := range tokens {
		if now.Sub(t.Expires) > retention {
			err = errors.Join(err, c.Delete(ctx, secretKey(t.ID), ""))
		}
	}
	return err
}

func readInfo(s *corev1.Secret) Info {
	expires, _ := time.Parse(time.RFC3339, string(s.Data["expires"])) // an invalid time counts as expired
	return Info{ID: strings.TrimPrefix(s.Name, namePrefix), Expires: expires, ForServers: s.Annotations[serverAnnotation] == summarizeData(s)}
}

func secretKey(id string) object.Key { return api.Secret.Key(metav1.NamespaceSystem, namePrefix+id) }

func hash(b []byte) string { return fmt.Sprintf("%x", sha256.Sum256(b)) }

func isHex(s string, size int) bool {
	return len(s) == 2*size && strings.Trim(s, "0123456789abcdef") == ""
}

func randomHex(size int) string {
	b := make([]byte, size)
	_, _ = rand.Read(b) // never fails
	return hex.EncodeToString(b)
}
