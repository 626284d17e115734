package pod

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// Where in-cluster clients look for their credentials.
const (
	apiAccessPath   = api.TokenMountPath
	rootCAConfigMap = "kube-root-ca.crt"
	defaultAccount  = "default"
)

// TokenIssuer issues ServiceAccount tokens, as client.Client does.
type TokenIssuer interface {
	CreateToken(ctx context.Context, namespace, account string, spec authenticationv1.TokenRequestSpec) (authenticationv1.TokenRequestStatus, error)
}

// tokenClockSkew is less than the servers tolerate in a token from the future.
const tokenClockSkew = time.Minute

type token struct {
	value string
	// The token is kept while the clock is between these.
	validFrom, renewAt time.Time
}

func (w *Worker) accountName() string {
	//lint:ignore SA1019 Kubernetes still accepts the old field.
	return cmp.Or(w.pod.Spec.ServiceAccountName, w.pod.Spec.DeprecatedServiceAccount, defaultAccount)
}

// addAPIAccess adds the mount of the pod's credentials, unless its path is taken.
func (w *Worker) addAPIAccess(ctx context.Context, mounts []runtime.Mount) ([]runtime.Mount, error) {
	if slices.ContainsFunc(mounts, func(m runtime.Mount) bool { return path.Clean(m.Target) == apiAccessPath }) {
		return mounts, nil
	}
	v, err := w.setUpAPIAccess(ctx)
	switch {
	case w.accountName() == defaultAccount && (apierrors.IsNotFound(err) || apierrors.IsForbidden(err)):
		w.o.Event(corev1.EventTypeWarning, eventFailedMount, "starting without API credentials: "+err.Error())
	case apierrors.IsNotFound(err):
		return nil, waitError{fmt.Errorf("%w; create it, or change serviceAccountName", err), reasonConfigError, eventFailedMount}
	case err != nil:
		return nil, waitError{err, reasonCreating, eventFailedMount}
	case v != nil:
		mounts = append(mounts, runtime.Mount{Source: v.dir, Target: apiAccessPath, ReadOnly: true})
	}
	return mounts, nil
}

// setUpAPIAccess returns the volume with the pod's credentials, or nil if the
// pod or else its ServiceAccount opts out.
func (w *Worker) setUpAPIAccess(ctx context.Context) (*volume, error) {
	if w.o.Tokens == nil || w.o.ServiceAccount == nil {
		return nil, nil
	}
	if v := findTokenVolume(&w.pod.Spec); v != nil {
		return w.setUpVolume(ctx, v)
	}
	automount := cmp.Or(w.pod.Spec.AutomountServiceAccountToken, w.automount.Load())
	if automount == nil {
		account, err := w.o.ServiceAccount(ctx, w.accountName())
		if err != nil {
			return nil, fmt.Errorf("get ServiceAccount: %w", err)
		}
		automount = cmp.Or(account.AutomountServiceAccountToken, new(true))
		w.automount.Store(automount)
	}
	if !*automount {
		return nil, nil
	}
	return w.setUpVolume(ctx, newAPIAccessVolume())
}

// findTokenVolume returns the volume with credentials that admission has added.
// A pod has none if it opts out, or was stored before its ServiceAccount or by an
// older server.
func findTokenVolume(s *corev1.PodSpec) *corev1.Volume {
	i := slices.IndexFunc(s.Volumes, func(v corev1.Volume) bool {
		return strings.HasPrefix(v.Name, api.TokenVolumePrefix) && v.Projected != nil
	})
	if i < 0 || slices.ContainsFunc(slices.Concat(s.InitContainers, s.Containers), func(c corev1.Container) bool {
		return !slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return path.Clean(m.MountPath) == apiAccessPath })
	}) {
		return nil
	}
	return &s.Volumes[i]
}

// isTokenMount reports whether addAPIAccess is responsible for a mount.
func (w *Worker) isTokenMount(m corev1.VolumeMount) bool {
	if m.MountPath != apiAccessPath || m.SubPath != "" || m.SubPathExpr != "" {
		return false
	}
	v := findTokenVolume(&w.pod.Spec)
	return v != nil && v.Name == m.Name
}

func newAPIAccessVolume() *corev1.Volume {
	spec := &corev1.Volume{Name: "kube-api.access"} // no declared volume has a dot in its name
	spec.Projected = &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{
		{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{Path: corev1.ServiceAccountTokenKey}},
		{ConfigMap: &corev1.ConfigMapProjection{Name: rootCAConfigMap}},
		{DownwardAPI: &corev1.DownwardAPIProjection{Items: []corev1.DownwardAPIVolumeFile{
			{Path: corev1.ServiceAccountNamespaceKey, FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.namespace"}},
		}}},
	}}
	return spec
}

// renewToken returns old, or a new token once half of old's lifetime has passed
// or if old was issued by a clock that is ahead of this one.
func (w *Worker) renewToken(ctx context.Context, old token, p *corev1.ServiceAccountTokenProjection) (token, error) {
	now := w.o.Now().Round(0) // wall time: tokens also age while the machine sleeps
	if now.Before(old.renewAt) && !now.Before(old.validFrom) {
		return old, nil
	}
	if w.o.Tokens == nil {
		return old, errors.New("this node cannot request ServiceAccount tokens")
	}
	spec := authenticationv1.TokenRequestSpec{
		ExpirationSeconds: p.ExpirationSeconds,
		BoundObjectRef:    &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Pod", Name: w.pod.Name, UID: w.pod.UID},
	}
	if p.Audience != "" {
		spec.Audiences = []string{p.Audience}
	}
	issued, err := w.o.Tokens.CreateToken(ctx, w.pod.Namespace, w.accountName(), spec)
	if err != nil {
		return old, fmt.Errorf("request token: %w", err)
	}

	return token{
		value:     issued.Token,
		validFrom: cmp.Or(readNotBefore(issued.Token), now).Add(-tokenClockSkew),
		renewAt:   now.Add(issued.ExpirationTimestamp.Sub(now) / 2),
	}, nil
}

// readNotBefore returns a JWT's nbf claim, or the zero time if it has none.
func readNotBefore(jwt string) time.Time {
	_, rest, _ := strings.Cut(jwt, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	payload, err := base64.RawURLEncoding.DecodeString(encoded)
	if err != nil {
		return time.Time{}
	}

	var claims struct {
		NotBefore int64 `json:"nbf"`
	}
	if json.Unmarshal(payload, &claims) != nil || claims.NotBefore == 0 {
		return time.Time{}
	}
	return time.Unix(claims.NotBefore, 0)
}
