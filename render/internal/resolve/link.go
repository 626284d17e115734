package resolve

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render/internal/content"
)

// link is the outcome of following one name, key, port or selector. What cannot be
// decided from the documents has no link.
type link struct {
	path string
	// field identifies the link across revisions, where path does not.
	field string
	// message is empty if the link resolves.
	message string
	// judge decides about an unresolved link.
	judge func() verdict
	// isGuess marks a word that may not be a reference at all.
	isGuess bool
	// missing is set if a whole object is missing.
	missing object.Key
}

func (l link) isResolved() bool { return l.message == "" }

func (l link) describe(v verdict) api.Problem {
	return api.Problem{Code: CodeReference, Path: l.path, Message: l.message, Hint: v.hint}
}

func newUnresolvedLink(path string, v verdict, format string, args ...any) link {
	return link{path: path, message: fmt.Sprintf(format, args...), judge: func() verdict { return v }}
}

// newBrokenLink returns a link that the documents contradict.
func newBrokenLink(path, hint, format string, args ...any) link {
	return newUnresolvedLink(path, newMistake(hint), format, args...)
}

func (x *Index) listLinks(d *document) []link {
	links := x.followSelector(d)
	for _, r := range d.all {
		links = append(links, x.followReference(d, r)...)
		links = append(links, x.followGrant(d, r)...)
	}
	for _, h := range d.hosts {
		links = append(links, x.followHost(d, h)...)
	}
	for _, p := range d.probes {
		l := followPortName(p.port, p.defined, "container %s has no port named %q", p.container)
		l.judge = func() verdict { return verdict{standing: needsNoTarget} } // validating the pod reports it
		links = append(links, l)
	}
	return links
}

func (x *Index) followReference(d *document, r reference.Reference) []link {
	isNoObject := r.IsOfController() || r.Target.Kind == "TraefikService"
	if isNoObject || content.IsVariable(r.Target.Name) || content.IsVariable(r.Target.Namespace) || isPreinstalled(r.Target) {
		return nil
	}
	if d.key.Kind == "ClusterIssuer" {
		r.Target.Namespace = "" // a flag of cert-manager decides
	}

	// A partly unknown name is only a guess, which a missing key disproves.
	found := slices.DeleteFunc(slices.Clone(x.find(d, r.Target)), func(def definition) bool {
		return content.IsVariable(def.key.Name) && !def.hasKeysOf(r)
	})
	if len(found) == 0 {
		return []link{newMissingLink(r, func() verdict { return x.judgeTarget(d, r) })}
	}

	// An object without a namespace may be a namesake from another application.
	if def := found[0]; def.key != r.Target && (d.isFloating() || def.source.isFloating()) && !d.isBeside(def.source) {
		return []link{{path: r.Path}}
	}

	links := append(followKeys(r, found), link{path: r.Path})
	if len(found) == 1 {
		links = append(links, followPort(r, found[0].ports)...)
	}
	return links
}

func newMissingLink(r reference.Reference, judge func() verdict) link {
	message := fmt.Sprintf("no document defines %s %s", r.Target.Kind, path.Join(r.Target.Namespace, r.Target.Name))
	if r.Optional {
		message += ", which is optional"
	}
	return link{path: r.Path, message: message, judge: judge, missing: r.Target}
}

func (def definition) hasKeysOf(r reference.Reference) bool {
	return !slices.ContainsFunc(followKeys(r, []definition{def}), func(l link) bool { return !l.isResolved() })
}

func followKeys(r reference.Reference, found []definition) (links []link) {
	if r.Optional || len(r.Keys) == 0 {
		return nil
	}

	var keys []string
	for _, def := range found {
		if len(def.keys) == 0 {
			return nil
		}
		keys = append(keys, def.keys...)
	}

	for _, node := range r.Keys {
		key := path.Clean(node.Text(""))
		switch {
		case slices.Contains(keys, key):
			links = append(links, link{path: node.Path})
		case key != "." && !content.IsVariable(key) && !slices.ContainsFunc(keys, content.IsVariable):
			links = append(links, describeMissingKey(r, node, keys))
		}
	}
	return links
}

func describeMissingKey(r reference.Reference, key reference.Node, keys []string) link {
	hint := "add it there, or use one of " + formatNames(keys)
	effect := ""
	if r.Is(reference.Environment) {
		hint = "add it there, or mark the reference optional: true"
		effect = ": the container could not start"
	}
	if near := api.Nearest(key.Text(""), keys); near != "" {
		hint = api.DidYouMean(near)
	}
	return newBrokenLink(key.Path, hint, "%s %s has no key %q%s", r.Target.Kind, r.Target.Name, key.Text(""), effect)
}

func followPort(r reference.Reference, ports []port) []link {
	if r.Port == "" || len(ports) == 0 || content.IsVariable(r.Port) || r.Is(reference.TargetPort) && !isPortName(r.Port) {
		return nil
	}

	var have []string
	for _, p := range ports {
		switch {
		case r.Port == p.name || r.Port == p.number:
			return []link{{path: r.PortPath}}
		case p.name == "":
			have = append(have, p.number)
		default:
			have = append(have, p.number+" ("+p.name+")")
		}
	}

	noun := "port"
	if r.Target.Kind == "Gateway" {
		noun = "listener"
	}
	return []link{newBrokenLink(r.PortPath, "it has "+strings.Join(have, ", "), "%s %s has no %s %s", r.Target.Kind, r.Target.Name, noun, r.Port)}
}

// followPortName looks a port up in defined. format takes the owner and the port.
func followPortName(port reference.Node, defined []string, format, owner string) link {
	name := port.Text("")
	if slices.Contains(defined, name) || slices.ContainsFunc(defined, content.IsVariable) {
		return link{path: port.Path}
	}

	hint := "give a port that name"
	if near := api.Nearest(name, defined); near != "" {
		hint = api.DidYouMean(near)
	} else if len(defined) > 0 {
		hint += ", or use one of " + formatNames(defined)
	}
	return newBrokenLink(port.Path, hint, format, owner, name)
}

func (x *Index) followHost(d *document, h content.Host) []link {
	k := api.Service.Key(cmp.Or(h.Namespace, d.key.Namespace), h.Service)
	r := reference.Reference{Target: k, Path: h.Path, Port: h.Port, PortPath: h.Path}
	found := x.find(d, k)
	switch {
	case isPreinstalled(k):
		return nil
	case len(found) == 0:
		l := newMissingLink(r, func() verdict { return x.judgeHost(k, h) })
		l.isGuess = !h.IsQualified
		l.field = h.Path + " " + k.String() // one text may have many hosts
		return []link{l}
	}

	links := []link{{path: h.Path, field: h.Path + " " + k.String()}}
	if h.IsQualified && found[0].key == k && !found[0].isHeadless {
		for _, l := range followPort(r, found[0].ports) {
			l.field = links[0].field + ":" + h.Port
			links = append(links, l)
		}
	}
	return links
}

func (x *Index) checkCertificate(d *document) []api.Problem {
	if d.strayName == "" || content.IsVariable(d.strayName) {
		return nil
	}
	for _, r := range d.references {
		if slices.ContainsFunc(x.find(d, r.Target), func(def definition) bool { return def.isACME }) {
			return []api.Problem{{
				Code: content.CodeSuspicious, Path: ".spec.commonName", Hint: "add it to dnsNames, or remove commonName",
				Message: d.strayName + " is not among dnsNames, which an ACME issuer requires",
			}}
		}
	}
	return nil
}

func formatNames(names []string) string {
	const limit = 6
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) > limit {
		names = append(names[:limit], "...")
	}
	return strings.Join(names, ", ")
}
