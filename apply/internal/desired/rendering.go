package desired

import (
	"context"
	"fmt"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/pathexpr"
	"github.com/writ-dev/writ/render"
)

// SelectRendering returns the bundle to plan for sources with Helm charts: install, which
// was rendered with .Release.IsInstall, or the result of renderUpgrade.
//
// An install stays one until its documents or Secret values change, so repeating or resuming
// it applies the same documents. Decrypt install first: encrypted values are not compared.

func SelectRendering(ctx context.Context, c api.Client, install *render.Bundle, renderUpgrade func() (*render.Bundle, error), o Options) (*render.Bundle, error) {

	current, err := state.ReadCurrentSpec(ctx, c, o.Namespace, o.Release)
	if err != nil {
		return nil, fmt.Errorf("read release %s/%s: %w", o.Namespace, o.Release, err)
	}

	if current.Revision == 0 {
		old, err := readRenamed(ctx, c, install, o)
		if err != nil {
			return nil, err
		}
		if old != nil {
			o.Release = old.Object.Name()
			current = old.Spec
		}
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

	isRepeated, err := repeatsInstall(ctx, c, install, current, o)
	if err != nil {
		return nil, err
	}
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

// repeatsInstall reports whether applying install would only restore the current revision.
func repeatsInstall(ctx context.Context, c api.Client, install *render.Bundle, current api.ReleaseSpec, o Options) (bool, error) {
	if current.Revision == 0 || current.Digest != install.Digest {
		return false, nil
	}

	// An upgrade that stopped halfway may have written its Secrets already.
	release, err := state.ReadRelease(ctx, c, o.Ref)
	if err != nil || HasBegunNextRevision(release) {
		return false, err
	}

	for _, d := range install.Documents {
		if _, isListed := release.UIDs[d.Object.Key()]; !isListed || !secret.Is(d.Object.Key()) || d.IsEncrypted() {
			continue
		}

		live, err := request.Get(ctx, c, d.Object.Key())
		if err != nil || hasNewSecretValue(d.Object, live) {
			return false, err
		}
	}
	return true, nil
}

// hasNewSecretValue reports whether doc changes a value that Writ has written. No digest covers
// those. A value that is missing, or that another manager has written, is drift.
func hasNewSecretValue(doc, live object.Object) bool {
	wanted, _ := secret.Fold(doc.Tree())["data"].(map[string]any)
	present, _ := manifest.TreeOf(live)["data"].(map[string]any)
	owners := diff.OwnersOf(live)

	for key, value := range wanted {
		old, exists := present[key]
		isOwn := exists && manifest.FindForeignOwner(owners, pathexpr.AppendField(".data", key)) == nil
		if isOwn && manifest.DecodeSecretValue(old) != manifest.DecodeSecretValue(value) {
			return true
		}
	}
	return false
}

// isInstalledByHelm reports whether Helm has installed an object of b.
func isInstalledByHelm(ctx context.Context, c api.Client, b *render.Bundle, o Options) (bool, error) {
	cluster := state.New(c, manifest.All(b))
	b, err := cluster.Kinds.Place(ctx, b, o.Namespace, o.Target)
	if err != nil {
		return false, err
	}

	for doc := range manifest.All(b) {
		if doc.Group() == api.Group { // Kubernetes does not serve these
			continue
		}

		live, err := cluster.Get(ctx, doc.Key())
		if err != nil {
			return false, err
		}
		if manifest.IsFromHelm(live) {
			return true, nil
		}
	}
	return false, nil
}
