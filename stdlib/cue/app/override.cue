package app

import (
	"encoding/json"
	"list"
	"strings"
)

// _#Extend applies the option pod or container to what the library generated.
_#Extend: {
	#base: _
	#with: _
	let Generated = [for k, _ in #base {k}]
	out: {
		...
		for k, v in #base if #with[k] == _|_ {(k): v}
		for k, v in #with {
			if !list.Contains(Generated, k) {(k): v}
			if list.Contains(Generated, k) {
				(k): [
					if (v == null) != _|_ if v == null {null},
					if (v & [...]) != _|_ {[for x in #base[k] {x}, for x in v {x}, ...]},
					if (v & {...}) != _|_ {
						...
						for f, x in #base[k] if v[f] == _|_ {(f): x}
						for f, x in v {(f): x}
					},
					v,
				][0]
			}
		}
	}
}

// _#CheckOverride rejects a field of documents that would not be rendered: one
// that is neither a document nor a group of documents.
_#CheckOverride: {
	#key:       string
	#documents: _
	out: {
		let d = #documents[#key]
		if d.spec != _|_ || d.metadata != _|_ || json.Marshal(d) !~ #""apiVersion":|^(null|\[]|{})$"# {
			let Known = list.SortStrings([for n, x in #documents if x.apiVersion != _|_ {n}])
			let Ranked = list.Sort([for n in Known {name: n, distance: (_#Distance & {#a: n, #b: #key}).out}], {x: _, y: _, less: x.distance < y.distance})
			let Advice = [if Ranked[0].distance <= 2 {"did you mean documents.\(Ranked[0].name)?"}, "options belong beside documents."][0]
			error("documents.\(#key) overrides no document; \(Advice) There are: \(strings.Join(Known, ", "))")
		}
	}
}

// _#Distance counts the letters that only one of two names has.
_#Distance: {
	#a: string
	#b: string
	out: len([for pair in [[#a, #b], [#b, #a]] for c in strings.Split(strings.ToLower(pair[0]), "") if !strings.Contains(strings.ToLower(pair[1]), c) {c}])
}
