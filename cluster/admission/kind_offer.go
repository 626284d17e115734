package admission

import (
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

var offerStrategy = strategy{
	kind:            api.OfferKind,
	plainFinalizers: true,
	defaults:        func(t tree) { t.make("spec").fill("approval", api.ApprovalAuto) },
	validate:        typed((*problems).validateOffer),
	supported:       allFields,
}

func (p *problems) validateOffer(o *api.Offer) {
	if w := o.Spec.Backend.Workload; w == nil {
		p.required(".spec.backend.workload", "name the workload behind the Service, as in {kind: Deployment, name: "+o.Name+"}")
	} else {
		p.validateWorkloadReference(".spec.backend.workload", *w)
	}
	p.oneOf(".spec.approval", o.Spec.Approval, api.ApprovalAuto, api.ApprovalManual)
	for i, v := range o.Spec.Visibility {
		rest, rooted := strings.CutPrefix(v, "//")
		namespace, workload, _ := strings.Cut(rest, ":")
		if v != "public" && (!rooted || len(validation.IsDNS1123Label(namespace)) > 0 || workload != "*" && len(validation.IsDNS1123Subdomain(workload)) > 0) {
			p.add(api.CodeInvalid, api.IndexPath(".spec.visibility", i), `use "//namespace:workload", "//namespace:*" or "public"`, "invalid visibility %q", v)
		}
	}
	for i, uid := range o.Spec.Approved {
		if strings.Count(uid, "-") != 4 || strings.Trim(uid, "0123456789abcdef-") != "" {
			p.add(api.CodeInvalid, api.IndexPath(".spec.approved", i), "run 'writ offer approve', or copy a UID from status.consumers", "%q is not a UID", uid)
		}
	}
}
