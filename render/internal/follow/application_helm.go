package follow

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/lockfile"
)

// addApplicationChart adds the chart in dir or, if that is empty, a requested one.
func (r *resolution) addApplicationChart(source lang.Value, dir string, request lockfile.Request) {
	helm := source.Get("helm")
	c := chart{path: dir, settings: lang.HelmSettings{
		Release:     cmp.Or(helm.Get("releaseName").Text, r.doc.Object.Name()),
		Namespace:   cmp.Or(helm.Get("namespace").Text, r.spec.Get("destination", "namespace").Text),
		KubeVersion: helm.Get("kubeVersion").Text, APIVersions: listTexts(helm.Get("apiVersions")),
		SkipCRDs: isTrue(helm.Get("skipCrds")), SkipSchemaValidation: isTrue(helm.Get("skipSchemaValidation")),
	}}
	c.overrides.IgnoreMissingValues = isTrue(helm.Get("ignoreMissingValueFiles"))
	isAvailable := dir != "" || r.findDownload(&c, request, source.Get("repoURL"))
	r.addValueFiles(&c, source, dir)
	if values := helm.Get("valuesObject"); values.Kind == lang.Object {
		c.overrides.Values = append(c.overrides.Values, values)
	} else if text := helm.Get("values"); text.Text != "" {
		r.addInlineValues(&c, text, false)
	}
	for _, p := range helm.Get("parameters").Items {
		value := r.expandEnvironment(source, p.Get("value").Text)
		if !strings.HasPrefix(value, "{") || !strings.HasSuffix(value, "}") { // a list
			value = escapeParameter(strings.ReplaceAll(value, `\,`, ","), ",")
		}
		c.overrides.Parameters = append(c.overrides.Parameters, lang.Parameter{Name: p.Get("name").Text, Value: value, IsString: isTrue(p.Get("forceString")), Pos: p.Pos})
	}
	for _, p := range helm.Get("fileParameters").Items {
		r.addFileParameter(&c, source, dir, p)
	}
	if isAvailable {
		r.addChart(c)
	}
}

// addValueFiles adds each file of helm.valueFiles once. A file that is named keeps its
// place, even if an earlier pattern matches it.
func (r *resolution) addValueFiles(c *chart, source lang.Value, dir string) {
	var files []lang.Value // with paths in the repository
	for _, file := range source.Get("helm", "valueFiles").Items {
		name, ok := r.findHelmFile(c, source, dir, file)
		name = cleanPath(name)
		switch {
		case !ok:
		case dir != "" || r.findReferencedSource(file) >= 0:
			file.Text = name
			files = append(files, file)
		case isPattern(name):
			r.omitValues(c, file, name+", a pattern inside a packaged chart")
		case !slices.Contains(c.overrides.ArchiveValues, name):
			c.overrides.ArchiveValues = append(c.overrides.ArchiveValues, name)
			if len(files) > 0 {
				r.warn(file, "the order of its values files is not followed: the chart's "+name+" is applied before those of the repository", "")
			}
		}
	}

	named := listTexts(newList(files...))
	added := map[string]bool{}
	for _, file := range files {
		for _, name := range r.expandPattern(file.Text) {
			isNamedElsewhere := name != file.Text && slices.Contains(named, name)
			if !added[name] && !isNamedElsewhere {
				added[name] = true
				r.addValuesFile(c, name, file)
			}
		}
	}
}

func isPattern(name string) bool { return strings.ContainsAny(name, "*?[") }

// findReferencedSource returns the index of the source that $REF/PATH names, or -1.
func (r *resolution) findReferencedSource(file lang.Value) int {
	first, _, _ := strings.Cut(file.Text, "/")
	return slices.IndexFunc(listSources(r.spec), func(s lang.Value) bool { return "$"+s.Get("ref").Text == first })
}

// findHelmFile returns the path in the repository, or in a downloaded chart, of a file
// that the options of a chart name.
func (r *resolution) findHelmFile(c *chart, source lang.Value, dir string, file lang.Value) (string, bool) {
	first, rest, _ := strings.Cut(file.Text, "/")
	at := r.findReferencedSource(file)
	name := r.expandEnvironment(source, file.Text)
	switch {
	case lang.HasUnknown(name):
		r.omitValues(c, file, "a file whose name depends on an unknown value")
	case at >= 0:
		from, name := readRevision(listSources(r.spec)[at]), r.expandEnvironment(source, rest)
		if r.isOwn(from.url, name, path.Dir(name)) && from.pin == "" {
			return name, true
		}
		r.omitValues(c, file, rest+" in "+strings.TrimSpace(from.url+" "+from.pin))
	case strings.HasPrefix(first, "$") && !strings.HasPrefix(strings.TrimPrefix(first[1:], "{"), "ARGOCD_"):
		r.fail(file, "no source has the ref "+first[1:], "add ref: "+first[1:]+" to the source that has the file")
	case strings.Contains(name, "://"):
		r.omitValues(c, file, name)
	case dir == "" || path.IsAbs(name):
		return name, true
	case leavesRepository(path.Join(r.tree.Prefix, dir, name)):
		r.fail(file, "the file "+name+" is outside of the repository", "write it relative to "+dir+", or from the top with a leading /")
	default:
		return path.Join(r.tree.Prefix, dir, name), true
	}
	return "", false
}

// expandPattern returns the files of the repository that match, or else the pattern.
func (r *resolution) expandPattern(pattern string) (names []string) {
	if inside, ok := r.mapPath(pattern); ok && isPattern(inside) {
		matches, _ := doublestar.Glob(r.tree.FS, inside, doublestar.WithNoFollow()) // an invalid pattern is reported as a missing file
		for _, name := range matches {
			names = append(names, path.Join(r.tree.Prefix, name))
		}
	}
	if len(names) == 0 {
		return []string{pattern}
	}
	return names
}

func (r *resolution) addFileParameter(c *chart, source lang.Value, dir string, p lang.Value) {
	file := p.Get("path")
	name, ok := r.findHelmFile(c, source, dir, file)
	inside, isInside := r.mapPath(name)
	switch data, err := lang.ReadSource(r.tree.FS, inside); {
	case !ok:
	case !isInside || dir == "" && r.findReferencedSource(file) < 0:
		r.omitValues(c, file, name+", which is not in the module")
	case err != nil:
		r.errors = append(r.errors, lang.Failure(file.Pos, inside, err)...)
	default:
		r.accounted = append(r.accounted, inside)
		r.read = append(r.read, inside)
		c.overrides.Parameters = append(c.overrides.Parameters, lang.Parameter{Name: p.Get("name").Text, Value: escapeParameter(string(data), `\,[]{}`), IsString: true, Pos: p.Pos})
	}
}
