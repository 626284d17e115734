package apply

import (
	"cmp"
	"context"
	"fmt"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
)

// SelectRendering returns the bundle to plan for sources with Helm charts: install, which
// was rendered with .Release.IsInstall, or the result of renderUpgrade.
//
// An install stays one until its documents change, so repeating or resuming it applies the
// same documents. Of o, only Release, Namespace, Target and Adopt are used.
func SelectRendering(ctx context.Context, c api.Client, install *render.Bundle, renderUpgrade func() (*render.Bundle, error), o Options) (*render.Bundle, error) {
	o.Namespace = cmp.Or(o.Namespace, "default")
	current, err := readCurrentSpec(ctx, c, o.Namespace, o.Release)
	if err != nil {
		return nil, fmt.Errorf("read release %s/%s: %w", o.Namespace, o.Release, err)
	}

	if current.Revision == 0 && o.Adopt {
		isInstalled, err := isInstalledByHelm(ctx, c, install, o)
		if err != nil {
			return nil, err
		}
		if isInstalled {
			return renderUpgrade()
		}
	}

	isRepeated := current.Digest == install.Digest
	if current.Revision == 0 || current.Revision == 1 && isRepeated {
		return install, nil
	}

	upgrade, err := renderUpgrade()
	if err != nil {
		return nil, err
	}
	if isRepeated && upgrade.Digest != current.Digest { // such as after a rollback to the install
		return install, nil
	}
	return upgrade, nil
}

// readCurrentSpec returns zero for a release that does not exist.
func readCurrentSpec(ctx context.Context, c api.Client, namespace, name string) (api.ReleaseSpec, error) {
	record, err := request.Get(ctx, c, api.ReleaseKind.Key(namespace, name))
	if err != nil || record.IsZero() {
		return api.ReleaseSpec{}, err
	}

	r, err := api.Decode[api.Release](record)
	if err != nil {
		return api.ReleaseSpec{}, err
	}
	return r.Spec, nil
}

// isInstalledByHelm reports whether Helm has installed an object of b.
func isInstalledByHelm(ctx context.Context, c api.Client, b *render.Bundle, o Options) (bool, error) {
	kinds := newKinds(c, documentsOf(b))
	b, err := kinds.place(ctx, b, o.Namespace, o.Target)
	if err != nil {
		return false, err
	}

	reader := newReader(c, kinds)
	for doc := range documentsOf(b) {
		if doc.Group() == api.Group { // Kubernetes does not serve these
			continue
		}

		live, err := reader.get(ctx, doc.Key())
		if err != nil {
			return false, err
		}
		if isFromHelm(&item{live: live}) {
			return true, nil
		}
	}
	return false, nil
}
