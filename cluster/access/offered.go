package access

import (
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// ListOffered returns the connections that the consumers in the status of Offers may
// have, for the namespaces whose Dependencies s lacks. It is not known which ports they
// declare, or how they spell them, so each port is listed by number and then by name.
func ListOffered(s State, isHidden func(namespace string) bool) (all []Connection) {
	outlook := NewOutlook(s)
	for o := range s.List(api.Group, api.OfferKind.Kind, "") {
		offer, to := FindOffer(s, o.Namespace(), o.Name()), Destination{Key: api.Service.Key(o.Namespace(), o.Name())}
		if to.Service = Find[corev1.Service](s, to.Key); to.Service == nil {
			continue
		}
		to.Ports = to.Service.Spec.Ports
		for _, consumer := range offer.Status.Consumers {
			namespace, workload, _ := strings.Cut(consumer.Workload, "/")
			_, name, _ := strings.Cut(workload, "/")
			isApproved := offer.Approves(consumer.UID)
			if !isHidden(namespace) || !isApproved || !IsVisible(offer, namespace, name) {
				continue
			}
			for _, c := range outlook.Connect(Connection{Namespace: namespace, Consumer: workload, Source: o.Key(), Presumed: true}, nil, to) {
				if c.Backend.Name == "" {
					continue
				}
				c.Declared = api.PortName(strconv.Itoa(int(c.Port)))
				if all = append(all, c); c.PortName != "" {
					c.Declared = api.PortName(c.PortName)
					all = append(all, c)
				}
			}
		}
	}
	return all
}
