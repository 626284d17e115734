package resolve

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render/internal/content"
	"github.com/writ-dev/writ/render/internal/typo"
)

// verdict says how to report an unresolved link.
type verdict struct {
	standing standing
	// hint may be empty.
	hint string
}

// standing is what the documents show about an unresolved link.
type standing int

const (
	// mayExistElsewhere is the default, because the documents are rarely all that a cluster has.
	mayExistElsewhere standing = iota
	// isMistake means that the documents contradict the link.
	isMistake
	// needsNoTarget means that the link is optional, that the documents let something create its
	// target, or that another rule reports it.
	needsNoTarget
)

func newMistake(hint string) verdict { return verdict{isMistake, hint} }

// judgeTarget decides about a reference to a missing object.
func (x *Index) judgeTarget(d *document, r reference.Reference) verdict {
	k := r.Target
	if r.Is(reference.Build) {
		return verdict{standing: needsNoTarget} // following the entry point reports it
	}
	if d.key.Kind == "ClusterIssuer" {
		k.Namespace = "cert-manager"
	}

	if hint := x.suggestSpelling(k); hint != "" {
		return newMistake(hint)
	}
	if r.Optional || (k.Kind == "Secret" && x.mayCreateSecrets(k.Namespace)) {
		return verdict{standing: needsNoTarget}
	}
	if creator := x.findCreator(d, k); creator != nil {
		return verdict{hint: creator.key.String() + " may create it"}
	}
	if hint := x.suggestScope(k); hint != "" {
		return newMistake(hint)
	}
	if hint := x.suggestNamespaceSpelling(k); hint != "" && !r.Is(reference.Credential) {
		return newMistake(hint)
	}

	// Secrets are commonly created by hand, even in a namespace that the documents define.
	if k.Kind != "Secret" && x.isClosed(k.Namespace) {
		return newMistake(x.suggestAlternatives(k))
	}
	return verdict{hint: x.suggestAlternatives(k)}
}

func (x *Index) suggestSpelling(k object.Key) string {
	for _, def := range x.siblings[dropName(k)] {
		if typo.IsLikely(k.Name, def.key.Name) {
			return api.DidYouMean(def.key.Name)
		}
		if strings.HasPrefix(def.key.Name, k.Name) && typo.TrimHash(def.key.Name) == k.Name {
			return "its generator names it " + def.key.Name + ": set disableNameSuffixHash, or configure a nameReference for this field"
		}
	}
	return ""
}

// suggestScope detects a Role that is a ClusterRole, a Deployment that is a StatefulSet, and so on.
func (x *Index) suggestScope(k object.Key) string {
	others := []object.Key{{Group: k.Group, Kind: "Cluster" + k.Kind, Name: k.Name}}
	if k.Group == "apps" {
		others = []object.Key{api.Deployment.Key(k.Namespace, k.Name), api.StatefulSet.Key(k.Namespace, k.Name), api.DaemonSet.Key(k.Namespace, k.Name)}
	}
	for _, other := range others {
		if len(x.byKey[other]) > 0 {
			return "refer to the " + other.Kind + " of that name"
		}
	}
	return ""
}

func (x *Index) suggestNamespaceSpelling(k object.Key) string {
	for _, def := range x.byName[dropNamespace(k)] {
		if typo.IsLikely(k.Namespace, def.key.Namespace) {
			return describeOtherNamespace(k, def)
		}
	}
	return ""
}

func describeOtherNamespace(k object.Key, def definition) string {
	return fmt.Sprintf("there is one in the namespace %s: correct the namespace, or define it in %s too", def.key.Namespace, k.Namespace)
}

// suggestAlternatives names the same object in another namespace, or other objects of its kind.
func (x *Index) suggestAlternatives(k object.Key) string {
	if others := x.byName[dropNamespace(k)]; len(others) > 0 {
		return describeOtherNamespace(k, others[0])
	}
	if siblings := x.siblings[dropName(k)]; len(siblings) > 0 {
		return "define it, or use one of " + formatNames(listNames(siblings))
	}
	return "define it, or correct the name"
}

