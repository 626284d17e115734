package workload

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/internal/envvar"
	"github.com/writ-dev/writ/render/internal/content"
	"github.com/writ-dev/writ/render/internal/typo"
)

var (
	// conventionalName tells the name of a variable from a command of a shell.
	conventionalName = regexp.MustCompile(`^[A-Z_][A-Z0-9_]+$`)
	// serviceVariable matches the variables that a node sets for each Service, except NAME_PORT.
	serviceVariable = regexp.MustCompile(`_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?)$`)
	shellName       = regexp.MustCompile(`^((a|ba|da|k|z|c|tc|fi|pw)?sh|powershell)(\.exe)?$`)
	// scriptFlag matches the flags of a shell that introduce a script, such as -c and -euc.
	scriptFlag = regexp.MustCompile(`^-[eluvx]*c[eluvx]*$`)
)

// jobIndexVariable is set in the pods of an indexed Job.
const jobIndexVariable = "JOB_COMPLETION_INDEX"

// scope holds the variables of one container.
type scope struct {
	container
	// inherited are the variables that are set before the entries of env.
	inherited []string
	// hasUnknownSource says that envFrom imports keys that the documents do not list.
	hasUnknownSource bool
	// isFromPatch is the argument of [Index.Check].
	isFromPatch func(path string) bool
}

// checkVariables warns of each $(NAME) that a node would leave unexpanded.
func (x *Index) checkVariables(c container, isFromPatch func(path string) bool) (found []api.Problem) {
	values := c.listValues()
	words := c.listWords()
	for i, mount := range c.VolumeMounts {
		if mount.SubPathExpr != "" {
			words = append(words, text{api.IndexPath(c.path+".volumeMounts", i) + ".subPathExpr", mount.SubPathExpr})
		}
	}
	if !slices.ContainsFunc(slices.Concat(values, words), func(t text) bool { return strings.Contains(t.value, "$(") }) {
		return nil
	}

	s := x.buildScope(c)
	s.isFromPatch = isFromPatch
	for i, value := range values {
		for _, name := range envvar.ListReferences(value.value) {
			found = append(found, s.checkEntry(i, value, name)...)
		}
	}

	// The other fields are expanded after all of env. Every word after a shell may be a script.
	followsShell := false
	for _, word := range words {
		for _, name := range envvar.ListReferences(word.value) {
			if s.findEntry(name) < 0 && !s.isInherited(name) {
				isScript := followsShell || strings.ContainsAny(word.value, " \n")
				found = append(found, s.checkUndefined(word.path, name, isScript)...)
			}
		}
		followsShell = followsShell || shellName.MatchString(path.Base(word.value)) || scriptFlag.MatchString(word.value)
	}
	return found
}

func (x *Index) buildScope(c container) scope {
	s := scope{container: c, inherited: slices.Clone(x.injected[c.owner])}
	if s.findEntry(api.BindingRootVariable) >= 0 {
		// The default is set only in a container that has no value of its own.
		s.inherited = slices.DeleteFunc(s.inherited, func(name string) bool { return name == api.BindingRootVariable })
	}
	if c.owner.Group == api.Job.Group {
		s.inherited = append(s.inherited, jobIndexVariable)
	}

	for _, source := range c.EnvFrom {
		keys := x.listKeys(c.owner.Namespace, source)
		if len(keys) == 0 || slices.ContainsFunc(keys, content.IsVariable) {
			s.hasUnknownSource = true
		}
		for _, key := range keys {
			s.inherited = append(s.inherited, source.Prefix+key)
		}
	}
	return s
}

// listKeys returns the keys of a ConfigMap or Secret, or nil if no document defines it.
func (x *Index) listKeys(namespace string, source corev1.EnvFromSource) []string {
	var key object.Key
	if source.ConfigMapRef != nil {
		key = api.ConfigMap.Key(namespace, source.ConfigMapRef.Name)
	} else if source.SecretRef != nil {
		key = api.Secret.Key(namespace, source.SecretRef.Name)
	}

	o, isDefined := x.byKey[key]
	if !isDefined {
		return nil
	}

	root := reference.Node{Value: o.Tree()}
	return slices.Concat(root.Get("data").Keys(), root.Get("stringData").Keys())
}

