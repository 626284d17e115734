package follow

import (
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// unknownPlugin would render a build, and writ.yaml does not say what it does.
type unknownPlugin struct {
	// name may be empty.
	name, dir string
	warning   diag.Diagnostic
}

// addPluginPath builds the directory of a source that names a plugin. Unless writ.yaml states
// what the plugin does, the directory is built as it would be without the plugin.
func (r *resolution) addPluginPath(source lang.Value, dir string) {
	plugin := source.Get("plugin")
	name := plugin.Get("name").Text
	if tool, isStated := r.tree.Plugins[name]; isStated {
		r.addToolBuild(source, dir, tool)
		return
	}

	hint := ""
	if name != "" {
		hint = "if it only runs one tool, say so in writ.yaml: repository: {plugins: {" + name + ": kustomize}}"
	}

	trial := *r
	trial.addToolBuild(source, dir, r.detectTool(dir))
	added := trial.builds[len(r.builds):]
	if len(added) == 0 {
		r.skipPluginPath(plugin, dir, hint)
		return
	}

	*r = trial
	warning := r.describe(lang.CodeNotFollowed, plugin.Pos, "its plugin is not run and may change the result, so "+dir+" is built without it", hint)
	for _, b := range added {
		b.plugin = &unknownPlugin{name: name, dir: dir, warning: warning}
		if b.target.Settings.Language == toolHelm {
			b.lacks = append(b.lacks, "the values that its plugin supplies")
		}
	}
}

func (r *resolution) skipPluginPath(plugin lang.Value, dir, hint string) {
	message := "a plugin renders it"
	if dir != "." {
		message += ", so the files in " + dir + " are not checked"
		r.skipped = append(r.skipped, dir)
	}
	r.skip(plugin, message, hint)
}

// reportPlugin warns of a build that lacks its plugin, in place of the build's errors. A missing
// download or tool stays an error, because the plugin does not explain it.
func (t *tree) reportPlugin(b *build) {
	if b.plugin == nil {
		return
	}

	warning := b.plugin.warning
	isSetupError := func(d diag.Diagnostic) bool { return d.Cause == diag.NotFetched || d.Code == codeToolMissing }
	if len(b.problems) == 0 || slices.ContainsFunc(b.problems, isSetupError) {
		t.warnings = append(t.warnings, warning)
		return
	}

	warning.Message = "is not followed: a plugin renders it, and " + b.plugin.dir + " cannot be built without the plugin"
	warning.Notes = []diag.Note{{Pos: b.problems[0].Pos, Text: b.problems[0].Message}}
	warning.Hint = ""
	b.bundle = nil
	b.problems = diag.List{warning}
	if b.plugin.dir != "." {
		t.skipped[b.plugin.dir] = true
		t.accounted = append(t.accounted, b.plugin.dir)
	}
}
