package app

import (
	"list"
	"strings"
)

// #Environment selects the settings of one environment: shared defaults plus
// that environment's overrides.
//
//	_env: string @tag(env)
//	_set: (app.#Environment & {
//		name: _env
//		all: {replicas: 1, level: "info"}
//		of: {
//			dev: {}
//			prod: replicas: 3
//		}
//	}).value
//
//	web: app.#App & {replicas: _set.replicas}
#Environment: {
	// name selects the environment. It must be a key of the field of.
	name!: string
	// all has the default value of every setting, which an environment may
	// override.
	all: {...}
	// of has each environment's overrides. An override replaces the whole
	// setting, which must exist in all. Omitting a part of it is a warning.
	of: [#Name]: {...}

	let Known = list.SortStrings([for n, _ in of {n}])

	// value has the resulting settings.
	value: {
		if of[name] == _|_ if !list.Contains(Known, "\(name)") {error("name: there is no environment \("\(name)"); there are: \(strings.Join(Known, ", "))")}
		for e, settings in of for k, _ in settings if all[k] == _|_ if !list.Contains([for n, _ in all {n}], k) {
			error("of.\(e).\(k) has no default in all: \(strings.Join(list.SortStrings([for k, _ in all {k}]), ", "))")
		}
		for k, v in all if of[name][k] == _|_ {(k): v}
		for k, v in of[name] {(k): v}
	}
}
