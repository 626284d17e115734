package apply

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"

	"github.com/writ-dev/writ/apply/internal/request"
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
// Of o, only Release, Namespace, Target, Adopt and FormerReleases are used.
func SelectRendering(ctx context.Context, c api.Client, install *render.Bundle, renderUpgrade func() (*render.Bundle, error), o Options) (*render.Bundle, error) {
	o.Namespace = cmp.Or(o.Namespace, "default")
	current, err := readCurrentSpec(ctx, c, o.Namespace, o.Release)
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
	release, err := readRelease(ctx, c, o)
	if err != nil || hasBegunNextRevision(release) {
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
	present, _ := treeOf(live)["data"].(map[string]any)
	owners := diff.OwnersOf(live)

	for key, value := range wanted {
		old, exists := present[key]
		isOwn := exists && foreign(owners, pathexpr.AppendField(".data", key)) == nil
		if isOwn && decodeSecretValue(old) != decodeSecretValue(value) {
			return true
		}
	}
	return false
}

// decodeSecretValue makes values comparable: base64 may have line breaks, and null is empty.
func decodeSecretValue(value any) string {
	text, _ := value.(string)
	decoded, _ := base64.StdEncoding.DecodeString(text) // the plan reports an invalid value
	return string(decoded)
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
		if isFromHelm(live) {
			return true, nil
		}
	}
	return false, nil
}
