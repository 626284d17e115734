package api

import (
	"github.com/writ-dev/writ/internal/pathexpr"
)

// FieldPath appends a field to a JSON path: ".spec" and "replicas" give
// ".spec.replicas". A key that is not an identifier is quoted, as in
// `.metadata.labels["a/b"]`.
func FieldPath(path, key string) string { return pathexpr.AppendField(path, key) }

// IndexPath appends a zero-based list index to a JSON path.
func IndexPath(path string, i int) string { return pathexpr.AppendIndex(path, i) }
