//go:build linux

// Package setup holds the rules that all runtimes apply when they set up a pod
// or a container: command, user, capabilities, sysctls, mounts and images.
package setup

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// defaultPath is the PATH of a container whose image sets none.
const defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// Process is what a container runs, as far as that does not depend on the
// contents of its root.
type Process struct {
	Mounts       []runtime.Mount
	ReadOnlyRoot bool

	Argv, Env []string
	Dir       string
	// User is user[:group], by number or name; empty means root.
	User       string
	Privileges Privileges
}

// Privileges are what a container's processes get besides their user.
type Privileges struct {
	// UserSource and GroupSource name the settings that chose the IDs, for errors.
	UserSource, GroupSource string
	Groups                  []int
	StrictGroups            bool
	// Capabilities is the bounding set, as a bit mask.
	Capabilities    uint64
	AllowEscalation bool
}

func mergePrivileges(c runtime.ContainerConfig, imageUser string) (p Privileges, err error) {
	p = Privileges{UserSource: "the image's USER " + cmp.Or(imageUser, "root"), StrictGroups: c.StrictGroups, AllowEscalation: c.AllowPrivilegeEscalation}
	if c.User != nil {
		p.UserSource = "runAsUser"
	}
	p.GroupSource = p.UserSource
	if c.Group != nil {
		p.GroupSource = "runAsGroup"
	}
	for _, id := range c.SupplementalGroups {
		if id < 0 || id > math.MaxInt32 {
			return p, fmt.Errorf("supplemental group %d is not a group ID", id)
		}
		p.Groups = append(p.Groups, int(id))
	}
	p.Capabilities, err = mergeCapabilities(c.AddCapabilities, c.DropCapabilities)
	return p, err
}

// MergeProcess makes of an image's wishes and a container's the process to run, by
// the rules of Kubernetes: a command replaces entrypoint and arguments,
// arguments alone replace arguments only.
func MergeProcess(c runtime.ContainerConfig, img image.Config, hostname string) (Process, error) {
	var s Process
	if _, err := ParseSignal(img.StopSignal); err != nil {
		return s, fmt.Errorf("the image's STOPSIGNAL: %w", err)
	}
	switch {
	case len(c.Command) > 0:
		s.Argv = slices.Concat(c.Command, c.Args)
	case len(c.Args) > 0:
		s.Argv = slices.Concat(img.Entrypoint, c.Args)
	default:
		s.Argv = slices.Concat(img.Entrypoint, img.Cmd)
	}
	if len(s.Argv) == 0 {
		return s, errors.New("no command specified in the container or its image")
	}
	for _, variable := range slices.Concat(img.Env, c.Env) {
		if name, _, _ := strings.Cut(variable, "="); strings.IndexByte(variable, 0) >= 0 {
			return s, fmt.Errorf("variable %q contains a NUL byte", name) // its value may be secret
		}
	}
	for _, arg := range slices.Concat(s.Argv, []string{c.WorkingDir, img.WorkingDir, img.User}) {
		if strings.IndexByte(arg, 0) >= 0 {
			return s, fmt.Errorf("%q contains a NUL byte", arg)
		}
	}
	s.Env = mergeEnv([]string{"PATH=" + defaultPath}, img.Env, []string{"HOSTNAME=" + hostname}, c.Env)
	s.Dir = c.WorkingDir
	if s.Dir == "" {
		s.Dir = img.WorkingDir
	}
	s.Dir = path.Join("/", s.Dir)
	var err error
	s.User, err = mergeUser(c, img.User)
	if err != nil {
		return s, err
	}
	if s.Privileges, err = mergePrivileges(c, img.User); err != nil {
		return s, err
	}
	s.ReadOnlyRoot = c.ReadOnlyRoot
	s.Mounts = slices.Clone(c.Mounts)
	for i, m := range s.Mounts {
		target := path.Join("/", m.Target)
		if target == "/" || target == "/proc" || strings.HasPrefix(target, "/proc/") {
			return s, fmt.Errorf("mount at %s: invalid mount path", m.Target)
		}
		if !path.IsAbs(m.Source) {
			return s, fmt.Errorf("mount at %s: its source %q is not absolute", m.Target, m.Source)
		}
		s.Mounts[i].Target = target
	}
	// Outer directories first, so that none hides what was mounted in it.
	slices.SortStableFunc(s.Mounts, func(a, b runtime.Mount) int {
		return strings.Count(a.Target, "/") - strings.Count(b.Target, "/")
	})
	return s, nil
}

// mergeEnv joins environments; of several values for a name the last counts,
// at the place of the first.
func mergeEnv(envs ...[]string) []string {
	var merged []string
	at := map[string]int{}
	for _, v := range slices.Concat(envs...) {
		name, _, ok := strings.Cut(v, "=")
		if !ok || name == "" {
			continue
		}
		if i, seen := at[name]; seen {
			merged[i] = v
			continue
		}
		at[name] = len(merged)
		merged = append(merged, v)
	}
	return merged
}

// mergeUser decides who runs, as user[:group], and holds RunAsNonRoot: a name
// in the image could mean root, so it is refused as Kubernetes does.
func mergeUser(c runtime.ContainerConfig, image string) (string, error) {
	for _, id := range []*int64{c.User, c.Group} {
		if id != nil && (*id < 0 || *id > 1<<31-1) {
			return "", fmt.Errorf("%d is not a user or group ID", *id)
		}
	}
	user, group, _ := strings.Cut(image, ":")
	if c.User != nil {
		user, group = strconv.FormatInt(*c.User, 10), ""
	}
	if c.Group != nil {
		group = strconv.FormatInt(*c.Group, 10)
	}
	if c.RunAsNonRoot {
		if id, err := strconv.ParseUint(user, 10, 31); user != "" && err != nil {
			return "", fmt.Errorf("container has runAsNonRoot and image has non-numeric user %q; set runAsUser", user)
		} else if id == 0 {
			return "", errors.New("container has runAsNonRoot and must not run as root; set runAsUser")
		}
	}
	if user == "" && group == "" {
		return "", nil
	}
	if user == "" {
		user = "0"
	}
	if group == "" {
		return user, nil
	}
	return user + ":" + group, nil
}

// LookupEnv returns the value of a variable, or "".
func LookupEnv(env []string, name string) string {
	for _, v := range env {
		if n, value, ok := strings.Cut(v, "="); ok && n == name {
			return value
		}
	}
	return ""
}
