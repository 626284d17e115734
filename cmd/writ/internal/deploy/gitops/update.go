package gitops

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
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
	// previous is the spec that CreateSource has changed, or nil if it has created the Source.
	previous *api.SourceSpec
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

// RevertSecretInput takes back what CreateSource has done with given and update, if the sync
// has found a secret among the inputs. It reports whether it has.
func RevertSecretInput(ctx context.Context, c *client.Client, given *api.Source, update *Update) (bool, error) {
	namespace, name := given.Namespace, given.Name
	s, err := GetSource(ctx, c, namespace, name)
	if err != nil || len(given.Spec.Inputs) == 0 {
		return false, nil // the wait for the sync has reported the error
	}
	rendered := meta.FindStatusCondition(s.Status.Conditions, api.SourceRendered)
	if rendered == nil || rendered.Reason != gitsync.SecretInput || isSyncPending(s) {
		return false, nil
	}

	if update == nil || update.previous == nil {
		return true, c.Delete(ctx, api.SourceKind.Key(namespace, name), string(s.UID))
	}
	_, err = EditSource(ctx, c, namespace, name, func(s *api.Source) error {
		s.Spec = *update.previous
		return nil
	})
	return true, err
}
