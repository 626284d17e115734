package endless

import "writ.dev/app"

endless: app.#Workflow & {
	name:     "endless"
	schedule: "@every 1s"
	steps: wait: {image: "app:1"}
}
