package workload

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

var (
	// keyReference matches the JSON of a reference to a key, in the library's form or in
	// Kubernetes' form. Jsonnet sorts the members, and CUE keeps the name first.
	keyReference = regexp.MustCompile(`\{\s*(?:"name":\s*"[^"]*",\s*)?(?:"valueFrom":\s*\{\s*)?"(?:secret|configMap)(?:KeyRef)?":\s*\{\s*` +
		`(?:"key":\s*"(?P<key>[^"]*)",\s*"name":\s*"(?P<name>[^"]*)"|"name":\s*"(?P<name>[^"]*)",\s*"key":\s*"(?P<key>[^"]*)")` +
		`(?:,\s*"optional":\s*\w+)?\s*\}\s*\}`)
	// fieldReference matches the JSON of a reference to a field of the pod.
	fieldReference = regexp.MustCompile(`\{\s*"(?:field|fieldRef":\s*\{\s*"fieldPath)":\s*"(?:metadata|spec|status)\.(?P<key>\w+)[^"]*"\s*\}`)
	// objectInAddress matches the JSON of any object in the login, host or port of a URL.
	objectInAddress = regexp.MustCompile(`://[^\s/"'?#]*\{"[^"]+":`)
	// enclosingJSON matches a text that ends where a value of a JSON document starts.
	enclosingJSON = regexp.MustCompile(`(":\s*\[?|\},)\s*$`)
	nonWord       = regexp.MustCompile(`\W`)
)

// FindObjectTexts returns the warnings of Check that have the code CodeObjectAsText.
func FindObjectTexts(o object.Object) (found []api.Problem) {
	if !bytes.Contains(o.JSON(), []byte(`\":`)) {
		return nil
	}

	for _, c := range listContainers(o) {
		found = append(found, checkObjectTexts(c)...)
	}
	return found
}

// checkObjectTexts warns of objects that a program has converted to text by accident, as
// Jsonnet does when it adds an object to a string.
func checkObjectTexts(c container) (found []api.Problem) {
	texts := slices.Concat(c.listValues(), c.listWords())
	for _, h := range c.listHandlers() {
		if h.Exec == nil {
			continue
		}
		for i, word := range h.Exec.Command {
			texts = append(texts, text{api.IndexPath(h.path+".exec.command", i), word})
		}
	}

	for _, t := range texts {
		if !strings.Contains(t.value, `":`) {
			continue
		}

		if variable, isFound := findReferenceText(t.value); isFound {
			hint := fmt.Sprintf("give the reference a variable of its own in env, such as %s, and write $(%[1]s) here", variable)
			if strings.Contains(t.path, ".exec.") {
				hint = fmt.Sprintf("give the reference a variable of its own in env, such as %s, and read $%[1]s in a shell", variable)
			}
			found = append(found, newWarning(CodeObjectAsText, t.path, hint, "contains the JSON text of a reference, not the value that it refers to"))
		} else if objectInAddress.MatchString(t.value) {
			hint := "use a field of the object; for a secret, define a variable in env and write $(NAME) here"
			found = append(found, newWarning(CodeObjectAsText, t.path, hint, "contains the JSON text of an object in an address"))
		}
	}
	return found
}

// findReferenceText looks for the JSON of a reference, and proposes a variable for it. It
// skips the members of a larger JSON document, which a program may well read as a setting.
func findReferenceText(value string) (variable string, isFound bool) {
	for _, pattern := range []*regexp.Regexp{keyReference, fieldReference} {
		for _, match := range pattern.FindAllStringSubmatchIndex(value, -1) {
			if enclosingJSON.MatchString(value[:match[0]]) {
				continue
			}

			name := string(pattern.ExpandString(nil, "${name}_${key}", value, match))
			if pattern == fieldReference {
				name = "POD" + name
			}
			return nonWord.ReplaceAllString(strings.ToUpper(name), "_"), true
		}
	}
	return "", false
}
