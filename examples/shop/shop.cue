// A three-tier application: Ingress → nginx → API → PostgreSQL, Redis and one
// external host.
package shop

import "writ.dev/app"

_apiImage: string @tag(image_api)

ingress: {
	apiVersion: "networking.k8s.io/v1"
	kind:       "Ingress"
	metadata: name: "shop"
	spec: rules: [{
		host: "shop.localhost"
		http: paths: [{path: "/", pathType: "Prefix", backend: service: {name: "web", port: name: "http"}}]
	}]
}

web: app.#App & {
	name:     "web"
	image:    "nginx:1.28"
	replicas: 2
	ports: http: port: 80
	probes: {http: path: "/", period: 2}
	dependencies: api: service: "api:8080"

	configDir: "/etc/nginx/conf.d"
	config: "default.conf": """
		server {
		    listen 80;
		    location = / { root /etc/nginx/conf.d; try_files /index.html =404; }
		    location /api/ { proxy_pass http://api:8080; }
		}
		"""
	config: "index.html": """
		<!doctype html>
		<html lang="en">
		<title>Shop</title>
		<h1>Shop</h1>
		<form method="post" action="/api/orders">
		  <label>Item <input name="item" required></label> <button>Order</button>
		</form>
		<ul>
		  <li><a href="/api/orders">Orders</a> are stored in PostgreSQL; Redis counts the views.
		  <li>The <a href="/api/supplier">supplier</a> is a declared external host.
		  <li>The <a href="/api/tracker">tracker</a> is not declared, so it is refused.
		</ul>
		"""
}

api: app.#App & {
	name:     "api"
	image:    _apiImage
	replicas: 2
	ports: http: port: 8080
	probes: {http: path: "/healthz", period: 2}
	env: {
		DATABASE_URL:  "postgres://postgres@db/postgres?sslmode=disable"
		PGPASSWORD:    _password
		REDIS_ADDRESS: "cache:6379"
		SUPPLIER_URL:  "http://example.com/"
		TRACKER_URL:   "http://example.net/"
	}
	dependencies: {
		db: {service: "db:5432", start: "ready"}
		cache: service:    "cache:6379"
		supplier: service: "example.com:80"
	}
}

// Draining a node takes one replica at a time.
budgets: [for tier in [web, api] {
	apiVersion: "policy/v1"
	kind:       "PodDisruptionBudget"
	metadata: name: tier.name
	spec: {maxUnavailable: 1, selector: tier.documents.deployment.spec.selector}
}]

db: app.#App & {
	name:  "db"
	image: "postgres:17"
	ports: sql: port: 5432
	probes: {exec: command: ["pg_isready", "-h", "127.0.0.1", "-U", "postgres"], period: 2, timeout: 5}
	env: {
		POSTGRES_PASSWORD: _password
		PGDATA:            "/var/lib/postgresql/data/pgdata"
	}
	mounts: data: {path: "/var/lib/postgresql/data", claim: dbClaim.metadata.name}
	// Two servers must never open the same data directory.
	documents: deployment: spec: strategy: type: "Recreate"
}

dbClaim: {
	apiVersion: "v1"
	kind:       "PersistentVolumeClaim"
	metadata: {name: "db", annotations: "writ.dev/prune": "keep"}
	spec: {accessModes: ["ReadWriteOnce"], resources: requests: storage: "1Gi"}
}

cache: app.#App & {
	name:  "cache"
	image: "redis:7"
	ports: redis: port: 6379
	probes: {tcp: port: "redis", period: 2}
}

// The password is here so that the example runs with one command. A real project
// creates the Secret separately and refers to it with app.#Secret.
dbSecret: {
	apiVersion: "v1"
	kind:       "Secret"
	metadata: name:       "db"
	stringData: password: "example-only"
}
_password: secret: {name: dbSecret.metadata.name, key: "password"}
