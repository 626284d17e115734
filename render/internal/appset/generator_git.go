package appset

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/lang"
)

// Keys of argocd-cmd-params-cm.
const (
	keyNewGlobbing       = "applicationsetcontroller.enable.new.git.file.globbing"
	keyHiddenDirectories = "reposerver.include.hidden.directories"
)

func (x *expansion) generateGit(spec lang.Value) ([]parameters, error) {
	switch {
	case !IsZero(spec.Get("directories")):
		return x.generateDirectories(spec)
	case !IsZero(spec.Get("files")):
		return x.generateFiles(spec)
	default:
		return nil, newError(spec, "the git generator has neither directories nor files", "add one of them")
	}
}

func (x *expansion) generateDirectories(spec lang.Value) (sets []parameters, _ error) {
	includesHidden := x.repository.IsEnabled(keyHiddenDirectories)
	dirs, err := x.selectPaths(spec, spec.Get("directories"), func(pattern, file string) (string, bool) {
		dir, ok := matchDirectory(pattern, file)
		return dir, ok && (includesHidden || !strings.Contains("/"+dir, "/."))
	})
	if err != nil {
		return nil, err
	}

	for _, dir := range dirs {
		p := x.newParameters(nil, spec.Get("directories").Pos)
		x.addPath(p, spec, dir, "")
		if err := x.addValues(p, spec); err != nil {
			return nil, err
		}
		sets = append(sets, p)
	}
	return sets, nil
}

func (x *expansion) generateFiles(spec lang.Value) (sets []parameters, _ error) {
	matches := matchesPathspec
	if x.repository.IsEnabled(keyNewGlobbing) {
		matches = doublestar.MatchUnvalidated
	}
	files, err := x.selectPaths(spec, spec.Get("files"), func(pattern, file string) (string, bool) {
		return file, matches(path.Join(".", pattern), file)
	})
	if err != nil {
		return nil, err
	}

	for _, name := range files {
		content, err := x.repository.ReadFile(name)
		if err = cmp.Or(err, x.budget.charge(len(content.Text))); err != nil {
			return nil, newNotFollowed(spec, err.Error())
		}
		objects, err := parseObjects(content)
		if err != nil {
			return nil, err
		}

		for _, values := range objects {
			p := x.newParameters(values, content.Pos)
			x.addPath(p, spec, path.Dir(name), path.Base(name))
			if err := x.addValues(p, spec); err != nil {
				return nil, err
			}
			sets = append(sets, p)
		}
	}
	return sets, nil
}

// parseObjects reads one object or a list of them. An empty file is one empty object.
func parseObjects(content lang.Value) ([]map[string]any, error) {
	var object map[string]any
	if yaml.Unmarshal([]byte(content.Text), &object) == nil {
		return []map[string]any{object}, nil
	}

	var objects []map[string]any
	if err := yaml.Unmarshal([]byte(content.Text), &objects); err != nil {
		return nil, newError(content, "its git generator cannot parse the file: "+err.Error(), "write an object or a list of objects, or exclude the file")
	}
	return objects, nil
}

// matchFunc returns the path that a pattern selects because a file exists.
type matchFunc func(pattern, file string) (string, bool)

// selectPaths returns the paths that some pattern includes and none excludes, sorted.
func (x *expansion) selectPaths(spec, patterns lang.Value, match matchFunc) ([]string, error) {
	var exclusions, bases []string
	selected := map[string]string{} // with a file that shows each to exist
	for _, item := range patterns.Items {
		pattern := item.Get("path").Text
		if lang.HasUnknown(pattern) {
			return nil, newNotFollowed(item, "its git generator depends on an unknown value")
		}
		if isTrue(item.Get("exclude")) {
			exclusions = append(exclusions, pattern)
			continue
		}

		base, _ := doublestar.SplitPattern(path.Join(".", pattern))
		bases = append(bases, base)
		files, err := x.repository.ListFiles(base)
		if err = cmp.Or(err, x.budget.charge(nodeCost*len(files))); err != nil {
			return nil, newNotFollowed(item, err.Error())
		}
		for _, file := range files {
			if name, ok := match(pattern, file); ok {
				selected[name] = file
			}
		}
	}

	url := spec.Get("repoURL")
	if err := x.repository.CheckSource(url.Text, spec.Get("revision").Text, slices.AppendSeq(bases, maps.Keys(selected))); err != nil {
		return nil, newNotFollowed(url, err.Error())
	}

	for _, pattern := range exclusions {
		maps.DeleteFunc(selected, func(name, file string) bool {
			excluded, ok := match(pattern, file)
			return ok && excluded == name
		})
	}
	return slices.Sorted(maps.Keys(selected)), nil
}

// matchDirectory returns the directory above a file that matches. Git has no directories
// without files.
func matchDirectory(pattern, file string) (string, bool) {
	for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
		if ok, _ := path.Match(pattern, dir); ok { // Argo CD ignores an invalid pattern
			return dir, true
		}
	}
	return "", false
}

// matchesPathspec matches like git ls-files: wildcards match slashes too, and a directory
// stands for its content.
func matchesPathspec(pattern, file string) bool {
	if pattern == "." || strings.HasPrefix(file+"/", pattern+"/") {
		return true
	}

	hideSlashes := func(text string) string { return strings.ReplaceAll(text, "/", "\x00") }
	ok, _ := path.Match(hideSlashes(strings.ReplaceAll(pattern, "[!", "[^")), hideSlashes(file)) // an invalid one matches nothing
	return ok
}

// addPath adds the parameters that describe a directory, and a file in it unless that is "".
func (x *expansion) addPath(p parameters, spec lang.Value, dir, file string) {
	fields := map[string]any{"basename": path.Base(dir), "basenameNormalized": normalizeName(path.Base(dir))}
	if file != "" {
		fields["filename"] = file
		fields["filenameNormalized"] = normalizeName(file)
	}
	prefix := spec.Get("pathParamPrefix").Text
	segments := strings.Split(dir, "/")

	if x.isGo {
		fields["path"] = dir
		fields["segments"] = segments
		if prefix == "" {
			p.values["path"] = fields
		} else {
			p.values[prefix] = map[string]any{"path": fields}
		}
		return
	}

	key := strings.TrimPrefix(prefix+".path", ".")
	p.values[key] = dir
	for name, value := range fields {
		p.values[key+"."+name] = value
	}
	for i, segment := range segments {
		p.values[fmt.Sprintf("%s[%d]", key, i)] = segment
	}
}
