package unread

import (
	"bytes"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
)

var commentedItem = regexp.MustCompile(`(?m)(?:^|\r)[ \t]*#[ \t#]*- +(?:path: +)?["']?([\w./-]+)`)

// ListCommentedPaths returns the list items that a kustomization file comments out, as paths
// of the module.
func ListCommentedPaths(fsys fs.FS, file string) (paths []string) {
	data, _ := lang.ReadSource(fsys, file) // then it has no comments
	for _, m := range commentedItem.FindAllSubmatch(lang.DecodeText(data), -1) {
		paths = append(paths, path.Join(path.Dir(file), string(m[1])))
	}
	return paths
}

// IsCommentedOut reports whether the kustomization beside a file leaves it out on purpose.
func IsCommentedOut(fsys fs.FS, name string) bool {
	file := findKustomization(fsys, path.Dir(name))
	return file != "" && slices.Contains(ListCommentedPaths(fsys, file), name)
}

func findKustomization(fsys fs.FS, dir string) string {
	for _, p := range ListTools(fsys, dir) {
		if p.Language == render.Kustomize {
			return p.File
		}
	}
	return ""
}

// FindUnlistedDir returns a warning for a file that nothing includes, if the kustomization
// above its directory lists most subdirectories, and does not even mention that one.
func FindUnlistedDir(fsys fs.FS, name string) diag.List {
	dir := path.Dir(name)
	parent := path.Dir(dir)
	file := findKustomization(fsys, parent)
	if file == "" || dir == "." {
		return nil
	}

	mentioned := ListCommentedPaths(fsys, file)
	data, _ := lang.ReadSource(fsys, file) // the build reports these errors
	documents, _ := yaml.Parse(file, data)
	for _, k := range documents {
		for _, v := range k.All() {
			mentioned = append(mentioned, path.Join(parent, v.Text))
		}
	}
	isMentioned := func(dir string) bool {
		return slices.ContainsFunc(mentioned, func(item string) bool { return lang.IsWithin(dir, item) })
	}

	var listed, unlisted int
	entries, _ := fs.ReadDir(fsys, parent)
	for _, e := range entries {
		switch {
		case !e.IsDir() || strings.HasPrefix(e.Name(), "."):
		case isMentioned(path.Join(parent, e.Name())):
			listed++
		default:
			unlisted++
		}
	}
	if isMentioned(dir) || listed < 2*unlisted {
		return nil
	}
	return diag.List{newWarning(name, "is not included: "+file+" lists the directories beside it, but not this one", "add it to resources")}
}

// FindUnlistedFiles warns of the unused manifests beside a kustomization file that does not
// even mention them.
func FindUnlistedFiles(fsys fs.FS, file string, isUsed func(name string) bool) (warnings diag.List) {
	entries, _ := fs.ReadDir(fsys, path.Dir(file)) // Search reports what is unreadable
	for _, e := range entries {
		name := path.Join(path.Dir(file), e.Name())
		if !yaml.Holds(e.Name()) || isUsed(name) {
			continue
		}

		text, _ := lang.ReadSource(fsys, file)
		data, _ := lang.ReadSource(fsys, name)
		if IsManifest(name, data) && !bytes.Contains(lang.DecodeText(text), []byte(e.Name())) {
			warnings = append(warnings, FindStray(fsys, name)...)
		}
	}
	return warnings
}
