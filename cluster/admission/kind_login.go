package admission

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

const maxLoginNamespaces = 100

var loginStrategy = strategy{
	kind:            api.LoginKind,
	plainFinalizers: true,
	validate:        typed((*problems).validateLogin),
	update:          typedUpdate((*problems).validateLoginUpdate),
	supported:       allFields,
}

func (p *problems) validateLogin(l *api.Login) {
	if l.Spec.Role == "" {
		p.required(".spec.role", "name a ClusterRole, such as view, edit or admin")
	}
	if l.Spec.Expires.IsZero() {
		p.required(".spec.expires", "use a time such as 2030-01-31T00:00:00Z")
	}

	isDigest := len(l.Spec.TokenHash) == 2*sha256.Size && strings.Trim(l.Spec.TokenHash, "0123456789abcdef") == ""
	if !isDigest {
		p.add(api.CodeInvalid, ".spec.tokenHash", "issue logins with 'writ login create'", "must be a SHA-256 digest in lower-case hexadecimal")
	}

	p.validateLoginNamespaces(l.Spec)
}

func (p *problems) validateLoginNamespaces(spec api.LoginSpec) {
	const at = ".spec.namespaces"
	switch count := len(spec.Namespaces); {
	case spec.AllNamespaces:
		p.forbidIf(count > 0, at, "when allNamespaces is true")
		return
	case count == 0:
		p.required(at, "list the namespaces, or set allNamespaces")
	case count > maxLoginNamespaces:
		p.invalid(at, "has %d namespaces, and the limit is %d", count, maxLoginNamespaces)
		return
	}

	for i, name := range spec.Namespaces {
		path := fmt.Sprintf("%s[%d]", at, i)
		p.requireName(path, name, validation.IsDNS1123Label)
		if slices.Contains(spec.Namespaces[:i], name) {
			p.duplicate(path, name)
		}
	}
}

// validateLoginUpdate ties the rights to the credential. So an expired credential
// is never extended, and no stream stays open with rights that were withdrawn.
func (p *problems) validateLoginUpdate(next, old *api.Login) {
	if next.Spec.TokenHash == old.Spec.TokenHash && !equality.Semantic.DeepEqual(next.Spec, old.Spec) {
		p.add(api.CodeImmutable, ".spec", "issue a new credential with 'writ login create --replace'", "cannot change unless tokenHash changes too")
	}
}
