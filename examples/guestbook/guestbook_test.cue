// Tests for the guestbook: writ test examples/guestbook
package guestbook

import "writ.dev/app"

tests: {
	"the web calls the api and nothing else": {
		got: [for name, d in web.dependencies {d.service}]
		want: ["api:8080"]
	}
	"only the web is public": {
		got: [for a in [web, api, store] for p in [for p in a.ports {p}] if p.public {a.name}]
		want: ["web"]
	}
	"the intruder declares nothing": {
		holds:   len(intruder.dependencies) == 0
		message: "an intruder that is let in shows nothing"
	}
	"a port must be a number": {
		value: app.#App & {name: "x", image: "x:1", ports: http: port: "http"}
		fail:  "a port number must be from 1 to 65535"
	}

	"every document that is deployed": snapshot: "guestbook"
	"two connections are declared": expect: [
		{kind: "Dependency", count: 2},
		{kind: "Dependency", name: "web-api", match: spec: target: service: {name: "api", ports: ["8080"]}},
		{kind: "Dependency", name: "api-store", match: spec: {
			consumer: {kind: "Deployment", name: "api"}
			target: service: name: "store"
		}},
		{kind: "Dependency", name: "web-store", absent: true},
	]
	"images come from the inputs": {
		inputs: image_web: "registry.example/web:2"
		expect: [{
			kind: "Deployment"
			name: "web"
			fields: {
				".spec.replicas":                                  2
				".spec.template.spec.containers[name=web].image":  "registry.example/web:2"
				".spec.template.spec.containers[name=web].env":    null
				".spec.selector[\"matchLabels\"]": "app.kubernetes.io/name": "web"
			}
		}]
	}
	"an image is a reference": {
		inputs: image_web: "not an image"
		fail: "image"
	}
}
