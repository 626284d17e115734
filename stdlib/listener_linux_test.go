package stdlib_test

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
)

var portCount atomic.Int32

// reservePort returns a free port of 127.0.0.1 that no other test of this process
// gets. Even with 10000 added, as for SeaweedFS's gRPC ports, it is below the
// ephemeral range, so no outgoing connection takes it.
func reservePort(t *testing.T) string {
	t.Helper()
	for range 100 {
		port := strconv.Itoa(16000 + os.Getpid()%50*100 + int(portCount.Add(1)))
		if listener, err := net.Listen("tcp", "127.0.0.1:"+port); err == nil {
			must(t, listener.Close())
			return port
		}
	}
	t.Fatal("no port is free")
	return ""
}

// listExposedPorts returns the sorted TCP ports on which other pods could reach the
// server: those with a wildcard address, or with host, which stands for the pod's.
func (s *server) listExposedPorts() []string {
	s.t.Helper()
	sockets := map[string]bool{}
	for _, pid := range s.listProcesses() {
		links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
		for _, link := range links {
			target, _ := os.Readlink(link)
			sockets[target] = true
		}
	}

	const listening = "0A"
	var ports []string
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table)
		for line := range strings.Lines(string(text)) {
			fields := strings.Fields(line)
			if fields[3] != listening || !sockets["socket:["+fields[9]+"]"] {
				continue
			}

			address, port := parseSocketAddress(s.t, fields[1])
			if !address.IsLoopback() || address.String() == s.host {
				ports = append(ports, port)
			}
		}
	}

	slices.Sort(ports)
	return slices.Compact(ports)
}

// parseSocketAddress parses an address of /proc/net/tcp, which consists of
// hexadecimal words in the machine's byte order.
func parseSocketAddress(t *testing.T, text string) (netip.Addr, string) {
	t.Helper()
	words, hexPort, _ := strings.Cut(text, ":")
	port, err := strconv.ParseUint(hexPort, 16, 16)
	must(t, err)

	var raw []byte
	for ; words != ""; words = words[8:] {
		word, err := strconv.ParseUint(words[:8], 16, 32)
		must(t, err)
		raw = binary.NativeEndian.AppendUint32(raw, uint32(word))
	}

	address, _ := netip.AddrFromSlice(raw)
	return address.Unmap(), strconv.FormatUint(port, 10)
}
