package main

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"time"
)

// rulesFile is a current copy of the policy engine's rules. Only the Kubernetes node mounts it.
const rulesFile = "/policy-engine/rules"

// maxPolicyWait lets a pod start that no policy selects, as after an install by Helm.
const maxPolicyWait = 25 * time.Second

// awaitPolicyEngine waits until the policy engine knows this pod's address. Until then the engine
// refuses the pod's connections, whatever the order of an apply.
func awaitPolicyEngine(ctx context.Context) error {
	address, err := findOwnAddress()
	if err != nil {
		return err
	}

	for end := time.Now().Add(maxPolicyWait); time.Now().Before(end); {
		rules, err := os.ReadFile(rulesFile)
		if errors.Is(err, os.ErrNotExist) {
			return nil
		}
		if err != nil || isKnown(string(rules), address) {
			return err
		}

		if !sleep(ctx, callInterval) {
			return ctx.Err()
		}
	}
	return nil
}

// isKnown reports whether an address is in an IP set and has a firewall chain. One pass of the
// engine can give a new pod its chain and still leave it out of the sets.
func isKnown(rules, address string) bool {
	isInSet := strings.Contains(rules, " "+address+" ") || strings.Contains(rules, " "+address+"\n")
	return isInSet && strings.Contains(rules, " "+address+"/32 ")
}

func findOwnAddress() (string, error) {
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		return "", err
	}

	for _, address := range addresses {
		network, isIP := address.(*net.IPNet)
		if isIP && network.IP.To4() != nil && !network.IP.IsLoopback() {
			return network.IP.String(), nil
		}
	}
	return "", errors.New("the pod has no IPv4 address")
}
