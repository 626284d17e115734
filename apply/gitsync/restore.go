package gitsync

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/writ-dev/writ/apply/git"
)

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
func (p *pass) restoreCandidate(ctx context.Context, revision string, last *restoration) (*candidate, error) {
	if last.revision != revision || last.err != nil && time.Since(last.at) > restoreRetry {
		c, err := p.fork().renderFromMirror(ctx, git.ParseCommit(revision))
		*last = restoration{revision, time.Now(), c, err}
	}
	return last.candidate, last.err
}

// renderFromMirror works on a copy, because a hanging fetch may hold the mirror. It does
// not ask the remote: whoever can write a status must not get to choose any commit there.
func (p *pass) renderFromMirror(ctx context.Context, commit git.Commit) (*candidate, error) {
	ctx, cancel := context.WithTimeout(ctx, restoreTime)
	defer cancel()

	o := p.loop.o
	dir := filepath.Join(o.Dir, "restore-"+string(p.source.UID))
	mirror, err := git.Open(ctx, git.Options{Dir: dir, Name: cloneName(p.source.Spec.Repo), AllowFile: o.AllowFile})
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	defer mirror.Close()

	p.commit = commit
	if err := mirror.CopyCommit(ctx, filepath.Join(o.Dir, repositoryID(p.source)), commit.ID); err != nil {
		p.env.Logger.Info("cannot restore a commit", logSource, p.object.Key().String(), "commit", commit.ID, "error", err)
		return nil, errNoCopy
	}
	if signers := getSigners(p.source); !signers.IsZero() {
		if p.signer, err = mirror.Verify(ctx, commit.ID, signers); err != nil {
			return nil, err
		}
	}

	if usesSubmodules(p.source) {
		remote, _ := p.remote(ctx) // only private submodules need the credentials
		_, err = mirror.CheckoutRecursive(ctx, commit.ID, remote)
	} else {
		_, err = mirror.Checkout(ctx, commit.ID)
	}
	if err != nil {
		return nil, err
	}

	renderings, err := p.loop.render(ctx, buildRequest(p.source, mirror.Tree()))
	if err != nil {
		return nil, err
	}
	p.rendering = renderings[0]
	p.offline = true
	if err := p.decryptRendering(ctx); err != nil {
		return nil, err
	}
	if err := p.selectRendering(ctx); err != nil {
		return nil, err
	}
	return p.buildCandidate(ctx)
}
