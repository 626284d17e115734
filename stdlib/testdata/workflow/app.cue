package main

import "writ.dev/app"

nightly: app.#Workflow & {
	name:      "nightly"
	namespace: "shop"
	schedule:  "0 3 * * *"
	timeZone:  "Europe/Berlin"
	suspend:   true
	timeout:   3600
	keep:      2
	params: DAY: "today"
	steps: {
		extract: {image: "etl:1", retries: 1, timeout: 60, dependencies: feed: service: "feed.example.com:443"}
		convert: {image: "etl:1", after: ["extract"], fanOut: 4, config: "rules.txt": "none"}
		load: {image: "etl:1", after: ["extract", "convert"], fanOut: 4, parallelism: 2}
	}
}
nightly: steps: load: documents: cronJob: spec: jobTemplate: spec: backoffLimitPerIndex: 1
