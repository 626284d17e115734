package gitsync

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/render"
)

// loader turns a commit into a candidate: it fetches, verifies, renders and decrypts it.
type loader struct {
	*session
	// offline is set for a loader that restores an earlier commit without the repository.
	offline bool
}

// loadResult is what is known of the newest commit. It has a candidate or a failure.
type loadResult struct {
	// commit is set if it was fetched and verified. reported is what notifications are
	// about: commit, or one whose signature is refused.
	commit, reported git.Commit
	// skipped is for api.SourceStatus.SkippedSubmodules.
	skipped []string
	// siblings are the Sources to wake because the commit is new.
	siblings  []object.Key
	candidate *candidate
	failure   *failure
}

// loadNewest loads the commit of a fetch that began after since.
func (l *loader) loadNewest(ctx context.Context, r *repository, since time.Time) loadResult {
	result := loadResult{skipped: l.source.Status.SkippedSubmodules}
	remote, err := l.remote(ctx)
	if err != nil {
		result.failure = newFailure(api.SourceFetched, reasonSecret, true, err)
		return result
	}

	tree, moved, err := r.open(ctx, l.loop.o, remote, getSigners(l.source), since)
	defer tree.close()
	if moved {
		result.siblings = l.loop.members(r.id, tree.changed)
	}
	l.memory.fetched = tree.fetched
	if err == nil || git.ReasonOf(err) == git.Unverified {
		result.reported = tree.Commit
	}
	if err != nil {
		reason := git.ReasonOf(err)
		result.failure = newFailure(api.SourceFetched, string(reason), reason == git.Unreachable || reason == git.Failed, err)
		return result
	}

	result.commit = tree.Commit
	result.skipped = phrase.KeepFirst(tree.skipped, maxLines)
	result.candidate, result.failure = l.renderCheckout(ctx, r, tree)
	return result
}

func (l *loader) renderCheckout(ctx context.Context, r *repository, tree *checkout) (*candidate, *failure) {
	if c := l.memory.newest; c != nil && c.commit == tree.Commit && c.spec == getSpecVersion(l.source) {
		return c, nil // rendering is hermetic
	}
	if f := l.checkInputs(ctx, nil); f != nil {
		return nil, f
	}

	rendering, err := r.render(ctx, l.loop, l.source, tree.tree)
	if err != nil {
		return nil, newRenderFailure(ctx, err)
	}
	if f := l.checkInputs(ctx, rendering.KnownSecretInputs); f != nil {
		return nil, f
	}
	return l.buildCandidate(ctx, tree.Commit, tree.signer, rendering)
}

// buildCandidate selects, decrypts and summarizes the rendering of a commit.
func (l *loader) buildCandidate(ctx context.Context, commit git.Commit, signer string, r *Rendering) (*candidate, *failure) {
	install, err := l.renderCharts(ctx, r, false)
	if err != nil {
		return nil, newFailure(api.SourceRendered, reasonRender, true, err) // a key or an object may appear
	}
	if install, err = l.decrypt(ctx, install); err != nil {
		return nil, newFailure(api.SourceRendered, reasonDecrypt, true, err)
	}
	if r, err = l.selectRendering(ctx, commit, r, install); err != nil {
		return nil, newRenderFailure(ctx, err)
	}

	c := &candidate{commit: commit, signer: signer, spec: getSpecVersion(l.source), siblingKeys: map[specVersion]map[object.Key]bool{}}
	if c.rendering, err = l.decrypt(ctx, r); err == nil {
		c.summary, err = summarize(c.rendering, l.source, l.loop.o.Target)
	}
	if err != nil {
		return nil, newFailure(api.SourceRendered, reasonDecrypt, true, err)
	}
	return c, nil
}

func newRenderFailure(ctx context.Context, err error) *failure {
	return newFailure(api.SourceRendered, reasonRender, ctx.Err() != nil || transient(err), err)
}

// renderCharts completes the charts of a commit's rendering, if it has any.
func (l *loader) renderCharts(ctx context.Context, r *Rendering, isUpgrade bool) (*Rendering, error) {
	if r.RenderCharts == nil {
		return r, nil
	}

	l.loop.renders <- struct{}{}
	defer func() { <-l.loop.renders }()

	return r.RenderCharts(ctx, ChartRequest{isUpgrade, l.client, func() ([]string, error) { return l.readAgeKeys(ctx) }})
}

// selectRendering returns install, or the rendering of an upgrade if its charts are already
// installed. install must be decrypted; the upgrade is not.
func (l *loader) selectRendering(ctx context.Context, commit git.Commit, r, install *Rendering) (*Rendering, error) {
	if r.RenderCharts == nil {
		return install, nil
	}

	var upgrade *Rendering
	renderUpgrade := func() (_ *render.Bundle, err error) {
		if upgrade, err = l.renderCharts(ctx, r, true); err != nil {
			return nil, err
		}
		return upgrade.Bundle, nil
	}

	selected, err := apply.SelectRendering(ctx, l.client, install.Bundle, renderUpgrade, l.buildPlanOptions(commit, install))
	if apierrors.IsForbidden(err) {
		return nil, suggestNamespace(l.source, install, err)
	}
	if err != nil || selected == install.Bundle {
		return install, err
	}

	// The live commit stays an install while a later one is being rolled out.
	s := l.before
	isSuperseded := s.AppliedRevision == commit.String() && s.Rollout != nil && s.Rollout.Revision != s.AppliedRevision
	wasInstall := s.Digest == install.Digest && s.Digest != upgrade.Digest
	if l.offline && isSuperseded && wasInstall {
		return install, nil
	}
	return upgrade, nil
}

