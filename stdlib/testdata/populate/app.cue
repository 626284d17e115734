package populate

import "writ.dev/app"

web: app.#Worker & {name: "web", image: "web:1", mounts: www: {path: "/www", emptyDir: {}, populate: true}}
