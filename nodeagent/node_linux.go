package nodeagent

import (
	"bufio"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

func inspect() (machine, error) {
	var s unix.Sysinfo_t
	if err := unix.Sysinfo(&s); err != nil {
		return machine{}, err
	}
	var u unix.Utsname
	if err := unix.Uname(&u); err != nil {
		return machine{}, err
	}
	return machine{
		memory: int64(s.Totalram) * int64(s.Unit),
		kernel: unix.ByteSliceToString(u.Release[:]),
	}, nil
}

// inspectUsage reads what all of the machine has used: of processors, all time
// that they neither idled nor waited for a disk. See proc_stat(5).
func inspectUsage() (machineUsage, error) {
	const tick, idle, wait, steal = 10 * time.Millisecond, 3, 4, 7
	var u machineUsage
	times, err := numbers("/proc/stat", "cpu")
	if err != nil {
		return u, err
	}
	// What comes after is the guests' time, which is in the first two as well.
	for i, n := range times[:min(len(times), steal+1)] {
		if i != idle && i != wait {
			u.cpu += time.Duration(n) * tick
		}
	}
	total, err := numbers("/proc/meminfo", "MemTotal:")
	if err != nil {
		return u, err
	}
	available, err := numbers("/proc/meminfo", "MemAvailable:")
	if err != nil {
		return u, err
	}
	u.memory = (total[0] - available[0]) << 10
	return u, nil
}

// numbers reads those of the line of a file that begins with name.
func numbers(path, name string) ([]int64, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		words := strings.Fields(lines.Text())
		if len(words) < 2 || words[0] != name {
			continue
		}
		var list []int64
		for _, w := range words[1:] {
			if n, err := strconv.ParseInt(w, 10, 64); err == nil { // not the unit
				list = append(list, n)
			}
		}
		if len(list) > 0 {
			return list, nil
		}
	}
	return nil, fmt.Errorf("read %s: no values for %q", path, name)
}
