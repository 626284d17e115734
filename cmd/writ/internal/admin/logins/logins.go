// Package logins issues, lists and revokes the kubeconfigs of people, for 'writ login'.
//
// The secret of a credential is generated here and written only to the kubeconfig. The
// cluster gets its hash, in an api.Login, and decides who may issue which rights.
package logins

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
)

// Info describes a Login. It has nothing of the credential.
type Info struct {
	Name          string    `json:"name"`
	User          string    `json:"user"`
	Role          string    `json:"role"`
	Namespaces    []string  `json:"namespaces,omitempty"`
	AllNamespaces bool      `json:"allNamespaces,omitempty"`
	Expires       time.Time `json:"expires"`
	// Status is valid, expired or revoked.
	Status string `json:"status"`
}

// DescribeNamespaces returns the namespaces for a table.
func (i Info) DescribeNamespaces() string {
	return api.LoginSpec{Namespaces: i.Namespaces, AllNamespaces: i.AllNamespaces}.DescribeNamespaces()
}

func describeLogin(o object.Object) (Info, error) {
	login, err := api.Decode[api.Login](o)
	if err != nil {
		return Info{}, err
	}
	return newInfo(login), nil
}

func newInfo(login *api.Login) Info {
	return Info{
		Name:          login.Name,
		User:          login.Username(),
		Role:          login.Spec.Role,
		Namespaces:    slices.Clone(login.Spec.Namespaces),
		AllNamespaces: login.Spec.AllNamespaces,
		Expires:       login.Spec.Expires.UTC(),
		Status:        login.DescribeStatus(time.Now()),
	}
}

// ListValid returns the Logins among stored objects that are valid now.
func ListValid(objects []object.Object) (infos []Info) {
	for _, login := range api.ListValidLogins(objects, time.Now()) {
		infos = append(infos, newInfo(login))
	}
	return infos
}

// List returns all Logins by name, including expired ones.
func List(ctx context.Context, c *client.Client) ([]Info, error) {
	list, err := c.List(ctx, api.LoginKind, api.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list logins: %w", err)
	}

	infos := []Info{}
	for _, o := range list.Items {
		info, err := describeLogin(o)
		if err != nil {
			return nil, err
		}
		infos = append(infos, info)
	}
	return infos, nil
}

// Revoke deletes a Login.
func Revoke(ctx context.Context, c *client.Client, name string) error {
	err := c.Delete(ctx, api.LoginKind.Key("", name), "")
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("there is no login %q; see 'writ login list', or revoke the administrator's kubeconfigs with 'writ login rotate-admin'", name)
	}
	if err != nil {
		return fmt.Errorf("revoke login %q: %w", name, err)
	}
	return nil
}

// RotateAdmin revokes all administrator's kubeconfigs, and warns of servers that miss it.
func RotateAdmin(ctx context.Context, c *client.Client) (warnings []string, _ error) {
	// Afterwards, the client's own credential may be revoked.
	status, err := c.ClusterStatus(ctx, false)
	if err != nil {
		warnings = append(warnings, fmt.Sprintf("it is unknown whether all servers have the rotation: %v; run 'writ status'", err))
	}

	if err := c.RotateAdmin(ctx); err != nil {
		return nil, fmt.Errorf("rotate the administrator's kubeconfigs: %w", err)
	}

	for _, m := range status.Members {
		if m.Error != "" {
			warnings = append(warnings, fmt.Sprintf("server %s is unreachable; until it reaches the leader, it accepts the revoked kubeconfigs for its status and metrics, so reconnect or stop it", m.Address))
		}
	}
	return warnings, nil
}
