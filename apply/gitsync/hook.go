package gitsync

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// hookKey is the key of the webhook's Secret.
const hookKey = "token"

// ServeHTTP takes POST /hooks/NAMESPACE/NAME, by which a forge says that there
// is something new. Whoever sends it shows that they have the Source's token: by
// a signature of the body, as GitHub and Gitea do (X-Hub-Signature-256), or by the
// token itself, as GitLab does (X-Gitlab-Token), or as Authorization: Bearer.
func (l *Loop) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	l.mu.Lock()
	env, c := l.env, l.controller
	l.mu.Unlock()
	if c == nil {
		http.Error(w, "not ready yet", http.StatusServiceUnavailable)
		return
	}
	l.serveHook(w, r, env.Client, func(k object.Key) error {
		l.ask(k)
		c.Enqueue(k)
		return nil
	})
}

// NewRelay returns a webhook handler that also works on a replica that does not
// lead: it requests the sync by annotating the Source.
func (l *Loop) NewRelay(c api.Client) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l.serveHook(w, r, c, func(k object.Key) error { return requestSync(r.Context(), c, k) })
	})
}

func requestSync(ctx context.Context, c api.Client, k object.Key) error {
	for {
		o, err := c.Get(ctx, k)
		if err != nil {
			return err
		}
		tree := o.Tree()
		if err := unstructured.SetNestedField(tree, time.Now().UTC().Format(time.RFC3339Nano), "metadata", "annotations", api.AnnotationSync); err != nil {
			return err
		}
		if o, err = object.FromTree(tree); err != nil {
			return err
		}
		if _, err = c.Update(ctx, o); !apierrors.IsConflict(err) {
			return err
		}
	}
}

func (l *Loop) serveHook(w http.ResponseWriter, r *http.Request, c api.Client, trigger func(object.Key) error) {
	parts := strings.Split(strings.TrimPrefix(r.URL.Path, "/hooks/"), "/")
	if r.Method != http.MethodPost || len(parts) != 2 {
		http.Error(w, "POST to /hooks/NAMESPACE/NAME of a Source", http.StatusNotFound)
		return
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, "the request body is too large or truncated", http.StatusBadRequest)
		return
	}
	k := api.SourceKind.Key(parts[0], parts[1])
	s, token, err := l.hooked(r.Context(), c, parts[0], parts[1])
	if err != nil || !isAuthentic(r.Header, body, token) {
		// Which of the two it is tells strangers what there is.
		http.Error(w, "no Source of this name has a webhook with this token", http.StatusForbidden)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if !concerns(r.Header, body, s.Spec.Ref) {
		_, _ = io.WriteString(w, "nothing to sync\n")
		return
	}
	if err := trigger(k); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.WriteHeader(http.StatusAccepted)
	_, _ = io.WriteString(w, "syncing\n")
}

// hooked returns a Source that has a webhook, with its token.
func (l *Loop) hooked(ctx context.Context, c api.Client, namespace, name string) (*api.Source, []byte, error) {
	s, err := getSource(ctx, c, api.SourceKind.Key(namespace, name))
	if err != nil {
		return nil, nil, err
	}
	if s.Spec.Webhook == nil {
		return nil, nil, errors.New("no webhook")
	}
	if c, err = l.connectAs(ctx, c, s); err != nil {
		return nil, nil, err
	}
	secret, err := secretOf(ctx, c, namespace, s.Spec.Webhook.SecretRef.Name)
	if err != nil {
		return nil, nil, err
	}
	return s, secret.Data[hookKey], nil
}

// isAuthentic accepts the token with or without the white space around it, such as the
// final newline of a file.
func isAuthentic(h http.Header, body, token []byte) bool {
	trimmed := bytes.TrimSpace(token)
	return len(trimmed) > 0 && (signed(h, body, trimmed) || signed(h, body, token))
}

// signed says whether a request is from who has the token.
func signed(h http.Header, body, token []byte) bool {
	if len(token) == 0 {
		return false
	}
	if signature, ok := strings.CutPrefix(h.Get("X-Hub-Signature-256"), "sha256="); ok {
		mac := hmac.New(sha256.New, token)
		mac.Write(body)
		got, err := hex.DecodeString(signature)
		return err == nil && hmac.Equal(got, mac.Sum(nil))
	}
	shown := h.Get("X-Gitlab-Token")
	if bearer, ok := strings.CutPrefix(h.Get("Authorization"), "Bearer "); ok {
		shown = bearer
	}
	return subtle.ConstantTimeCompare([]byte(shown), token) == 1
}

// concerns says whether an event may be about a Source's ref. What says nothing
// of that is.
func concerns(h http.Header, body []byte, ref string) bool {
	if h.Get("X-Github-Event") == "ping" {
		return false
	}
	var push struct {
		Ref        string `json:"ref"`
		Repository struct {
			Default string `json:"default_branch"`
		} `json:"repository"`
		Project struct {
			Default string `json:"default_branch"`
		} `json:"project"`
	}
	if json.Unmarshal(body, &push) != nil || !strings.HasPrefix(push.Ref, "refs/") {
		return true
	}
	if ref == "" || ref == "HEAD" {
		if ref = push.Repository.Default + push.Project.Default; ref == "" {
			return true
		}
	}
	return push.Ref == ref || push.Ref == "refs/heads/"+ref || push.Ref == "refs/tags/"+ref
}
