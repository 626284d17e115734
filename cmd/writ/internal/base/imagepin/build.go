package imagepin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cmd/writ/internal/base/dockerfile"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// checkout is the project as the commit to build has it.
type checkout struct {
	git.Revision
	commit  string
	files   []git.File
	project *project.Project
	// work is the user's working tree.
	work Tree
}

// pendingBuild is an image to build. Its pin lacks Ref.
type pendingBuild struct {
	image render.Image
	pin   render.ImagePin
}

// buildPins builds and pushes the images whose sources differ from their pins. It makes all
// its checks before the first build.
func (u *update) buildPins(ctx context.Context) error {
	if u.placeImage(u.project.File.Images[0], "") == "" {
		return u.fail("name one in "+render.ProjectFile+", as in 'registry: registry.example.com/team'", "a pinned image is pulled from a registry, and the environment has none")
	}

	temporary, remove, err := dockerfile.MakeTempDir()
	if err != nil {
		return err
	}
	defer remove()

	c, err := u.checkOut(ctx, temporary)
	if err != nil {
		return err
	}
	if u.Revision == "" {
		if err := u.requireCommitted(c); err != nil {
			return err
		}
	}

	var builds []pendingBuild
	for _, image := range c.project.File.Images {
		build, isNeeded, err := u.planBuild(ctx, c, image)
		if err != nil {
			return err
		}
		if isNeeded {
			builds = append(builds, build)
		}
	}

	for _, build := range builds {
		if err := u.buildAndPush(ctx, c, build); err != nil {
			return err
		}
	}
	return nil
}

func (u *update) checkOut(ctx context.Context, temporary string) (c *checkout, err error) {
	const commitHint = "commit the project and the sources of its images"

	c = &checkout{}
	c.work, err = ReadWorkTree(ctx, u.project.Dir)
	if err != nil {
		return nil, u.fail(commitHint, "a pin is built from a Git commit, and the project is in none (%v)", err)
	}

	c.commit, err = git.ResolveCommit(ctx, c.work.Root, cmp.Or(u.Revision, "HEAD"))
	if err != nil {
		return nil, u.fail("run 'git fetch', with --unshallow in a shallow clone", "the repository has no commit %q", u.Revision)
	}
	c.files, err = git.ListFiles(ctx, c.work.Root, c.commit)
	if err != nil {
		return nil, err
	}
	c.Revision, err = git.CheckOutPortableRevision(ctx, u.project.Dir, c.commit, temporary)
	if err != nil {
		return nil, err
	}

	if _, err := os.Stat(filepath.Join(c.Dir, render.ProjectFile)); err != nil {
		return nil, u.fail(commitHint, "commit %.12s lacks the project's %s", c.commit, render.ProjectFile)
	}
	c.project, err = project.Open(project.Config{Path: c.Dir})
	if err != nil {
		return nil, fmt.Errorf("read commit %.12s: %w", c.commit, c.relocate(err))
	}

	c.project.File.Name = u.project.File.Name
	return c, nil
}

// relocate makes an error name the files of the working tree.
func (c *checkout) relocate(err error) error {
	inWorkTree := strings.NewReplacer(c.Root, c.WorkTree)
	return locate.MapDiagnostics(err, func(d *diag.Diagnostic) {
		d.Message = inWorkTree.Replace(d.Message)
		d.Hint = inWorkTree.Replace(d.Hint)

		file, _ := filepath.Abs(d.Pos.File) // without a working directory, the position stays
		if name, err := filepath.Rel(c.Root, file); err == nil && filepath.IsLocal(name) {
			d.Pos.File = filepath.ToSlash(name)
			d.Pos = locate.From(c.WorkTree)(d.Pos)
		}
	})
}

// requireCommitted fails if the working tree has changes that an image of HEAD would lack.
func (u *update) requireCommitted(c *checkout) error {
	const hint = "commit the changes, or pass --revision HEAD to build without them"

	for _, image := range u.project.File.Images {
		hasSameSettings := slices.ContainsFunc(c.project.File.Images, func(committed render.Image) bool {
			committed.Pos = image.Pos
			return reflect.DeepEqual(committed, image)
		})
		if !hasSameSettings {
			return u.fail(hint, "the settings of image %s in %s are not committed", image.Name, render.ProjectFile)
		}

		sources, err := FindSources(c.work.Root, u.project.Dir, image)
		if err != nil {
			return u.fail("", "find the sources of image %s: %v", image.Name, err)
		}
		if uncommitted := c.work.listUncommitted(sources); len(uncommitted) > 0 {
			return u.fail(hint, "image %s has uncommitted sources: %s", image.Name, phrase.JoinFirst(uncommitted, 1))
		}
	}
	return nil
}

