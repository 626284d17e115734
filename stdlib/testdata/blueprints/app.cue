import (
	"writ.dev/app"
	"writ.dev/blueprint"
)

postgres: blueprint.#Postgres
redis: blueprint.#Redis & {image: "redis:8"}
mysql: blueprint.#MySQL
amqp: blueprint.#AMQP
s3: blueprint.#S3
operator: blueprint.#CloudNativePG
web: app.#Worker & {
	name:  "web"
	image: "web:1"
	dependencies: {
		own: {class: "postgres", params: storage: "5Gi", deletionPolicy: "delete", start: "ready"}
		common: {class: "redis", instance: "shared", key: "sessions"}
		blog: {class: "mysql"}
		tasks: {class: "amqp"}
		uploads: {class: "s3"}
		main: {class: "postgres", env: DATABASE_URL: "uri", rotate: "1"}
		ledger: {class: "postgres", offer: {namespace: "bank", name: "ledger"}}
		near: {class: "redis", instance: "any", where: region: "eu"}
	}
}
