package follow

import (
	"regexp"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
)

var discoveryRule = regexp.MustCompile(`(?m)^ +discover:\s+(find|fileName):`)

// findDiscoveringPlugins warns of the config management plugins that choose their own
// Applications. Argo CD asks them before it looks for a kustomization or chart. They are
// searched as text, since they are embedded in ConfigMaps and chart values.
func (f *follower) findDiscoveringPlugins(attempts []Attempt) (warnings diag.List) {
	isApplication := func(a Attempt) bool {
		return !a.EntryPoint.Object.IsZero() && a.EntryPoint.Object.Kind() == application.name
	}
	if !slices.ContainsFunc(attempts, isApplication) {
		return nil
	}

	_ = walkFiles(f.FS, ".", func(name string) { // discovery reports what is unreadable
		if !yaml.HasExtension(name) || !mentions(f.FS, name, "ConfigManagementPlugin", "cmp:") {
			return
		}
		if data, _ := lang.ReadSource(f.FS, name); discoveryRule.Match(lang.DecodeText(data)) {
			warnings = append(warnings, diag.Diagnostic{
				Code: lang.CodeNotFollowed, Pos: diag.Position{File: name},
				Message: "the plugin's discover rule is not followed: Applications that name no plugin are built without it",
			})
		}
	})
	return warnings
}
