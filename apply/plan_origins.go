package apply

import (
	"context"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
)

// findOrigins returns the source positions to record. declared is the bundle before its
// Monitors are compiled.
func (p *planner) findOrigins(ctx context.Context, declared *render.Bundle) (record.Origins, error) {
	if restored := p.options.Restores.ReleaseRevision; restored != nil {
		return record.LoadOrigins(ctx, p.client, restored)
	}

	origins := record.Origins{Objects: map[string]string{}, Alerts: listAlertOrigins(declared)}
	for _, d := range p.recorded.Documents {
		if d.Origin.Pos.IsValid() {
			origins.Objects[d.Object.Key().String()] = d.Origin.Pos.String()
		}
	}
	return origins, nil
}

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
