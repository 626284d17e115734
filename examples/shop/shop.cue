// A three-tier application: Ingress → nginx → API → PostgreSQL, Redis and one
// external host.
package shop

import (
	"writ.dev/app"
	"writ.dev/blueprint"
)

_apiImage: string @tag(image_api)

web: app.#App & {
	name:     "web"
	image:    "nginx:1.28"
	replicas: 2
	// Draining a node takes one replica at a time.
	disruptionBudget: maxUnavailable: 1
	ports: http: port: 80
	ingress: {name: "shop", host: "shop.localhost"}
	probes: {http: path: "/", period: 2, timeout: 5}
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
	disruptionBudget: maxUnavailable: 1
	ports: http: port: 8080
	probes: {http: path: "/healthz", period: 2, timeout: 5}
	// A stopping pod serves for 2 more seconds, instead of the default 5.
	container: lifecycle: preStop: sleep: seconds: 2
	env: {
		SUPPLIER_URL: "http://example.com/"
		TRACKER_URL:  "http://example.net/" // writ:ignore UndeclaredDependency it shows a refused connection
	}
	// Another team can use the API after `writ offer approve`.
	offer: {visibility: ["//reports:*"], approval: "manual"}
	dependencies: {
		// The credentials of each instance appear in /bindings.
		db: {use: orders, start: "ready"}
		cache: {use: views, start: "ready"}
		supplier: service: "example.com:80"
	}
	metrics: port: "http"
	status: path:  "/statusz"
	// shop_test.cue tests it.
	alerts: DatabaseUnreachable: {
		expr:     "count(shop_database_up == 0)"
		for:      "15s"
		severity: "critical"
		summary:  "{{ $value }} pods cannot reach the database"
	}
	// A new version first serves from one pod, and needs requests to pass. `writ up` skips this.
	canary: {
		duration: "1m"
		checks: errors: {
			expr: #"sum(rate(shop_requests_total{status="5xx"}[1m])) / sum(rate(shop_requests_total[1m]))"#
			max:  0.01
		}
	}
}

// `writ run report` starts it at once. Each step reaches only what it declares.
report: app.#Workflow & {
	name:     "report"
	schedule: "0 3 * * *"
	timeout:  600
	steps: [_]: image: _apiImage
	steps: {
		tally: {
			args: ["POST", "http://api:8080/report"]
			dependencies: shop: service: "api:8080"
		}
		check: {
			args: ["GET", "http://example.com/"]
			dependencies: supplier: service: "example.com:80"
		}
		send: {
			after: ["tally", "check"]
			args: ["GET", "http://api:8080/report", "POST", "http://example.com/"]
			dependencies: {shop: service: "api:8080", supplier: service: "example.com:80"}
		}
	}
}

// Each instance is a server, whose name identifies its data.
orders: app.#Instance & {name: "api-db", class: "postgres"}
views: app.#Instance & {name: "api-cache", class: "redis"}

// On a shared cluster an administrator applies these once, for all teams.
classes: {postgres: blueprint.#Postgres, redis: blueprint.#Redis}
