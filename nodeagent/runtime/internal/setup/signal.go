//go:build linux

package setup

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// ParseSignal reads a signal as STOPSIGNAL gives it; empty means SIGTERM.
func ParseSignal(s string) (unix.Signal, error) {
	const rtMin, rtMax = 34, 64 // as glibc numbers them
	name := strings.TrimPrefix(strings.ToUpper(cmp.Or(s, "TERM")), "SIG")
	aliases := map[string]string{"CLD": "CHLD", "IOT": "ABRT", "POLL": "IO"}
	if signal := unix.SignalNum("SIG" + cmp.Or(aliases[name], name)); signal != 0 {
		return signal, nil
	}
	base, lowest := 0, 1
	if offset, ok := strings.CutPrefix(name, "RTMIN"); ok {
		base, lowest, name = rtMin, rtMin, cmp.Or(offset, "0")
	} else if offset, ok := strings.CutPrefix(name, "RTMAX"); ok {
		base, lowest, name = rtMax, rtMin, cmp.Or(offset, "0")
	}
	n, err := strconv.Atoi(name)
	if n += base; err != nil || n < lowest || n > rtMax {
		return 0, fmt.Errorf("unknown signal %q; use a name such as SIGTERM, or a number", s)
	}
	return unix.Signal(n), nil
}