// planBuild decides whether an image of the checkout is built.
func (u *update) planBuild(ctx context.Context, c *checkout, image render.Image) (_ pendingBuild, isNeeded bool, _ error) {
	declared := slices.IndexFunc(u.project.File.Images, func(i render.Image) bool { return i.Name == image.Name })
	if declared < 0 || u.isGiven(image) {
		return pendingBuild{}, false, nil
	}

	sources, err := FindSources(c.Root, c.Dir, image)
	if err != nil {
		return pendingBuild{}, false, u.fail("", "find the sources of image %s: %v", image.Name, err)
	}

	// Without a setting, the platform stays the same whichever machine builds.
	old, isPinned := u.old[image.Name]
	platform := cmp.Or(u.environment.Platform, u.project.File.Platform, old.Platform, "linux/"+runtime.GOARCH)
	pin := render.ImagePin{Platform: platform, Commit: c.commit, Sources: sources.computeDigest(c.files)}

	isCurrent := old.Sources == pin.Sources && old.Platform == platform && old.Ref == u.placeImage(image, old.Ref)
	if isCurrent && !u.Rebuild {
		return pendingBuild{}, false, u.requirePushed(ctx, image.Name, old.Ref, "build it again with --rebuild")
	}

	if isPinned && old.Sources != pin.Sources && !u.Force {
		if err := u.requireLaterCommit(ctx, c, u.project.File.Images[declared]); err != nil {
			return pendingBuild{}, false, err
		}
	}
	return pendingBuild{image, pin}, true, u.requireSubmodules(ctx, c, sources)
}

// requireLaterCommit keeps a pipeline that finishes late from undoing the pin of a later one.
// image is the working tree's.
func (u *update) requireLaterCommit(ctx context.Context, c *checkout, image render.Image) error {
	const hint = "leave the pin to the later commit, or pass --force to go back"
	name := image.Name
	old := u.old[name]

	// A later commit that restores the pinned sources writes no pin, so only they show it.
	if sources, err := FindSources(c.work.Root, u.project.Dir, image); err == nil && sources.computeDigest(c.work.Files) == old.Sources {
		head, _ := git.ResolveCommit(ctx, c.work.Root, "HEAD") // its files have been listed
		return u.fail(hint, "the pin of image %s has the code of commit %.12s, which is newer than commit %.12s", name, head, c.commit)
	}

	// A commit comes after the pins that it holds, even if a squash has dropped their commits.
	committed, _ := c.project.ReadImagePins(u.environment.Name) // a broken file holds none
	if old.Commit == "" || isSamePin(committed[name], old) {
		return nil
	}

	isEarlier, err := git.IsAncestor(ctx, c.work.Root, old.Commit, c.commit)
	if err != nil {
		return u.fail("run 'git fetch', with --unshallow in a shallow clone, or pass --force",
			"it is unknown whether commit %.12s, from which image %s is pinned, is newer than commit %.12s (%v)", old.Commit, name, c.commit, err)
	}
	if !isEarlier {
		return u.fail(hint, "image %s is pinned from commit %.12s, which is newer than commit %.12s or on another branch", name, old.Commit, c.commit)
	}
	return nil
}

// requireSubmodules fails if the checkout lacks a submodule that has sources.
func (u *update) requireSubmodules(ctx context.Context, c *checkout, sources *Sources) error {
	submodules, err := git.ListSubmodules(ctx, c.WorkTree, c.commit)
	if err != nil {
		return err
	}

	for _, submodule := range submodules {
		name, _ := filepath.Rel(c.WorkTree, submodule.Dir) // both are absolute
		if submodule.GitDir == "" && sources.Contains(filepath.ToSlash(name)) {
			return u.fail("run 'git submodule update --init --recursive'", "the submodule %s is not checked out", name)
		}
	}
	return nil
}

func (u *update) buildAndPush(ctx context.Context, c *checkout, build pendingBuild) error {
	image := build.image
	u.warnOfIgnoredFiles(ctx, c, image)

	settings := host.ImageBuild{Arch: strings.TrimPrefix(build.pin.Platform, "linux/"), SkipsStore: u.Rebuild}
	refs, err := host.BuildImages(ctx, u.ui, c.project, []render.Image{image}, settings)
	if err != nil {
		return c.relocate(err)
	}

	pin := build.pin
	pin.Ref = u.placeImage(image, refs[image.Input()])
	if err := u.store.PushPinned(ctx, pin.Ref); err != nil {
		return u.fail("run the command again, which sends only the missing layers", "push image %s: %v", image.Name, err)
	}
	u.ui.Step("pushed", "%s", pin.Ref)

	// The same image keeps the commit that first gave it.
	if old := u.old[image.Name]; old.Ref != pin.Ref || old.Sources != pin.Sources {
		u.next[image.Name] = pin
	}
	return nil
}

// warnOfIgnoredFiles names the files that a build from the working tree has, and the pin lacks.
func (u *update) warnOfIgnoredFiles(ctx context.Context, c *checkout, image render.Image) {
	if image.Dockerfile == nil {
		return
	}

	isKnownToGit := map[string]bool{}
	for _, file := range c.work.Files {
		isKnownToGit[file.Path] = true
	}
	for _, name := range c.work.uncommitted {
		isKnownToGit[name] = true
	}

	var omitted []string
	inputs := host.LocateDockerfile(host.ResolveDir(u.project.Dir), *image.Dockerfile).StatInputs(ctx)
	for _, file := range slices.Sorted(maps.Keys(inputs)) {
		name, _ := filepath.Rel(c.work.Root, file) // both are absolute
		name = filepath.ToSlash(name)

		// Only the checkout shows the files of submodules.
		if _, err := os.Lstat(filepath.Join(c.Root, name)); err != nil && !isKnownToGit[name] {
			omitted = append(omitted, name)
		}
	}

	if len(omitted) > 0 {
		u.ui.Step("warning", "image %s is built without the files that Git ignores: %s; create them in the Dockerfile, or list them in .dockerignore", image.Name, phrase.JoinFirst(omitted, 1))
	}
}
