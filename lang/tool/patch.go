package tool

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	source "github.com/writ-dev/writ/lang/yaml"
)

// patchTarget selects the resources of a patch. Its fields are regular expressions.
type patchTarget struct {
	Group, Version, Kind, Name string
	pos                        diag.Position
}

// recordTargets keeps the targets of a kustomization's patches for warnOfUnusedPatches.
// It skips components, which may offer patches that only some users need, and patches
// that delete, whose resources are not in the output.
func (b *builder) recordTargets(k kustomization, file string, data []byte) {
	if b.Command == nil || k.Kind == "Component" {
		return
	}
	documents, _ := source.Parse(file, data) // only for positions
	record := func(field string, patches []fileFields) {
		for i, p := range patches {
			text := p.Patch
			if p.Path != "" {
				content, _ := b.reader.ReadFile(path.Join(path.Dir(file), p.Path)) // it was read for the copy
				text = string(content)
			}
			if p.Target == nil || deletesResource.MatchString(text) {
				continue
			}
			target := *p.Target
			target.pos = diag.Position{File: file}
			for _, d := range documents {
				if v, ok := d.At(fmt.Sprintf(".%s[%d].target", field, i)); ok {
					target.pos = v.Pos
				}
			}
			b.targets = append(b.targets, target)
		}
	}
	record("patches", k.Patches)
	record("patchesJson6902", k.PatchesJSON6902)
}

var deletesResource = regexp.MustCompile(`\$patch["']?:\s*["']?delete`)

// warnOfUnusedPatches reports the targets that select no resource, neither as it is
// written nor as it is built.
func (b *builder) warnOfUnusedPatches(output []lang.Value) {
	if b.hasPlaceholder {
		return
	}
	for _, t := range b.targets {
		if slices.ContainsFunc(b.resources, func(v lang.Value) bool { return t.selects(v, false) }) ||
			slices.ContainsFunc(output, func(v lang.Value) bool { return t.selects(v, true) }) {
			continue
		}
		b.reader.Warn(diag.Diagnostic{
			Code: lang.CodeDropped, Pos: t.pos, Message: "the patch is not applied: no resource matches " + t.String(),
			Hint: "correct the target, or remove the patch",
		})
	}
}

// selects reports whether the target may select a resource. The name of a built
// resource may have gained a prefix, a suffix or a hash after it was patched.
func (t patchTarget) selects(resource lang.Value, isBuilt bool) bool {
	matches := func(pattern, text string) bool {
		ok, err := regexp.MatchString("^(?:"+pattern+")$", text)
		return pattern == "" || ok || err != nil
	}
	apiVersion, _ := resource.Field("apiVersion")
	kind, _ := resource.Field("kind")
	name, _ := resource.At(".metadata.name")
	group, version := path.Split(apiVersion.Text)
	namePattern := t.Name
	if isBuilt {
		namePattern = ".*(?:" + t.Name + ").*"
	}
	return matches(t.Kind, kind.Text) && matches(t.Group, strings.TrimSuffix(group, "/")) && matches(t.Version, version) && matches(namePattern, name.Text)
}

func (t patchTarget) String() string {
	var parts []string
	for _, part := range [][2]string{{"group", t.Group}, {"version", t.Version}, {"kind", t.Kind}, {"name", t.Name}} {
		if part[1] != "" {
			parts = append(parts, part[0]+" "+part[1])
		}
	}
	if len(parts) == 0 {
		return "its target"
	}
	return strings.Join(parts, ", ")
}
