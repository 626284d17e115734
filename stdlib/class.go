package stdlib

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"text/template"

	"sigs.k8s.io/yaml"
)

// A class is one directory of classes/, with the files class.yaml, start.sh and
// optionally dump.sh. A change of its documents restarts the instances that users
// have, even if it is only to a comment in a script.
type class struct {
	// Name is the name of the directory, the ServiceClass and the Blueprint.
	Name string `json:"-"`
	// StartScript is start.sh, which the container runs with sh -ec. It keeps its
	// data in /data, and creates /tmp/ready when the logins work.
	StartScript string `json:"-"`
	// DumpScript is dump.sh, which prints a consistent backup. Without one, a backup
	// copies the volume while the pod is paused.
	DumpScript string `json:"-"`
	// Tools come from the directory tools, if there is one.
	Tools *tools `json:"-"`

	// Title starts the names of the alerts.
	Title string `json:"title"`
	// Image is the default image of new instances. Its tag must never move.
	Image string `json:"image"`
	// FormerImages were the default in earlier releases. Instances keep them.
	FormerImages []string `json:"formerImages"`
	// Versions lets an instance choose another image.
	Versions versions `json:"versions"`
	// IDs are those of the image's user.
	IDs userIDs `json:"ids"`
	// AlpineIDs apply if the image's tag contains "alpine". They default to IDs.
	AlpineIDs userIDs `json:"alpineIDs"`
	Port      int     `json:"port"`
	// Memory is the default request.
	Memory  string  `json:"memory"`
	Binding binding `json:"binding"`
	// DumpPath is where a restored volume has the output of DumpScript.
	DumpPath string `json:"dumpPath"`
	// Params are the parameters that StartScript reads.
	Params []parameter `json:"params"`
	// NeedsSyncAttribute adds the parameter durability, and puts classes/durability.sh before
	// StartScript. It is for a server whose writes are durable only with chattr +S.
	NeedsSyncAttribute bool `json:"needsSyncAttribute"`
}

// A parameter is a setting of an instance that its container gets as an environment variable.
type parameter struct {
	Name     string `json:"name"`
	Variable string `json:"variable"`
	// Schema is the OpenAPI schema, which must have a default.
	Schema json.RawMessage `json:"schema"`
}

var durability = parameter{
	Name:     "durability",
	Variable: "WRIT_DURABILITY",
	Schema:   json.RawMessage(`{"type": "string", "enum": ["required", "best-effort"], "default": "required"}`),
}

type userIDs struct {
	UID int `json:"uid"`
	GID int `json:"gid"`
}

// versions is a ServiceClass's spec.versions.
type versions struct {
	Image      string   `json:"image"`
	Patterns   []string `json:"patterns,omitempty"`
	OpensOlder bool     `json:"opensOlder,omitempty"`
}

// A binding is a ServiceClass's spec.binding.
type binding struct {
	// Passwords defaults to true.
	Passwords bool              `json:"passwords"`
	Type      string            `json:"type,omitempty"`
	URISuffix string            `json:"uriSuffix,omitempty"`
	Entries   map[string]string `json:"entries,omitempty"`
	Templates map[string]string `json:"templates,omitempty"`
}

// ListClassEntries returns, by the name of a standard class, the entries that it adds to
// a binding with a login. It omits classes that an operator serves.
func ListClassEntries() map[string][]string {
	classes, _ := readClasses() // the files are embedded, and rendering reports an error in them

	entries := map[string][]string{}
	for _, c := range classes {
		fixed := slices.Sorted(maps.Keys(c.Binding.Entries))
		entries[c.Name] = append(fixed, slices.Sorted(maps.Keys(c.Binding.Templates))...)
	}
	return entries
}

// ListClassDocuments returns, for each standard class, a YAML mapping with the keys
// serviceClass and blueprint. A Blueprint has placeholders for its image and user IDs.
func ListClassDocuments() ([][]byte, error) {
	classes, err := readClasses()
	if err != nil {
		return nil, err
	}
	templates, err := parseTemplates()
	if err != nil {
		return nil, err
	}

	var all [][]byte
	for _, c := range classes {
		var text bytes.Buffer
		if err := templates.ExecuteTemplate(&text, "documents.tmpl", c); err != nil {
			return nil, err
		}
		all = append(all, text.Bytes())
	}

	plain, _ := fs.Glob(classFiles, "classes/*/documents.yaml") // the pattern is valid
	for _, file := range plain {
		text, err := readPlainDocuments(file)
		if err != nil {
			return nil, err
		}
		all = append(all, text)
	}
	return all, nil
}

func parseTemplates() (*template.Template, error) {
	functions := template.FuncMap{"json": encodeJSON, "yamlFile": convertYAMLFile}
	return template.New("").Funcs(functions).ParseFS(classFiles, "classes/*.tmpl")
}

// generateClasses runs a language's template in classes/ on all classes.
func generateClasses(templateName string) ([]byte, error) {
	classes, err := readClasses()
	if err != nil {
		return nil, err
	}

	templates, err := parseTemplates()
	if err != nil {
		return nil, err
	}

	var source bytes.Buffer
	if err := templates.ExecuteTemplate(&source, templateName, classes); err != nil {
		return nil, err
	}
	return source.Bytes(), nil
}

func readClasses() ([]class, error) {
	files, err := fs.Glob(classFiles, "classes/*/class.yaml")
	if err != nil {
		return nil, err
	}

	var classes []class
	for _, file := range files {
		c, err := readClass(path.Dir(file))
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", path.Dir(file), err)
		}
		classes = append(classes, c)
	}
	return classes, nil
}

func readClass(dir string) (class, error) {
	settings, err := classFiles.ReadFile(dir + "/class.yaml")
	if err != nil {
		return class{}, err
	}
	start, err := classFiles.ReadFile(dir + "/start.sh")
	if err != nil {
		return class{}, err
	}
	dump, err := classFiles.ReadFile(dir + "/dump.sh")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return class{}, err
	}

	c := class{
		Name:        path.Base(dir),
		StartScript: string(start),
		DumpScript:  string(dump),
		Binding:     binding{Passwords: true},
	}
	if err := yaml.UnmarshalStrict(settings, &c); err != nil {
		return class{}, err
	}

	c.Tools, err = readTools(dir, c.Binding.Type)
	if err != nil {
		return class{}, err
	}

	if c.NeedsSyncAttribute {
		functions, err := classFiles.ReadFile("classes/durability.sh")
		if err != nil {
			return class{}, err
		}
		c.StartScript = string(functions) + c.StartScript
		c.Params = append(c.Params, durability)
	}

	if c.AlpineIDs == (userIDs{}) {
		c.AlpineIDs = c.IDs
	}
	return c, nil
}

// DefaultPodImage returns the JSON for the pod's image if the user sets none.
func (c class) DefaultPodImage() (string, error) {
	if len(c.FormerImages) == 0 {
		return encodeJSON(c.Image)
	}
	return encodeJSON(map[string][]string{"$oneOf": append([]string{c.Image}, c.FormerImages...)})
}

// convertYAMLFile returns a file of classes/ as JSON.
func convertYAMLFile(name string) (string, error) {
	data, err := readPlainDocuments("classes/" + name)
	if err == nil {
		data, err = yaml.YAMLToJSONStrict(data)
	}
	return string(data), err
}

// encodeJSON returns a literal that is valid in both CUE and Jsonnet.
func encodeJSON(value any) (string, error) {
	data, err := json.Marshal(value)
	return string(data), err
}
