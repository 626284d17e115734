package apiserver

import (
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func loginCells(v *api.Login, o object.Object, now time.Time) []any {
	return []any{v.Name, v.Spec.Role, v.Spec.DescribeNamespaces(), v.Spec.Expires.UTC().Format(time.RFC3339), v.DescribeStatus(now), age(o, now)}
}
