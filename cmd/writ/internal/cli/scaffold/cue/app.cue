package app

import "writ.dev/app"

_replicas: int @tag(replicas,type=int)

// web is an application: pods that run an image, and a Service in front of them.
web: app.#App & {
	name:     "web"
	image:    "writ.local/hello:1" // a placeholder that only writ up provides
	replicas: _replicas
	ports: http: {port: 8080, public: true}
	probes: http: path: "/healthz"
	// Declare what web connects to; all other connections are denied.
	// dependencies: store: service: "store:6379"
}
