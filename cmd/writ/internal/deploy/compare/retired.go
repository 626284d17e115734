package compare

import (
	"slices"

	"github.com/writ-dev/writ/render/project"
)

// indexRetiredFiles returns the unchanged files that the change only stops including. They may
// need their former parent's patches and variables, and the review shows what is deleted.
func (x *change) indexRetiredFiles() map[string]bool {
	kept := map[string]bool{}
	for _, c := range x.projects {
		x.addKeptFiles(kept, c)
	}

	retired := map[string]bool{}
	for _, c := range x.projects {
		if c.next.isUnchecked {
			continue
		}
		for name := range c.old.indexFiles(func(b project.Build) bool { return b.Role == project.Deployable }) {
			if !kept[name] && !x.isChanged(name) {
				retired[name] = true
			}
		}
	}
	return retired
}

// addKeptFiles adds the files of the programs that the head deploys, and the files that their
// errors are about. It leaves out a base that has only lost the programs which included it.
func (x *change) addKeptFiles(kept map[string]bool, c *comparison) {
	wasBase := map[project.Part]bool{}
	for _, b := range c.old.builds {
		wasBase[findRoot(b)] = b.Role == project.Base || b.Role == project.Fragment
	}

	for _, b := range c.dropUndeployed(c.next, c.old) {
		isFormerBase := wasBase[findRoot(b)] && !b.IsDeclared && b.EntryPoint.IsZero() && !slices.ContainsFunc(b.Files, x.isChangedFile)
		if b.Role != project.Deployable || isFormerBase {
			continue
		}

		for _, file := range slices.Concat(b.Files, b.EntryFiles) {
			kept[x.head.relativize(file)] = true
		}
		for _, d := range b.Errors {
			kept[x.head.nameFile(d.Pos.File)] = true
		}
	}
}

// isChangedFile takes an absolute path in the head.
func (x *change) isChangedFile(file string) bool { return x.isChanged(x.head.relativize(file)) }

func (x *change) isChanged(name string) bool {
	_, found := slices.BinarySearch(x.changed, name)
	return found
}
