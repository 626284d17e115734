//go:build linux

package setup

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	ctrfs "github.com/containerd/continuity/fs"
	"golang.org/x/sys/unix"
)

// Identity is who a container runs as.
type Identity struct {
	UID, GID int
	Home     string
	// name is empty for a user without an entry in /etc/passwd.
	name string
}

// ResolveUser finds user[:group] in the container's own /etc/passwd and
// /etc/group. A number needs no entry there.
func ResolveUser(root, s string) (Identity, error) {
	user, group, _ := strings.Cut(s, ":")
	if user == "" {
		user = "0"
	}
	who := Identity{Home: "/"}
	uid, numErr := strconv.ParseUint(user, 10, 31)
	entry, err := lookupEntry(root, "/etc/passwd", 7, func(f []string) bool {
		return f[0] == user || numErr == nil && f[2] == strconv.FormatUint(uid, 10)
	})
	if err != nil {
		return who, err
	}
	switch {
	case entry != nil:
		who.name = entry[0]
		who.UID, _ = strconv.Atoi(entry[2])
		who.GID, _ = strconv.Atoi(entry[3])
		if entry[5] != "" {
			who.Home = entry[5]
		}
	case numErr == nil:
		who.UID = int(uid)
	default:
		return who, fmt.Errorf("no user %q in the image's /etc/passwd", user)
	}
	if group == "" {
		return who, nil
	}
	gid, numErr := strconv.ParseUint(group, 10, 31)
	if numErr == nil {
		who.GID = int(gid)
		return who, nil
	}
	entry, err = lookupEntry(root, "/etc/group", 3, func(f []string) bool { return f[0] == group })
	if err != nil {
		return who, err
	}
	if entry == nil {
		return who, fmt.Errorf("no group %q in the image's /etc/group", group)
	}
	who.GID, _ = strconv.Atoi(entry[2])
	return who, nil
}

// lookupEntry returns the fields of the first line that matches, nil if none
// does. Lines that are too short or carry no numbers are passed over.
func lookupEntry(root, file string, fields int, match func([]string) bool) ([]string, error) {
	resolved, err := ctrfs.RootPath(root, file)
	if err != nil {
		return nil, err
	}
	// The image may have a FIFO here.
	f, err := os.OpenFile(resolved, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for n := 0; lines.Scan() && n < 100_000; n++ {
		entry := strings.Split(lines.Text(), ":")
		if len(entry) < fields {
			continue
		}
		if _, err := strconv.ParseUint(entry[2], 10, 31); err != nil {
			continue
		}
		if match(entry) {
			return entry, nil
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	return nil, nil
}

// ResolveGroups returns the user's supplementary groups, sorted.
func ResolveGroups(root string, who Identity, p Privileges) ([]int, error) {
	groups := append([]int{who.GID}, p.Groups...)
	if who.name != "" && !p.StrictGroups {
		_, err := lookupEntry(root, "/etc/group", 4, func(f []string) bool {
			if gid, _ := strconv.Atoi(f[2]); slices.Contains(strings.Split(f[3], ","), who.name) {
				groups = append(groups, gid)
			}
			return false
		})
		if err != nil {
			return nil, err
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups), nil
}