// findEntry returns the index of the first entry of env with a name, or -1.
func (s scope) findEntry(name string) int {
	return slices.IndexFunc(s.Env, func(v corev1.EnvVar) bool { return v.Name == name })
}

func (s scope) isInherited(name string) bool {
	return slices.Contains(s.inherited, name) || (s.hasServiceLink(name) && serviceVariable.MatchString(name))
}

// mayBeInherited reports whether something outside the documents may define a variable.
func (s scope) mayBeInherited(name string) bool {
	return s.hasUnknownSource || (s.hasServiceLink(name) && strings.HasSuffix(name, "_PORT"))
}

// hasServiceLink reports whether the pod gets the variables of the Service that a name implies.
func (s scope) hasServiceLink(name string) bool {
	return s.pod.EnableServiceLinks == nil || *s.pod.EnableServiceLinks || strings.HasPrefix(name, "KUBERNETES_")
}

// checkEntry checks one reference in the entry of env at an index, which sees only earlier entries.
func (s scope) checkEntry(index int, value text, name string) []api.Problem {
	defined := s.findEntry(name)
	switch {
	case s.isInherited(name), defined >= 0 && defined < index:
		return nil
	case defined < 0:
		return s.checkUndefined(value.path, name, strings.Contains(value.value, "\n"))
	case defined == index && s.mayBeInherited(name):
		return nil
	}

	own := s.Env[index].Name
	message := fmt.Sprintf("%s refers to $(%s), which is defined after it, so the reference stays as text", own, name)
	hint := fmt.Sprintf("define %s before %s", name, own)
	if s.isFromPatch(value.path) {
		hint = fmt.Sprintf("list '- name: %s' ahead of %s in the patch; a patch puts its new items first", name, own)
	}

	if defined == index {
		message = own + " refers to itself, so the reference stays as text"
		hint = "write the whole value, or extend it in a shell; a reference cannot read the image's variables"
	} else if chain := s.findChain(name, own, map[string]bool{}); chain != nil {
		if slices.ContainsFunc(chain, func(member string) bool { return s.findEntry(member) < index }) {
			return nil // the first member of a cycle reports it
		}
		message = "the variables refer to each other: " + own + " → " + strings.Join(chain, " → ")
		hint = "remove one of the references"
	}
	return []api.Problem{{Code: CodeUnresolvedVariable, Path: value.path, Message: message, Hint: hint}}
}

// findChain returns the variables through which one variable refers to another, or nil.
func (s scope) findChain(from, to string, visited map[string]bool) []string {
	if from == to {
		return []string{to}
	}

	index := s.findEntry(from)
	if index < 0 || visited[from] || s.isInherited(from) {
		return nil
	}
	visited[from] = true

	for _, next := range envvar.ListReferences(s.Env[index].Value) {
		if chain := s.findChain(next, to, visited); chain != nil {
			return append([]string{from}, chain...)
		}
	}
	return nil
}

// checkUndefined checks a reference to a name that the documents do not define. In a script,
// $(name) runs a command, so only a typo of a conventional name is a mistake there.
func (s scope) checkUndefined(at, name string, isScript bool) []api.Problem {
	isConventional := conventionalName.MatchString(name)
	if !isConventional && (isScript || !strings.Contains(name, "_")) {
		return nil
	}

	known := slices.Clone(s.inherited)
	for _, variable := range s.Env {
		known = append(known, variable.Name)
	}
	slices.Sort(known)

	hint := fmt.Sprintf("define it in env, or write $$(%s) to keep the text; a reference cannot read the image's variables", name)
	if near := typo.Find(name, known); near != "" {
		hint = "use $(" + near + ")"
	} else if isScript || !isConventional || s.mayBeInherited(name) {
		return nil
	}
	return []api.Problem{newWarning(CodeUnresolvedVariable, at, hint, "$(%s) is not defined, so the reference stays as text", name)}
}
