package nodeagent

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/nodeagent/internal/dataplane"
)

// A LoadBalancer that held the agent's port would keep the next agent from starting.
func TestAgentPortIsReserved(t *testing.T) {
	p := &publisher{a: &agent{o: Options{Listen: "127.0.0.1:10250", HTTPPort: 80, HTTPSPort: 443}}}
	p.address.listen = "127.0.0.1"
	reserved := p.listReserved(dataplane.Port{Host: "127.0.0.1", Protocol: corev1.ProtocolTCP})
	if !slices.Contains(reserved, dataplane.Range{First: 10250, Last: 10250}) {
		t.Errorf("reserved: %v", reserved)
	}
}
