package notes

import (
	"writ.dev/app"
	"writ.dev/blueprint"
)

_image: string @tag(image_notes)

_db: {class: "postgres", instance: "shared", env: DATABASE_URL: "uri"}
_queue: {class: "amqp", instance: "shared", env: CELERY_BROKER_URL: "uri"}
_bucket: {class: "s3", instance: "shared"}
_bucket: env: {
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
	dependencies: {db: _db, queue: _queue, bucket: _bucket}
}

worker: app.#Worker & {
	name:  "worker"
	image: _image
	command: ["python3", "-m", "celery", "--app=notes.tasks", "worker"]
	dependencies: {db: _db, queue: _queue, bucket: _bucket}
}

migrate: app.#Job & {
	name:  "migrate"
	image: _image
	command: ["python3", "-m", "django", "migrate"]
	dependencies: db: _db
	documents: job: metadata: annotations: "helm.sh/hook": "pre-install,pre-upgrade"
}

classes: [blueprint.#Postgres, blueprint.#AMQP, blueprint.#S3]
