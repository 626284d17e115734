package api

// AnnotationRequiresTLS, set to "true" on a Gateway API route, says that its listeners are meant
// to serve HTTPS. The route itself has no field for that.
const AnnotationRequiresTLS = "writ.dev/requires-tls"
