package gitsync

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// candidate is a commit that is verified, rendered and decrypted for one Source.
type candidate struct {
	commit    git.Commit
	signer    string
	spec      specVersion
	rendering *Rendering
	made      *made
	// isRecorded says that the documents are in the release, and rendering has no bundle.
	isRecorded bool
	// siblingKeys caches the objects that other Sources have at the commit.
	siblingKeys map[specVersion]map[object.Key]bool
}

// specVersion identifies one spec of one Source.
type specVersion struct {
	uid        types.UID
	generation int64
}

func getSpecVersion(s *api.Source) specVersion { return specVersion{s.UID, s.Generation} }

// made is a rendering in short.
type made struct {
	release, digest string
	documents       int
	// settings and request are the SettingsDigest and SpecDigest of api.SourceStatus.
	settings, request string
	// whole is a digest of the entire rendering. It covers Secret values, so it stays in memory.
	whole string
}

// noSettings differs from the empty digest in the status of an earlier version.
const noSettings = "none"

// selectRendering replaces the decrypted p.rendering if its charts are upgraded and not installed.
func (p *pass) selectRendering(ctx context.Context) error {
	install := p.rendering
	if install.RenderUpgrade == nil {
		return nil
	}

	var upgrade *Rendering
	renderUpgrade := func() (_ *render.Bundle, err error) {
		p.loop.renders <- struct{}{}
		defer func() { <-p.loop.renders }()

		if upgrade, err = install.RenderUpgrade(ctx); err != nil {
			return nil, err
		}
		return upgrade.Bundle, nil
	}

	selected, err := apply.SelectRendering(ctx, p.client, install.Bundle, renderUpgrade, p.buildPlanOptions())
	if apierrors.IsForbidden(err) {
		return suggestNamespace(p.source, install, err)
	}
	if err != nil || selected == install.Bundle {
		return err
	}

	// The live commit stays an install while a later one is being rolled out.
	s := p.before
	isSuperseded := s.AppliedRevision == p.commit.String() && s.Rollout != nil && s.Rollout.Revision != s.AppliedRevision
	wasInstall := s.Digest == install.Digest && s.Digest != upgrade.Digest
	if !p.offline || !isSuperseded || !wasInstall {
		p.rendering = upgrade
	}
	return nil
}

// buildCandidate decrypts and summarizes p.rendering.
func (p *pass) buildCandidate(ctx context.Context) (*candidate, error) {
	if err := p.decryptRendering(ctx); err != nil {
		return nil, err
	}

	r := p.rendering
	whole, err := digestRendering(r)
	if err != nil {
		return nil, err
	}

	spec := &p.source.Spec
	summary := &made{
		release: r.Namespace + "/" + r.Release, digest: r.Digest, documents: len(r.Documents), whole: whole, settings: noSettings,
		request: digestText(fmt.Sprintf("%q %q %q %t", spec.Path, spec.Environment, spec.Inputs, usesSubmodules(p.source))),
	}
	if r.Kubernetes != nil && !p.loop.o.Target.ServesWritKinds() {
		settings, err := json.Marshal(r.Kubernetes)
		if err != nil {
			return nil, fmt.Errorf("encode the project's settings: %w", err)
		}
		summary.settings = digestText(string(settings))
	}

	return &candidate{
		commit: p.commit, signer: p.signer, spec: getSpecVersion(p.source), rendering: r, made: summary,
		siblingKeys: map[specVersion]map[object.Key]bool{},
	}, nil
}

// digestRendering covers every field of the bundle, also future ones, except the hashes
// of the files that it was made from.
func digestRendering(r *Rendering) (string, error) {
	bundle := *r.Bundle
	bundle.Reads = nil

	hash := sha256.New()
	fmt.Fprintln(hash, r.Namespace, r.Release)
	if err := json.NewEncoder(hash).Encode(bundle); err != nil {
		return "", fmt.Errorf("encode the rendering: %w", err)
	}
	return string(hash.Sum(nil)), nil
}

func digestText(text string) string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(text))) }

// setCandidate makes c the subject of the pass.
func (p *pass) setCandidate(c *candidate) {
	p.candidate = c
	p.commit = c.commit
	p.signer = c.signer
	p.rendering = c.rendering
	p.made = c.made
}

// matchesApplied reports whether c has the documents and settings that were applied last.
func (c *candidate) matchesApplied(s *api.SourceStatus) bool {
	// Another version of Writ may digest the same settings differently.
	sameSettings := s.SettingsDigest == "" || s.SettingsDigest == c.made.settings || c.hasAppliedOrigin(s)
	return sameSettings && s.Digest == c.made.digest && s.Release == c.made.release
}

// hasAppliedOrigin reports whether c was rendered from the commit and spec that were applied last.
func (c *candidate) hasAppliedOrigin(s *api.SourceStatus) bool {
	return s.AppliedRevision == c.commit.String() && (s.SpecDigest == "" || s.SpecDigest == c.made.request)
}

// matchesRollout reports whether c has the documents and settings that a rollout introduces.
func (c *candidate) matchesRollout(r *api.SourceRollout) bool {
	sameSettings := r.SettingsDigest == "" || r.SettingsDigest == c.made.settings || r.Revision == c.commit.String()
	return sameSettings && r.Digest == c.made.digest
}

// hasBegun reports whether c is what the unfinished rollout of a status applies. c may be nil.
func (c *candidate) hasBegun(s *api.SourceStatus) bool {
	if c == nil || !isRollingOut(s) || s.Rollout.Revision != c.commit.String() || s.Rollout.Release != c.made.release {
		return false
	}
	return c.matchesRollout(s.Rollout) || c.matchesApplied(s)
}

func isRollingOut(s *api.SourceStatus) bool {
	return s.Rollout != nil && s.Rollout.Failure == "" && s.Rollout.Revision != ""
}
