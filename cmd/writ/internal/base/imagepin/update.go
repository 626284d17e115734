package imagepin

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// Options are the flags of writ image pin.
type Options struct {
	// From is the environment whose pins are copied. If it is empty, the images are built.
	From string
	// Revision is the commit to build. Empty means HEAD, whose sources must be committed.
	Revision string
	// Rebuild also builds the images whose sources have not changed.
	Rebuild bool
	// Force allows replacing a pin with that of an earlier or unrelated commit.
	Force bool
}

// Result describes the pins of an environment after an update.
type Result struct {
	Environment string `json:"environment,omitempty"`
	// File is relative to the working directory.
	File    string `json:"file"`
	Changed bool   `json:"changed"`
	Images  []Pin  `json:"images"`
	// Removed names the pins of images that the project no longer has.
	Removed []string `json:"removed,omitempty"`
}

// Pin is one entry of a Result.
type Pin struct {
	Name    string `json:"name"`
	Ref     string `json:"ref"`
	Commit  string `json:"commit,omitempty"`
	Changed bool   `json:"changed"`
}

// update is one change of a pin file.
type update struct {
	Options
	ui          *terminal.Printer
	project     *project.Project
	environment render.Environment
	store       *image.Store
	// old holds the pins in the working tree, and next those to write.
	old, next render.ImagePins
}

// Update pins the images of a project's selected environment. After an error, the pin file
// is as it was.
func Update(ctx context.Context, ui *terminal.Printer, p *project.Project, o Options) (*Result, error) {
	u, err := startUpdate(ui, p, o)
	if err != nil {
		return nil, err
	}

	if o.From == "" {
		err = u.buildPins(ctx)
	} else {
		err = u.copyPins(ctx)
	}
	if ctx.Err() != nil {
		return nil, u.fail("run the command again", "interrupted")
	}
	if err != nil {
		return nil, err
	}
	return u.writeFile()
}

func startUpdate(ui *terminal.Printer, p *project.Project, o Options) (u *update, err error) {
	u = &update{Options: o, ui: ui, project: p, next: render.ImagePins{}}
	u.environment, err = p.Environment()
	if err != nil {
		return nil, err
	}
	if len(p.File.Images) == 0 {
		return nil, diag.List{{Code: "PINS", Message: "the project has no images to pin", Hint: "list them under images in " + render.ProjectFile}}
	}

	u.old, err = p.ReadImagePins(u.environment.Name)
	if err != nil {
		return nil, err
	}
	for _, i := range p.File.Images {
		if pin, isPinned := u.old[i.Name]; isPinned {
			u.next[i.Name] = pin
		}
	}

	u.store, err = host.OpenImages()
	return u, err
}

// nameFile returns the pin file's path, relative to the working directory.
func (u *update) nameFile() string {
	dir := locate.From(u.project.Dir)(diag.Position{File: "."}).File
	return filepath.Join(dir, render.NameImagePinsFile(u.environment.Name))
}

// uploadState matches the long query by which a registry identifies an upload.
var uploadState = regexp.MustCompile(`\?[^" ]{40,}`)

// fail returns an error that says that nothing was pinned.
func (u *update) fail(hint, format string, args ...any) error {
	cause := strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", " ") // a registry's answer may have several lines
	cause = uploadState.ReplaceAllString(cause, "")
	return diag.List{{Code: "PINS", Message: cause + "; " + u.nameFile() + " is unchanged", Hint: hint}}
}

// isGiven reports whether the environment has an input in place of an image's pin.
func (u *update) isGiven(i render.Image) bool {
	_, isGiven := u.environment.Inputs[i.Input()]
	if isGiven {
		u.ui.Step("note", "image %s is not pinned, because the environment sets the input %s", i.Name, i.Input())
	}
	return isGiven
}

// placeImage returns the reference that a digest has in the environment's registry, or "" if
// the environment has no registry.
func (u *update) placeImage(i render.Image, ref string) string {
	_, digest, _ := strings.Cut(ref, "@")
	local := u.project.File.Name + "/" + i.Name + "@" + digest

	placed := u.project.File.PlaceImage(u.environment.Name, i, local)
	if placed == local {
		return ""
	}
	return placed
}

// requirePushed fails unless the registry shows that it has a pinned image.
func (u *update) requirePushed(ctx context.Context, name, ref, hint string) error {
	isPushed, err := u.store.IsPushed(ctx, ref)
	if err != nil {
		return u.fail("", "look for image %s in its registry: %v", name, err)
	}
	if !isPushed {
		return u.fail(hint, "the registry lacks %s, the pin of image %s", ref, name)
	}
	return nil
}

func (u *update) writeFile() (*Result, error) {
	result := &Result{Environment: u.environment.Name, File: u.nameFile(), Images: []Pin{}}
	for _, name := range slices.Sorted(maps.Keys(u.next)) {
		pin := u.next[name]
		result.Images = append(result.Images, Pin{Name: name, Ref: pin.Ref, Commit: pin.Commit, Changed: !isSamePin(pin, u.old[name])})
	}

	for _, name := range slices.Sorted(maps.Keys(u.old)) {
		if _, isKept := u.next[name]; !isKept {
			result.Removed = append(result.Removed, name)
		}
	}

	result.Changed = !maps.EqualFunc(u.old, u.next, isSamePin)
	if !result.Changed {
		return result, nil
	}

	// A build takes minutes, in which another command or a git pull may have replaced the file.
	current, err := u.project.ReadImagePins(u.environment.Name)
	if err != nil {
		return nil, err
	}
	if !bytes.Equal(current.Encode(), u.old.Encode()) {
		return nil, diag.List{{Code: "PINS", Message: u.nameFile() + " was changed while this command ran, and keeps that change", Hint: "run the command again"}}
	}

	file := filepath.Join(u.project.Dir, render.NameImagePinsFile(u.environment.Name))
	if err := atomicfile.WriteOutput(file, u.next.Encode(), 0o644); err != nil {
		return nil, fmt.Errorf("write the pins: %w", err)
	}
	return result, nil
}

func isSamePin(a, b render.ImagePin) bool {
	a.Pos = b.Pos
	return a == b
}

// Print writes a result as text.
func (r *Result) Print(ui *terminal.Printer) error {
	var text strings.Builder
	for _, pin := range r.Images {
		verb := "kept"
		if pin.Changed {
			verb = "pinned"
		}
		fmt.Fprintf(&text, "%-9s %s  %s  %.12s\n", verb, pin.Name, pin.Ref, pin.Commit)
	}
	for _, name := range r.Removed {
		fmt.Fprintf(&text, "%-9s %s\n", "removed", name)
	}

	if r.Changed {
		fmt.Fprintf(&text, "wrote %s; commit it to deploy these images\n", r.File)
	} else {
		fmt.Fprintf(&text, "%s is up to date\n", r.File)
	}

	_, err := fmt.Fprint(ui.Out, text.String())
	return err
}
