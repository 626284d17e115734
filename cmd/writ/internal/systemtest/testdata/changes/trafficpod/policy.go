package main

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
)

// rulesFile is a current copy of the policy engine's rules. Only the Kubernetes node mounts it.
const rulesFile = "/policy-engine/rules"

// awaitPolicyEngine waits until the policy engine knows this pod's address. Until then the engine
// refuses the pod's connections, whatever the order of an apply.
func awaitPolicyEngine(ctx context.Context) error {
	address, err := findOwnAddress()
	if err != nil {
		return err
	}

	for {
		rules, err := os.ReadFile(rulesFile)
		if errors.Is(err, os.ErrNotExist) {
			return nil
		}
		if err != nil || bytes.Contains(rules, []byte(" "+address+"/32 ")) {
			return err
		}

		if !sleep(ctx, callInterval) {
			return ctx.Err()
		}
	}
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
