# Run it with: writ up examples/guestbook
name: guestbook
entry: guestbook.cue

# Each image is built from a Go package, without a registry. Its digest is passed
# to the configuration as an input, such as image_web for web.
images:
  web: {go: web}
  api: {go: api}
  store: {go: store}
  intruder: {go: intruder}
