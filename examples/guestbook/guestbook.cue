// A guestbook of three services, each declaring its dependencies, and an
// intruder that declares none.
package guestbook

import "writ.dev/app"

_image: {
	web:      string @tag(image_web)
	api:      string @tag(image_api)
	store:    string @tag(image_store)
	intruder: string @tag(image_intruder)
}

web: app.#App & {
	name:     "web"
	image:    _image.web
	replicas: 2
	ports: http: {port: 8080, public: true}
	probes: http: path: "/healthz"
	dependencies: api: service: "api:8080"
}

api: app.#App & {
	name:  "api"
	image: _image.api
	ports: http: port: 8080
	probes: http: path: "/healthz"
	dependencies: store: service: "store:6379"
}

store: app.#App & {
	name:  "store"
	image: _image.store
	ports: store: port: 6379
	probes: tcp: port: "store"
}

// The intruder declares no dependencies, so its connections are denied.
intruder: app.#App & {
	name:  "intruder"
	image: _image.intruder
}
