package gitsync_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// TestHooks sends what forges send, and what others might.
func TestHooks(t *testing.T) {
	w := newWorld(t)
	w.commit(configMap("a", "red"))
	w.secret("hook", map[string][]byte{"token": []byte("s3cret\n")})
	w.source("shop", func(s *api.SourceSpec) {
		s.Ref, s.Webhook = "main", &api.SourceWebhook{SecretRef: corev1.LocalObjectReference{Name: "hook"}}
	})
	w.secret("empty", map[string][]byte{"other": []byte("x")})
	w.source("open", func(s *api.SourceSpec) {
		s.Webhook = &api.SourceWebhook{SecretRef: corev1.LocalObjectReference{Name: "empty"}}
	})
	push := `{"ref":"refs/heads/main","repository":{"default_branch":"main"}}`
	signature := func(body, token string) string {
		mac := hmac.New(sha256.New, []byte(token))
		mac.Write([]byte(body))
		return "sha256=" + hex.EncodeToString(mac.Sum(nil))
	}
	next := w.commit(configMap("a", "blue"))
	for _, tt := range []struct {
		name, path, header, value, body string
		code                            int
	}{
		{"nobody", "/hooks/default/shop", "X-Other", "", push, http.StatusForbidden},
		{"wrong token", "/hooks/default/shop", "X-Gitlab-Token", "s3cre", push, http.StatusForbidden},
		{"wrong signature", "/hooks/default/shop", "X-Hub-Signature-256", signature(push, "other"), push, http.StatusForbidden},
		{"changed body", "/hooks/default/shop", "X-Hub-Signature-256", signature(push, "s3cret"), push + " ", http.StatusForbidden},
		{"no source", "/hooks/default/other", "X-Gitlab-Token", "s3cret", push, http.StatusForbidden},
		{"no token", "/hooks/default/open", "X-Gitlab-Token", "", push, http.StatusForbidden},
		{"no name", "/hooks/default", "X-Gitlab-Token", "s3cret", push, http.StatusNotFound},
		{"another branch", "/hooks/default/shop", "X-Gitlab-Token", "s3cret", strings.Replace(push, "heads/main", "heads/x", 1), http.StatusOK},
		{"GitHub", "/hooks/default/shop", "X-Hub-Signature-256", signature(push, "s3cret"), push, http.StatusAccepted},
		{"signed with the newline", "/hooks/default/shop", "X-Hub-Signature-256", signature(push, "s3cret\n"), push, http.StatusAccepted},
		{"GitLab", "/hooks/default/shop", "X-Gitlab-Token", "s3cret", push, http.StatusAccepted},
		{"plain", "/hooks/default/shop", "Authorization", "Bearer s3cret", "", http.StatusAccepted},
	} {
		r := httptest.NewRequest(http.MethodPost, tt.path, strings.NewReader(tt.body))
		r.Header.Set(tt.header, tt.value)
		out := httptest.NewRecorder()
		w.hooks.ServeHTTP(out, r)
		if out.Code != tt.code {
			t.Errorf("%s: got %d, want %d: %s", tt.name, out.Code, tt.code, out.Body)
		}
	}
	w.until("shop", "as the commit that the hooks were about", func(s *api.Source) bool { return s.Status.AppliedRevision == "main@sha1:"+next })
}
