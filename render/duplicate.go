package render

import (
	"path"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/annotation"
)

// describeDuplicate returns the error for two different documents of one object.
func describeDuplicate(first, second Document) diag.Diagnostic {
	d := diag.Diagnostic{
		Code: "RENDER005", Pos: second.Origin.Pos, Object: second.Object.Key().String(),
		Message: "is defined twice with different content",
		Notes:   []diag.Note{{Pos: first.Origin.Pos, Text: "the other definition"}},
		Hint:    "give one of them another name or namespace, or remove it",
	}

	switch {
	case hasHookAnnotation(first) && hasHookAnnotation(second):
		d.Message += ", as two hooks; unlike Helm, Writ keeps one document for each object"
		d.Hint = "rename one hook and the references to it, or merge them into one hook that lists all their events"
	case hasHookAnnotation(first) || hasHookAnnotation(second):
		d.Message += ", as a hook and an ordinary object, which running the hook would delete"
		d.Hint = "rename the hook and the references to it, or remove it: Writ creates the ConfigMaps, Secrets and ServiceAccounts that a hook Job names before it runs"
	}

	if path.Dir(second.Origin.Pos.File) != path.Dir(first.Origin.Pos.File) {
		d.Hint += "; if they are for different clusters, render their directories separately"
	}
	return d
}

func hasHookAnnotation(d Document) bool {
	return annotation.DeclaresHook(func(name string) string { return d.Object.Meta().Annotations[name] })
}
