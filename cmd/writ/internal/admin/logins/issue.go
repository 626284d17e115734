package logins

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/atomicfile"
)

// Request describes the Login to issue. The fields are those of api.LoginSpec, unless
// they are documented here.
type Request struct {
	Name          string
	Role          string
	Namespaces    []string
	AllNamespaces bool
	KeepBindings  bool
	// Lifetime is how long the Login is valid from now.
	Lifetime time.Duration
	// Replace permits revoking the person's present credential, and overwriting File.
	Replace bool
	// File is the path of the kubeconfig to write.
	File string
	// Server is the URL in the kubeconfig. The default is the one that the cluster advertises.
	Server string
}

// Issued describes a new Login and its kubeconfig.
type Issued struct {
	Info
	File   string `json:"file"`
	Server string `json:"server"`
}

// Issue stores a Login and writes its kubeconfig, which only the owner can read.
func Issue(ctx context.Context, c *client.Client, r Request) (Issued, error) {
	if err := checkFile(r); err != nil {
		return Issued{}, err
	}
	if err := checkNamespaces(ctx, c, r.Namespaces); err != nil {
		return Issued{}, err
	}
	cluster, err := c.ClusterInfo(ctx)
	if err != nil {
		return Issued{}, err
	}

	if err := git.Exclude(ctx, r.File); err != nil {
		return Issued{}, err
	}

	kubeconfig := client.TokenKubeconfig{Server: cmp.Or(r.Server, cluster.Server, c.URL()), Servers: c.Servers(), CA: cluster.CA}
	if len(r.Namespaces) > 0 {
		kubeconfig.Namespace = r.Namespaces[0]
	}

	// The file is opened first, so that a bad path changes nothing in the cluster.
	var stored object.Object
	var storeErr error
	err = atomicfile.Write(r.File, atomicfile.Options{Mode: 0o600, Secret: true, Exclusive: !r.Replace}, func(f *os.File) error {
		token := auth.NewLoginToken(r.Name)
		stored, storeErr = storeLogin(ctx, c, r, token)
		if storeErr != nil {
			return storeErr
		}

		token.UID = stored.Meta().UID
		return writeKubeconfig(f, kubeconfig, token)
	})

	switch {
	case storeErr != nil:
		return Issued{}, storeErr
	case err != nil && stored.IsZero():
		return Issued{}, fmt.Errorf("%w; no login was issued, so choose another path with --file", err)
	case err != nil:
		return Issued{}, fmt.Errorf("%w; login %q is stored but its kubeconfig is not, so run the command again with --replace", err, r.Name)
	}

	info, err := describeLogin(stored)
	return Issued{Info: info, File: r.File, Server: kubeconfig.Server}, err
}

// checkFile lets a new kubeconfig replace only an earlier one of the same login.
func checkFile(r Request) error {
	if _, err := os.Lstat(r.File); err != nil {
		return nil // Writing it reports any other obstacle.
	}

	text, _ := os.ReadFile(r.File)
	isOfLogin := slices.ContainsFunc(strings.Fields(string(text)), func(word string) bool {
		token, isToken := auth.ParseLoginToken(strings.Trim(word, `"',`))
		return isToken && token.Name == r.Name
	})
	switch {
	case !isOfLogin:
		return fmt.Errorf("%s exists, and is not the kubeconfig of login %q; choose another path with --file", r.File, r.Name)
	case !r.Replace:
		return fmt.Errorf("%s exists; pass --replace to revoke login %q and overwrite it, or choose another name", r.File, r.Name)
	}
	return nil
}

func writeKubeconfig(f *os.File, kubeconfig client.TokenKubeconfig, token auth.LoginToken) error {
	kubeconfig.User = api.LoginUserPrefix + token.Name
	kubeconfig.Token = token.Text()
	text, err := kubeconfig.Encode()
	if err != nil {
		return err
	}

	_, err = f.Write(text)
	return err
}

// checkNamespaces finds typos. It skips the namespaces that the caller may not read.
func checkNamespaces(ctx context.Context, c *client.Client, names []string) error {
	for _, name := range names {
		_, err := c.Get(ctx, api.Namespace.Key("", name))
		if apierrors.IsNotFound(err) {
			return fmt.Errorf("namespace %q does not exist; see 'writ get namespaces', or create it first", name)
		}
		if err != nil && !apierrors.IsForbidden(err) {
			return fmt.Errorf("read namespace %q: %w", name, err)
		}
	}
	return nil
}

// storeLogin creates the Login or, to replace it, updates it. One write both revokes
// and issues, so people can renew their own Login.
func storeLogin(ctx context.Context, c *client.Client, r Request, token auth.LoginToken) (object.Object, error) {
	login := &api.Login{
		Name: r.Name,
		Spec: api.LoginSpec{
			Role:          r.Role,
			Namespaces:    r.Namespaces,
			AllNamespaces: r.AllNamespaces,
			Expires:       metav1.NewTime(time.Now().Add(r.Lifetime).Round(time.Second)),
			TokenHash:     token.Hash(),
			KeepBindings:  r.KeepBindings,
		},
	}

	write := c.Create
	if r.Replace {
		previous, err := findLogin(ctx, c, r.Name)
		if err != nil {
			return object.Object{}, fmt.Errorf("replace login %q: %w", r.Name, err)
		}
		if previous != nil {
			previous.ObjectMeta.DeepCopyInto(&login.ObjectMeta)
			write = c.Update
		}
	}

	encoded, err := api.Encode(api.LoginKind, login)
	if err != nil {
		return object.Object{}, err
	}
	stored, err := write(ctx, encoded)
	if apierrors.IsAlreadyExists(err) {
		return object.Object{}, fmt.Errorf("login %q exists; choose another name, or pass --replace to revoke its kubeconfig and issue a new one", r.Name)
	}
	if err != nil {
		return object.Object{}, fmt.Errorf("issue login %q: %w", r.Name, err)
	}
	return stored, nil
}

// findLogin returns the Login to replace, or nil if there is none.
func findLogin(ctx context.Context, c *client.Client, name string) (*api.Login, error) {
	live, err := c.Get(ctx, api.LoginKind.Key("", name))
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	if live.Meta().DeletionTimestamp != "" {
		return nil, errors.New("it is revoked, and a finalizer delays its deletion; remove the finalizer first")
	}
	return api.Decode[api.Login](live)
}
