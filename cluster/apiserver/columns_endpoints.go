//lint:file-ignore SA1019 Endpoints is deprecated, but charts and operators still use it.

package apiserver

import (
	"net"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/object"
)

func endpointsCells(v *corev1.Endpoints, o object.Object, now time.Time) []any {
	var ready []string
	for _, subset := range v.Subsets {
		for _, a := range subset.Addresses {
			if len(subset.Ports) == 0 {
				ready = append(ready, a.IP)
			}
			for _, p := range subset.Ports {
				ready = append(ready, net.JoinHostPort(a.IP, strconv.Itoa(int(p.Port))))
			}
		}
	}
	return []any{o.Name(), someOf(ready, 3), age(o, now)}
}
