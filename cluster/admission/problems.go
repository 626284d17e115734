package admission

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
)

// problems collects the errors and warnings of one object.
type problems struct {
	list, warnings []Problem
	// unlimited lifts maxProblems while collecting.
	unlimited bool
}

func (p *problems) add(code, path, hint, format string, args ...any) {
	if p.unlimited || len(p.list) < maxProblems {
		p.list = append(p.list, Problem{Code: code, Path: path, Message: fmt.Sprintf(format, args...), Hint: hint})
	}
}

func (p *problems) required(path, hint string) {
	p.add(api.CodeRequired, path, hint, "is required")
}

func (p *problems) invalid(path, format string, args ...any) {
	p.add(api.CodeInvalid, path, "", format, args...)
}

func (p *problems) duplicate(path string, v any) {
	p.add(api.CodeDuplicate, path, "", "duplicate value %v", v)
}

// check reports the first complaint of one of Kubernetes' validators.
func (p *problems) check(path, value string, complaints []string) {
	if len(complaints) > 0 {
		p.invalid(path, "%q: %s", value, complaints[0])
	}
}

// named is check for a rule about names. They are regular expressions, and most names
// fulfil all of them.
func (p *problems) named(path, value string, rule func(string) []string) {
	if !simpleName(value) {
		p.check(path, value, rule(value))
	}
}

// simpleName says whether s is of lower-case letters, digits and inner hyphens, and no
// longer than a DNS label.
func simpleName(s string) bool {
	if s == "" || len(s) > validation.DNS1123LabelMaxLength || s[0] == '-' || s[len(s)-1] == '-' {
		return false
	}
	for i := range len(s) {
		if c := s[i]; (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' {
			return false
		}
	}
	return true
}

// atLeast reports a number below low.
func (p *problems) atLeast(path string, v, low int64) {
	if v < low {
		p.invalid(path, "must be at least %d, got %d", low, v)
	}
}

func (p *problems) validateCount(at string, n *int32) {
	if n != nil {
		p.atLeast(at, int64(*n), 0)
	}
}

func (p *problems) portNumber(at string, n int64) {
	if n < 1 || n > 65535 {
		p.add(api.CodeInvalid, at, "use 1 to 65535", "%d is not a port number", n)
	}
}

func sortedKeys[K ~string, V any](m map[K]V) []K {
	keys := make([]K, 0, len(m))
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}

func (p *problems) warn(code, path, hint, format string, args ...any) {
	if len(p.warnings) < maxProblems {
		p.warnings = append(p.warnings, api.Problem{Code: code, Path: path, Message: fmt.Sprintf(format, args...), Hint: hint})
	}
}

// requireName reports the first complaint of one of Kubernetes' validators about a
// value, and that it is missing when it is empty.
func (p *problems) requireName(path, value string, check func(string) []string) {
	if value == "" {
		p.required(path, "")
		return
	}
	p.validateFormat(path, value, check)
}

func (p *problems) validateFormat(path, value string, check func(string) []string) {
	if bad := check(value); len(bad) > 0 {
		p.invalid(path, "%q: %s", value, bad[0])
	}
}

// requireReference reports that the name of something elsewhere is missing, and warns of one that
// nothing can have: an API server takes it, and then it is never found.
func (p *problems) requireReference(path, value string, check func(string) []string) {
	if value == "" {
		p.required(path, "")
	} else if bad := check(value); len(bad) > 0 {
		p.warn(api.CodeInvalid, path, "", "invalid name %q: %s", value, bad[0])
	}
}

// requireOne reports that not exactly one of several members is there.
func (p *problems) requireOne(path string, members map[string]bool) {
	var set, names []string
	for name, there := range members {
		names = append(names, name)
		if there {
			set = append(set, name)
		}
	}
	slices.Sort(names)
	slices.Sort(set)
	switch {
	case len(set) == 0 && len(names) > 8:
		p.add(api.CodeRequired, path, "", "must specify a source")
	case len(set) == 0:
		p.add(api.CodeRequired, path, "", "must have one of %s", phrase.JoinOr(names))
	case len(set) > 1:
		p.add(api.CodeInvalid, path, "keep one", "must have only one of %s", phrase.JoinOr(set))
	}
}

// members tells which of a struct's pointers are set, by JSON name.
func members(union any) map[string]bool {
	v := reflect.ValueOf(union).Elem()
	out := map[string]bool{}
	for i := range v.NumField() {
		if f := v.Field(i); f.Kind() == reflect.Pointer {
			name, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
			out[name] = !f.IsNil()
		}
	}
	return out
}

// set counts the members that are set.
func set(members map[string]bool) int {
	n := 0
	for _, there := range members {
		if there {
			n++
		}
	}
	return n
}

// result sorts out problems that say the same about one field: a missing
// member is reported by its schema and by a rule, and what is missing in it is
// of no interest.
func (p *problems) result() Result {
	seen, missing := map[string]bool{}, map[string]bool{}
	for _, x := range p.list {
		missing[x.Path] = missing[x.Path] || x.Code == api.CodeRequired
	}
	unique := slices.DeleteFunc(p.list, func(x api.Problem) bool {
		key := x.Path + " " + x.Code
		twice := seen[key]
		seen[key] = true
		return twice || x.Code == api.CodeRequired && within(x.Path, missing)
	})
	return Result{Problems: unique[:min(len(unique), maxProblems)], Warnings: p.warnings}
}

// within reports whether a path leads through one of the others.
func within(path string, others map[string]bool) bool {
	for i := len(path) - 1; i > 0; i-- {
		if (path[i] == '.' || path[i] == '[') && others[path[:i]] {
			return true
		}
	}
	return false
}

func (p *problems) validateIP(at, s string) {
	if ip, err := netip.ParseAddr(s); err != nil || ip.Zone() != "" {
		p.invalid(at, "%q is not an IP address", s)
	}
}

func (p *problems) validateCIDR(at, s string) (netip.Prefix, bool) {
	prefix, err := netip.ParsePrefix(s)
	switch {
	case err != nil:
		p.add(api.CodeInvalid, at, "use an address and a prefix length, such as 10.9.8.0/24", "%q is not a valid CIDR value", s)
	case prefix != prefix.Masked():
		p.warn(api.CodeInvalid, at, "write "+prefix.Masked().String(), "%q has bits set beyond its prefix length", s)
	}
	return prefix, err == nil
}

// validateOptional applies a format rule unless the value is empty.
func (p *problems) validateOptional(at, value string, check func(string) []string) {
	if value != "" {
		p.validateFormat(at, value, check)
	}
}

func (p *problems) requireValue(at, value string) {
	if value == "" {
		p.required(at, "")
	}
}

func (p *problems) requireEnum(at, value string, allowed ...string) {
	if value == "" {
		p.required(at, "use "+phrase.JoinOr(allowed))
	}
	p.oneOf(at, value, allowed...)
}

// forbidIf reports a field that must not be set in its context.
func (p *problems) forbidIf(isSet bool, at, context string) {
	if isSet {
		p.add(api.CodeImmutable, at, "remove it", "must not be set %s", context)
	}
}

// rejectEmpty reports an optional enumeration that is set to "", which the
// schema permits.
func rejectEmpty[T ~string](p *problems, at string, v *T) {
	if v != nil && *v == "" {
		p.add(api.CodeUnsupported, at, "remove it", "must not be empty")
	}
}

// deref returns *v, or the zero value if v is nil.
func deref[T any](v *T) (value T) {
	if v != nil {
		value = *v
	}
	return value
}