func getSigners(s *api.Source) git.Signers {
	if s.Spec.Verify == nil {
		return git.Signers{}
	}
	return git.Signers{AllowedSigners: s.Spec.Verify.AllowedSigners, OpenPGP: s.Spec.Verify.OpenPGPKeys}
}

// decrypt returns r with its SOPS Secrets decrypted by the Source's own keys. It never uses
// the controller's, which would let any Source read another tenant's files.
func (l *loader) decrypt(ctx context.Context, r *Rendering) (*Rendering, error) {
	if r.CheckDecrypted() == nil {
		return r, nil
	}
	if r.DecryptSecrets == nil {
		return nil, errors.New("the project has SOPS-encrypted Secrets, which this controller cannot decrypt")
	}

	keys, err := l.readAgeKeys(ctx)
	if err != nil {
		return nil, err
	}
	decrypted := *r
	decrypted.Bundle, err = r.DecryptSecrets(ctx, keys)
	return &decrypted, err
}

// readAgeKeys returns at least one key, or an error.
func (l *loader) readAgeKeys(ctx context.Context) ([]string, error) {
	namespace, decryption := l.source.Namespace, l.source.Spec.Decryption
	if decryption == nil {
		return nil, fmt.Errorf("the project has SOPS-encrypted Secrets, and the Source has no key: run 'kubectl -n %s create secret generic sops-age --from-file=age.agekey=KEYFILE' and set .spec.decryption.secretRef.name to sops-age", namespace)
	}
	s, err := secretOf(ctx, l.client, namespace, decryption.SecretRef.Name)
	if err != nil {
		return nil, fmt.Errorf(".spec.decryption.secretRef: %w", err)
	}
	keys := listAgeKeys(s)
	if len(keys) == 0 {
		return nil, fmt.Errorf(".spec.decryption.secretRef: the Secret %s/%s has no age private key: store the output of age-keygen under a key that ends in .agekey", namespace, s.Name)
	}
	return keys, nil
}

// listAgeKeys skips plugin identities, for which sops would run other programs.
func listAgeKeys(s *corev1.Secret) (keys []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Data)) {
		for line := range strings.Lines(string(s.Data[name])) {
			if strings.HasSuffix(name, ".agekey") && strings.HasPrefix(line, "AGE-SECRET-KEY-") {
				keys = append(keys, strings.TrimSpace(line))
			}
		}
	}
	return keys
}

const (
	// restoreTime bounds one attempt to restore a candidate, and restoreRetry is the time between two.
	restoreTime  = 30 * time.Second
	restoreRetry = 5 * time.Minute
)

var errNoCopy = errors.New("this controller has no copy of the commit")

// restoration is the candidate of a revision, or the error of the last attempt to restore it.
type restoration struct {
	revision  string
	at        time.Time
	candidate *candidate
	err       error
}

// restoreCandidate returns the candidate of a revision. It renders the commit again
// unless last has it, as after a restart.
func restoreCandidate(ctx context.Context, s *session, revision string, last *restoration) (*candidate, error) {
	if last.revision != revision || last.err != nil && time.Since(last.at) > restoreRetry {
		l := loader{session: s, offline: true}
		c, err := l.renderFromMirror(ctx, git.ParseCommit(revision))
		*last = restoration{revision, time.Now(), c, err}
	}
	return last.candidate, last.err
}

// renderFromMirror works on a copy, because a hanging fetch may hold the mirror. It does
// not ask the remote: whoever can write a status must not get to choose any commit there.
func (l *loader) renderFromMirror(ctx context.Context, commit git.Commit) (*candidate, error) {
	ctx, cancel := context.WithTimeout(ctx, restoreTime)
	defer cancel()

	o := l.loop.o
	dir := filepath.Join(o.Dir, "restore-"+string(l.source.UID))
	mirror, err := git.Open(ctx, git.Options{Dir: dir, Name: cloneName(l.source.Spec.Repo), AllowFile: o.AllowFile})
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	defer mirror.Close()

	if err := mirror.CopyCommit(ctx, filepath.Join(o.Dir, repositoryID(l.source)), commit.ID); err != nil {
		l.env.Logger.Info("cannot restore a commit", logSource, l.object.Key().String(), "commit", commit.ID, "error", err)
		return nil, errNoCopy
	}

	var signer string
	if signers := getSigners(l.source); !signers.IsZero() {
		if signer, err = mirror.Verify(ctx, commit.ID, signers); err != nil {
			return nil, err
		}
	}

	if usesSubmodules(l.source) {
		remote, _ := l.remote(ctx) // only private submodules need the credentials
		_, err = mirror.CheckoutRecursive(ctx, commit.ID, remote)
	} else {
		_, err = mirror.Checkout(ctx, commit.ID)
	}
	if err != nil {
		return nil, err
	}

	renderings, err := l.loop.render(ctx, buildRequest(l.source, mirror.Tree()))
	if err != nil {
		return nil, err
	}

	c, f := l.buildCandidate(ctx, commit, signer, renderings[0])
	if f != nil {
		return nil, f.err
	}
	return c, nil
}
