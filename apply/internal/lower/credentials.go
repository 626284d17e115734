package lower

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// annotationTemplate holds a generated Secret's content, with a placeholder for
// each credential. The rest comes from documents that are not secret.
const annotationTemplate = "writ.dev/secret-template"

type secretTemplate struct {
	Data       map[string]string `json:"data,omitempty"`
	StringData map[string]string `json:"stringData,omitempty"`
}

var (
	placeholder = regexp.MustCompile(`\{generated:[0-9a-f]{16}\}`)
	credential  = regexp.MustCompile(`^[0-9a-f]{48}$`)
)

func makePlaceholder(purpose ...string) string {
	return "{generated:" + hashText(strings.Join(purpose, "\x00")) + "}"
}

// moveToTemplate replaces a Secret's content with annotationTemplate.
func moveToTemplate(tree map[string]any) {
	text, _ := object.Marshal(object.DropNulls(map[string]any{"data": tree["data"], "stringData": tree["stringData"]})) // a JSON tree always encodes
	descend(tree, "metadata.annotations")[annotationTemplate] = string(text)
	delete(tree, "data")
	delete(tree, "stringData")
}

// HasTemplate reports whether o is a Secret that FillSecrets completes.
func HasTemplate(o object.Object) bool {
	return api.Secret.Is(o) && o.Meta().Annotations[annotationTemplate] != ""
}

// NeedsSeed reports whether o is a Secret with a generated credential.
func NeedsSeed(o object.Object) bool {
	return api.Secret.Is(o) && placeholder.MatchString(o.Meta().Annotations[annotationTemplate])
}

func readTemplate(o object.Object) (t secretTemplate, err error) {
	if err := json.Unmarshal([]byte(o.Meta().Annotations[annotationTemplate]), &t); err != nil {
		return t, fmt.Errorf("%s: read the annotation %s: %w", o.Key(), annotationTemplate, err)
	}
	return t, nil
}

// FillSecrets returns the documents with values in their generated Secrets. A
// credential keeps the value that it has in live. A new one is derived from seed,
// or random if that is empty.
func FillSecrets(documents []render.Document, live map[object.Key]object.Object, seed string) ([]render.Document, error) {
	if seed == "" {
		seed = rand.Text() + rand.Text()
	}
	values, templates := map[string]string{}, map[int]secretTemplate{}
	for i, d := range documents {
		if !HasTemplate(d.Object) {
			continue
		}
		var err error
		if templates[i], err = readTemplate(d.Object); err != nil {
			return nil, err
		}
		collectValues(values, templates[i], live[d.Object.Key()])
	}
	resolve := func(name string) string {
		if values[name] == "" {
			return access.DeriveSecret(seed, name)
		}
		return values[name]
	}
	documents = slices.Clone(documents)
	for i, t := range templates {
		tree := documents[i].Object.Tree()
		delete(tree, "data")
		for key, text := range t.Data {
			descend(tree, "data")[key] = placeholder.ReplaceAllStringFunc(text, resolve)
		}
		for key, text := range t.StringData {
			descend(tree, "data")[key] = base64.StdEncoding.EncodeToString([]byte(placeholder.ReplaceAllStringFunc(text, resolve)))
		}
		var err error
		if documents[i].Object, err = object.FromTree(tree); err != nil {
			return nil, err
		}
	}
	return documents, nil
}

// collectValues reads from a live Secret only the credentials that it is to hold,
// so that a user who can write one Secret cannot choose the password of another.
// Providers put passwords in commands, so a value of any other form is dropped.
func collectValues(values map[string]string, want secretTemplate, live object.Object) {
	if live.IsZero() {
		return
	}
	had, err := readTemplate(live)
	secret, decodeErr := api.Decode[corev1.Secret](live)
	if err != nil || decodeErr != nil {
		return
	}

	retiring := ReadRetiring(live)
	for key, value := range secret.Data {
		name, before, text := want.StringData[key], had.StringData[key], string(value)
		if name == "" {
			name, before, text = want.Data[key], had.Data[key], base64.StdEncoding.EncodeToString(value)
		}
		if _, isRetiring := retiring[key]; isRetiring { // a rollback returns to it
			before = name
		}
		if name == before && values[name] == "" && credential.MatchString(text) {
			values[name] = text
		}
	}
}
