package render

import (
	"cmp"
	"errors"
	"io/fs"
	"path"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
)

// Language names a front end.
type Language string

// The languages. YAML includes JSON.
const (
	CUE     Language = "cue"
	Jsonnet Language = "jsonnet"
	YAML    Language = "yaml"
)

// JsonnetMain is the entry of a directory written in Jsonnet.
const JsonnetMain = "main.jsonnet"

// Detect tells the language of an entry: a file's by its extension; a
// directory's is CUE when it has a .cue file, Jsonnet when it has a
// main.jsonnet, Helm or Kustomize when it has a Chart.yaml or kustomization.yaml,
// else YAML when it has YAML or JSON. Files of tests do not count.
// Like kubectl, it does not look into subdirectories. DIR:NAME is a package of CUE.
func Detect(fsys fs.FS, entry string) (Language, error) {
	return detect(lang.NewReader(lang.Program{FS: fsys}), entry)
}

// DetectLanguage returns the language in which Render would evaluate the program.
func (o Options) DetectLanguage() (Language, error) {
	o.Entry = cmp.Or(o.Entry, ".")
	return o.SelectLanguage(lang.NewReader(lang.Program{FS: o.FS, Overlay: o.Overlay}))
}

// SelectLanguage returns the language that the settings name, or else the detected one.
func (o Options) SelectLanguage(r *lang.Reader) (Language, error) {
	if o.Settings.Language != "" {
		return Language(o.Settings.Language), nil
	}
	return detect(r, o.Entry)
}

func detect(r *lang.Reader, entry string) (Language, error) {
	entry, packageName := r.ResolveEntry(entry)
	info, err := r.Stat(entry)
	_, isWrongCase := errors.AsType[*lang.CaseError](err)
	if errors.Is(err, fs.ErrNotExist) && !isWrongCase {
		return "", diag.List{{Code: "RENDER001", Message: "no such file or directory: " + entry}}
	} else if err != nil {
		return "", lang.Failure(diag.Position{}, entry, err)
	}
	switch {
	case !info.IsDir() && path.Ext(entry) == chartArchive:
		return Helm, nil
	case !info.IsDir() && yaml.HasExtension(strings.ToLower(entry)):
		return YAML, nil // unlike in a directory or pattern, the case does not matter
	case !info.IsDir():
		return detectFile(entry)
	case packageName != "":
		return CUE, nil
	}
	entries, err := r.ReadDir(entry)
	if err != nil {
		return "", lang.Failure(diag.Position{}, entry, err)
	}
	cueFile, jsonnetFile, lone, data, below := "", "", "", false, false
	for _, e := range entries {
		switch {
		case e.IsDir():
			below = below || !strings.HasPrefix(e.Name(), ".")
		case lang.IsTest(e.Name()):
		case isPackageFile(e.Name()):
			cueFile = path.Join(entry, e.Name())
		case e.Name() == JsonnetMain:
			jsonnetFile = path.Join(entry, e.Name())
		case path.Ext(e.Name()) == ".jsonnet":
			lone = e.Name()
		case yaml.Holds(e.Name()):
			data = true
		}
	}
	switch {
	case cueFile != "" && jsonnetFile != "":
		return "", diag.List{{
			Code: "RENDER002", Pos: diag.Position{File: cueFile},
			Message: "the directory contains both CUE and a " + JsonnetMain + ", so the entry point is ambiguous",
			Notes:   []diag.Note{{Pos: diag.Position{File: jsonnetFile}, Text: "the Jsonnet program"}},
			Hint:    "specify the file, or move them to separate directories",
		}}
	case cueFile != "":
		return CUE, nil
	case jsonnetFile != "":
		return Jsonnet, nil
	case data:
		return detectTool(r, entry, entries), nil
	}
	hint := "write a .cue file, a " + JsonnetMain + ", or YAML"
	if lone != "" {
		hint = "specify a file, such as " + lone + ", or rename it to " + JsonnetMain
	} else if below {
		hint = "specify a subdirectory, or append /... to include all subdirectories"
	}
	return "", diag.List{{Code: "RENDER001", Pos: diag.Position{File: entry}, Message: "the directory has nothing to render", Hint: hint}}
}

func detectFile(file string) (Language, error) {
	switch path.Ext(file) {
	case ".cue":
		return CUE, nil
	case ".jsonnet", ".libsonnet":
		return Jsonnet, nil
	case ".yaml", ".yml", ".json":
		return YAML, nil
	}
	return "", diag.List{{
		Code: "RENDER001", Pos: diag.Position{File: file},
		Message: "unsupported file extension",
		Hint:    "specify a .cue, .jsonnet, .yaml or .json file",
	}}
}

// The languages that a tool renders.
const (
	Helm      Language = "helm"
	Kustomize Language = "kustomize"
)

func (l Language) isTool() bool { return l == Helm || l == Kustomize }

// detectTool returns the language of a directory with YAML files.
func detectTool(r *lang.Reader, dir string, entries []fs.DirEntry) Language {
	for _, e := range entries {
		if e.Name() == chartFile {
			return Helm
		}
		if !isKustomization(e.Name()) {
			continue
		}
		// A Flux Kustomization, which is a manifest, may have this name too.
		data, _ := r.ReadFile(path.Join(dir, e.Name()))
		if documents, _ := yaml.Parse(e.Name(), data); len(documents) > 0 && madeBy(documents[0]) != "" {
			return Kustomize
		}
	}
	return YAML
}
