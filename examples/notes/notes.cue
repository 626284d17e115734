package notes

import (
	"writ.dev/app"
	"writ.dev/blueprint"
)

_image: string @tag(image_notes)

database: app.#Instance & {name: "db", class: "postgres"}
broker: app.#Instance & {name: "queue", class: "amqp"}
files: app.#Instance & {name: "files", class: "s3"}

_uses: db: {use: database, env: DATABASE_URL: "uri"}
_uses: queue: {use: broker, env: CELERY_BROKER_URL: "uri"}
_uses: bucket: use: files
_uses: bucket: env: {
	AWS_ENDPOINT_URL:        "endpoint"
	AWS_ACCESS_KEY_ID:       "access-key-id"
	AWS_SECRET_ACCESS_KEY:   "secret-access-key"
	AWS_STORAGE_BUCKET_NAME: "bucket"
}

web: app.#App & {
	name:  "web"
	image: _image
	ports: http: port:  8000
	probes: http: path: "/healthz"
	ingress: host: "notes.localhost"
	dependencies: _uses
	migrate: command: ["python3", "-m", "django", "migrate"]
}

worker: app.#Worker & {
	name:  "worker"
	image: _image
	command: ["python3", "-m", "celery", "--app=notes.tasks", "worker"]
	dependencies: _uses
}

classes: [blueprint.#Postgres, blueprint.#AMQP, blueprint.#S3]
