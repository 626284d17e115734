package guest

import (
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

const (
	// userPrefix starts the name of a temporary login. The name of its Job follows.
	userPrefix = "writ_guest_"
	// annotationRefresh makes a node refresh the files of a provider's pod at once.
	annotationRefresh = "writ-guest-login"
)

// login is a Guest's entry in a provider's Secret on Kubernetes.
type login struct {
	secret             object.Key
	username, password string
}

// HasNewLogin reports whether the provider must learn a login from its kubelet, which can take a minute.
func (g *Guest) HasNewLogin() bool {
	return g.login != nil && strings.HasPrefix(g.login.username, userPrefix)
}

// chooseLogin replaces the compiled login with the login of a consumer, or else with a temporary login.
func (g *Guest) chooseLogin(ctx context.Context, documents []render.Document) error {
	compiled := lower.ReadData(g.binding)
	username, password := string(compiled["username"]), string(compiled["password"])
	i := slices.IndexFunc(documents, func(d render.Document) bool {
		return lower.IsLogins(d.Object) && lower.ReadData(d.Object)[username] != nil
	})
	if i < 0 {
		return nil
	}

	live, err := g.client.Get(ctx, documents[i].Object.Key())
	if err != nil {
		return fmt.Errorf("read the instance's credentials: %w", err)
	}

	g.login = &login{secret: live.Key(), username: userPrefix + strings.ReplaceAll(g.job.Name(), "-", "_"), password: password}
	accepted := lower.ReadData(live)
	for _, name := range slices.Sorted(maps.Keys(accepted)) {
		if _, isRetiring := lower.ReadRetiring(live)[name]; !isRetiring && !strings.HasPrefix(name, userPrefix) {
			g.login.username = name
			g.login.password = string(accepted[name])
			break
		}
	}

	replacer := strings.NewReplacer(username, g.login.username, password, g.login.password)
	for i, o := range g.needs {
		if !api.Secret.Is(o) {
			continue
		}

		tree := o.Tree()
		for key, value := range lower.ReadData(o) {
			if err := setSecretValue(tree, key, replacer.Replace(string(value))); err != nil {
				return err
			}
		}
		if g.needs[i], err = object.FromTree(tree); err != nil {
			return err
		}
	}
	return nil
}

func setSecretValue(secret map[string]any, key, value string) error {
	return unstructured.SetNestedField(secret, base64.StdEncoding.EncodeToString([]byte(value)), "data", key)
}

// updateLogins revokes the temporary logins whose Jobs are gone, and adds the Guest's if addsOwn is set.
func (g *Guest) updateLogins(ctx context.Context, addsOwn bool) error {
	if g.login == nil {
		return nil
	}

	return g.editObject(ctx, g.login.secret, func(tree map[string]any) error {
		logins, _, _ := unstructured.NestedStringMap(tree, "data")
		for name := range logins {
			job, isTemporary := strings.CutPrefix(name, userPrefix)
			if !isTemporary {
				continue
			}

			isGone, err := g.isAbandoned(ctx, strings.ReplaceAll(job, "_", "-"))
			if err != nil {
				return err
			}
			if isGone || name == g.login.username {
				unstructured.RemoveNestedField(tree, "data", name)
			}
		}

		if !addsOwn {
			return nil
		}
		return setSecretValue(tree, g.login.username, g.login.password)
	})
}

// refreshProvider sets or removes annotationRefresh on the provider's pods.
func (g *Guest) refreshProvider(ctx context.Context, isMarked bool) error {
	if g.options.Dependency == nil || !g.options.Dependency.Spec.Target.Provisions() {
		return nil
	}

	service, err := request.Get(ctx, g.client, api.Service.Key(g.job.Namespace(), g.options.Dependency.TargetService().Name))
	if err != nil || service.IsZero() {
		return err
	}
	selector, _, err := unstructured.NestedStringMap(service.Tree(), "spec", "selector")
	if err != nil || len(selector) == 0 {
		return err
	}

	pods, err := g.client.List(ctx, api.Pod, api.ListOptions{Namespace: g.job.Namespace(), LabelSelector: labels.Set(selector).String()})
	if err != nil {
		return err
	}

	for _, pod := range pods.Items {
		err := g.editObject(ctx, pod.Key(), func(tree map[string]any) error {
			if isMarked {
				return unstructured.SetNestedField(tree, g.job.Name(), "metadata", "annotations", annotationRefresh)
			}
			unstructured.RemoveNestedField(tree, "metadata", "annotations", annotationRefresh)
			return nil
		})
		if err != nil && !apierrors.IsForbidden(err) { // without the right, the files only come later
			return err
		}
	}
	return nil
}

// editObject changes a live object if it exists, and starts again after a conflict.
func (g *Guest) editObject(ctx context.Context, k object.Key, change func(tree map[string]any) error) error {
	for {
		live, err := request.Get(ctx, g.client, k)
		if err != nil || live.IsZero() {
			return err
		}

		tree := live.Tree()
		if err := change(tree); err != nil || reflect.DeepEqual(tree, live.Tree()) {
			return err
		}
		edited, err := object.FromTree(tree)
		if err != nil {
			return err
		}

		if _, err := g.client.Update(ctx, edited); !apierrors.IsConflict(err) {
			return err
		}
	}
}
