package check

import (
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/content"
	"github.com/writ-dev/writ/render/internal/resolve"
	"github.com/writ-dev/writ/render/internal/schema"
	"github.com/writ-dev/writ/render/internal/workload"
)

var numberedWarning = regexp.MustCompile(`^(DEP|FOLLOW|SOPS|TOOL|VENDOR)\d{3}$`)

// namedWarnings includes the codes that are errors in some cases.
var namedWarnings = []string{
	CodeAdmission, CodeBytes, CodeNotServed, CodeReference, CodeRoom, CodeUnavailable, CodeUnmatchedPolicy, codeIneffective,
	admission.CodeIneffectiveAnnotation, admission.CodeImpossibleSchedule, admission.CodeNoEndpoints, admission.CodeUnusedVolume,
	api.CodeUnknownField, api.CodeType, api.CodeRequired, api.CodeDuplicate, api.CodeInvalid, api.CodeNotFound, api.CodeImmutable, api.CodeUnsupported,
	content.CodeSyntax, content.CodeSuspicious, resolve.CodeRoute,
	schema.CodeDeprecated, schema.CodeRemoved, schema.CodeUnknownKind,
	workload.CodeBlockedEviction, workload.CodeMissingRequest, workload.CodeObjectAsText,
	workload.CodeUndeclaredPort, workload.CodeUnresolvedVariable, workload.CodeUnsplitCommand,
	"Repeated", "Rule", "VENDOR",
}

// IsWarningCode reports whether rendering or checking a project can warn with a code.
// lint.ignore in the project file can name these, besides the linter's rules.
func IsWarningCode(code string) bool {
	return render.IsIgnorable(code) || slices.Contains(namedWarnings, code) ||
		numberedWarning.MatchString(code) || strings.HasPrefix(code, PolicyPrefix)
}