// judgeHost avoids api.DidYouMean, whose fix would replace the whole text.
func (x *Index) judgeHost(k object.Key, h content.Host) verdict {
	siblings := x.siblings[dropName(k)]
	for _, def := range siblings {
		if typo.IsLikely(k.Name, def.key.Name) {
			return newMistake("use the Service " + def.key.Name + " in the host name")
		}
	}

	if !h.IsQualified {
		return verdict{standing: needsNoTarget} // the word need not be a host name
	}
	if creator := x.findCreator(nil, k); creator != nil {
		return verdict{hint: creator.key.String() + " may create it"}
	}

	hint := ""
	if others := x.byName[dropNamespace(k)]; len(others) > 0 {
		hint = "use the namespace " + others[0].key.Namespace + " in the host name"
	} else if len(siblings) > 0 {
		hint = "use one of these Services in the host name: " + formatNames(listNames(siblings))
	}

	if hint != "" && (x.isClosed(k.Namespace) || x.suggestNamespaceSpelling(k) != "") {
		return newMistake(hint)
	}
	return verdict{hint: hint}
}

// isClosed reports whether the documents create a namespace and show all that is in it.
func (x *Index) isClosed(namespace string) bool {
	if isSystemNamespace(namespace) || len(x.opaque[namespace]) > 0 || len(x.pods[label{namespace: namespace}]) == 0 {
		return false
	}
	return len(x.byKey[api.Namespace.Key("", namespace)]) > 0
}

// mayCreateSecrets reports whether a Role lets a Job or controller write Secrets.
func (x *Index) mayCreateSecrets(namespace string) bool {
	return slices.ContainsFunc(x.siblings[api.Role.Key(namespace, "")], func(def definition) bool {
		rules := def.source.Object.MemberJSON("rules")
		return bytes.Contains(rules, []byte(`"secrets"`)) && bytes.Contains(rules, []byte(`"create"`))
	})
}

// findCreator returns a custom resource or an unrendered chart, other than the referrer, whose
// name is part of the name of k or whose spec mentions that name. The result is a guess, so it
// only selects a hint.
func (x *Index) findCreator(referrer *document, k object.Key) *document {
	mentioning := x.indexMentions(k.Namespace)[k.Name]
	for _, d := range x.opaque[k.Namespace] {
		if d != referrer && !d.refersTo(k) && (d.mayDeriveName(k.Name) || slices.Contains(mentioning, d)) {
			return d
		}
	}
	return nil
}

func (d *document) mayDeriveName(name string) bool {
	if d.chart == nil {
		return strings.Contains(name, d.key.Name) || strings.Contains(name, strings.ToLower(d.key.Kind))
	}
	return slices.ContainsFunc(d.chart.names, func(own string) bool { return strings.Contains(name, own) })
}

func (d *document) refersTo(k object.Key) bool {
	return slices.ContainsFunc(d.all, func(r reference.Reference) bool { return r.Target == k })
}

// indexMentions returns the opaque documents of a namespace by the words in their specs,
// including the words in embedded values.
func (x *Index) indexMentions(namespace string) map[string][]*document {
	if byWord, ok := x.mentions[namespace]; ok {
		return byWord
	}

	byWord := map[string][]*document{}
	for _, d := range x.opaque[namespace] {
		spec := string(d.Object.MemberJSON("spec"))
		for word := range strings.FieldsFuncSeq(spec, func(r rune) bool { return strings.ContainsRune(`"'\ ,:[]{}`, r) }) {
			byWord[word] = append(byWord[word], d)
		}
	}
	x.mentions[namespace] = byWord
	return byWord
}

func listNames(definitions []definition) (names []string) {
	for _, def := range definitions {
		names = append(names, def.key.Name)
	}
	return names
}
