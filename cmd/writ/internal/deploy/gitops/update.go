package gitops

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// settingFields maps the flags of writ sync add to the fields of a Source's spec.
var settingFields = map[string]string{
	"adopt": "adopt", "allowed-signers": "verify.allowedSigners", "approve-access": "gates.openAccess",
	"decryption-secret": "decryption", "depends-on": "dependsOn",
	"env": "environment", "ignore-field": "ignoreFields", "input": "inputs", "interval": "interval",
	"max-deletes": "gates.maxDeletes", "notify": "notifications", "openpgp-keys": "verify.openPGPKeys",
	"orphan": "prune", "path": "path", "ref": "ref", "report-drift": "drift", "rollback-after": "rollbackAfter",
	"secret": "secretRef", "service-account": "serviceAccountName", "skip-submodules": "skipSubmodules",
	"webhook": "webhook",
}

// Update says how an existing Source changes, besides getting the settings that are given.
type Update struct {
	// unset has the paths of the spec's fields to remove.
	unset [][]string
}

// ParseUpdate reads the settings to remove: names of flags, or input=NAME for one input.
// Of disabled, the flags that are given as false, it ignores those that are no settings.
func ParseUpdate(unset, disabled []string) (*Update, error) {
	u := &Update{}
	for _, name := range slices.Concat(unset, disabled) {
		if input, ok := strings.CutPrefix(name, "input="); ok {
			u.unset = append(u.unset, []string{"inputs", input})
		} else if field, ok := settingFields[name]; ok {
			u.unset = append(u.unset, strings.Split(field, "."))
		} else if slices.Contains(unset, name) {
			names := strings.Join(slices.Sorted(maps.Keys(settingFields)), ", ")
			return nil, terminal.Usagef("--unset %q: want one of %s, or input=NAME", name, names)
		}
	}
	return u, nil
}

// merge returns stored without the removed settings, and with the non-empty ones of given.
// A list is replaced as a whole.
func (u *Update) merge(stored, given api.SourceSpec) (merged api.SourceSpec, err error) {
	// A spec has only strings, numbers and booleans, so it always encodes.
	var fields map[string]any
	text, _ := json.Marshal(stored)
	if err := json.Unmarshal(text, &fields); err != nil {
		return merged, err
	}
	for _, path := range u.unset {
		unstructured.RemoveNestedField(fields, path...)
	}

	text, _ = json.Marshal(fields)
	patch, _ := json.Marshal(given)
	if text, err = jsonpatch.MergePatch(text, patch); err != nil {
		return merged, err
	}

	err = json.Unmarshal(text, &merged)
	if merged.Verify != nil && *merged.Verify == (api.SourceVerify{}) {
		merged.Verify = nil
	}
	return merged, err
}
