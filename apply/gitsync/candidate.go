package gitsync

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// candidate is a commit that is verified, rendered and decrypted for one Source.
type candidate struct {
	commit    git.Commit
	signer    string
	spec      specVersion
	rendering *Rendering
	summary   summary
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

// summary identifies a rendering by its release and digests.
type summary struct {
	release, digest string
	documents       int
	// settings and request are the SettingsDigest and SpecDigest of api.SourceStatus.
	settings, request string
	// whole is a digest of the entire rendering. It covers Secret values, so it stays in memory.
	whole string
}

// noSettings differs from the empty digest in the status of an earlier version.
const noSettings = "none"

func summarize(r *Rendering, source *api.Source, target apply.Target) (summary, error) {
	whole, err := digestRendering(r)
	if err != nil {
		return summary{}, err
	}

	spec := &source.Spec
	s := summary{
		release: r.Namespace + "/" + r.Release, digest: r.Digest, documents: len(r.Documents), whole: whole, settings: noSettings,
		request: digestText(fmt.Sprintf("%q %q %q %t", spec.Path, spec.Environment, spec.Inputs, usesSubmodules(source))),
	}
	if r.Kubernetes != nil && !target.ServesWritKinds() {
		settings, err := json.Marshal(r.Kubernetes)
		if err != nil {
			return summary{}, fmt.Errorf("encode the project's settings: %w", err)
		}
		s.settings = digestText(string(settings))
	}
	return s, nil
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

// matchesApplied reports whether c has the documents and settings that were applied last.
func (c *candidate) matchesApplied(s *api.SourceStatus) bool {
	// Another version of Writ may digest the same settings differently.
	sameSettings := s.SettingsDigest == "" || s.SettingsDigest == c.summary.settings || c.hasAppliedOrigin(s)
	return sameSettings && s.Digest == c.summary.digest && s.Release == c.summary.release
}

// hasAppliedOrigin reports whether c was rendered from the commit and spec that were applied last.
func (c *candidate) hasAppliedOrigin(s *api.SourceStatus) bool {
	return s.AppliedRevision == c.commit.String() && (s.SpecDigest == "" || s.SpecDigest == c.summary.request)
}

// matchesRollout reports whether c has the documents and settings that a rollout introduces.
func (c *candidate) matchesRollout(r *api.SourceRollout) bool {
	sameSettings := r.SettingsDigest == "" || r.SettingsDigest == c.summary.settings || r.Revision == c.commit.String()
	return sameSettings && r.Digest == c.summary.digest
}

// hasBegun reports whether c is what the unfinished rollout of a status applies. c may be nil.
func (c *candidate) hasBegun(s *api.SourceStatus) bool {
	if c == nil || !isRollingOut(s) || s.Rollout.Revision != c.commit.String() || s.Rollout.Release != c.summary.release {
		return false
	}
	return c.matchesRollout(s.Rollout) || c.matchesApplied(s)
}

func isRollingOut(s *api.SourceStatus) bool {
	return s.Rollout != nil && s.Rollout.Failure == "" && s.Rollout.Revision != ""
}
