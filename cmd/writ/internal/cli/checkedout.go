package cli

import (
	"context"
	"os"
	"path/filepath"

	"github.com/writ-dev/writ/apply/git"
)

// revisionTree is the files of a Git revision.
type revisionTree struct {
	// top is the repository, root where the files of the revision are, and project
	// where those of the project are there.
	top, root, project string
	borrowed
}

// path is where the revision has what a path leads to now.
func (t revisionTree) path(now string) (string, error) {
	full, err := filepath.Abs(now)
	if err != nil {
		return "", err
	}
	if real, err := filepath.EvalSymlinks(full); err == nil {
		full = real // as git tells the top
	}
	rel, err := filepath.Rel(t.top, full)
	return filepath.Join(t.root, rel), err
}

// checkedOut returns the project in dir as it is in a Git revision. The files
// of a commit never change: they are kept, so that what was rendered from them
// is found in the cache.
func checkedOut(ctx context.Context, revision, dir string) (t revisionTree, err error) {
	trees, err := revisionTrees()
	if err != nil {
		return t, err
	}
	r, err := git.CheckOutRevision(ctx, dir, revision, trees)
	return revisionTree{top: r.WorkTree, root: r.Root, project: r.Dir}, err
}

// revisionTrees is the directory of the trees that are kept.
func revisionTrees() (string, error) {
	if dir := os.Getenv(cacheVariable); filepath.IsAbs(dir) {
		return filepath.Join(dir, "revisions"), nil
	}
	cache, err := cacheHome()
	return filepath.Join(cache, "revisions"), err
}

// tree is a cached revision.
type tree struct{ path string }

func listTrees(trees string) []tree {
	var all []tree
	for _, r := range git.ListCachedRevisions(trees) {
		all = append(all, tree{r.Path})
	}
	return all
}
