package apply

import (
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
)

// listAlertOrigins returns api.ReleaseSpec.AlertOrigins for a bundle, or nil.
func listAlertOrigins(b *render.Bundle) (origins map[string]string) {
	for _, d := range b.Documents {
		if !api.MonitorKind.Is(d.Object) {
			continue
		}
		m, err := api.Decode[api.Monitor](d.Object)
		if err != nil {
			continue // validation reports it
		}
		for name := range m.Spec.Alerts {
			if pos := d.Origin.Field(api.FieldPath(".spec.alerts", name)); pos.IsValid() {
				if origins == nil {
					origins = map[string]string{}
				}
				origins[m.Namespace+"/"+m.Name+"/"+name] = pos.String()
			}
		}
	}
	return origins
}
