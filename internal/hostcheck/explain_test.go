package hostcheck

import (
	"cmp"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
)

func TestExplain(t *testing.T) {
	const (
		ubuntu = "proc/sys/kernel/apparmor_restrict_unprivileged_userns=1"
		limit  = "proc/sys/user/max_user_namespaces=0"
	)
	for name, test := range map[string]struct {
		// files are NAME=CONTENT, separated by commas.
		files, executable   string
		failure             syscall.Errno
		isPod, isPrivileged bool
		want, unwanted      string
	}{
		"debian":           {files: "proc/sys/kernel/unprivileged_userns_clone=0", want: "kernel.unprivileged_userns_clone=1"},
		"limit":            {files: limit, want: "user.max_user_namespaces=15000", unwanted: "this user namespace"},
		"nested limit":     {files: limit + ",proc/self/uid_map=0 1000 1", want: "in this user namespace"},
		"enclosing limit":  {files: ".dockerenv", failure: syscall.ENOSPC, want: "enclosing user namespace", unwanted: "docker"},
		"limit of a host":  {files: limit + ",.dockerenv", want: "on the container's host"},
		"irrelevant limit": {files: limit, isPrivileged: true, want: "unknown", unwanted: "max_user_namespaces"},
		"ubuntu":           {files: ubuntu, want: "kernel.apparmor_restrict_unprivileged_userns=0"},
		"profile":          {files: ubuntu, want: "`/opt/writ apparmor | sudo tee"},
		"odd path":         {files: ubuntu, executable: "/a b/it's", want: "`'/a b/it'\\''s' apparmor"},
		"go run":           {files: ubuntu, executable: "/tmp/go-build1/b001/exe/writ", want: "go build -o bin/writ", unwanted: "/tmp"},
		"cached go run":    {files: ubuntu, executable: "/c/ab/" + strings.Repeat("ab", 32) + "-d/writ", want: "go build -o bin/writ"},
		"go test":          {files: ubuntu, executable: "/tmp/go-build1/b001/a.test", want: "sudo sysctl", unwanted: "profile"},
		"docker":           {files: ".dockerenv", want: "--security-opt seccomp=unconfined", unwanted: "root"},
		"docker on ubuntu": {files: ".dockerenv," + ubuntu, want: "on the host, lift", unwanted: "profile"},
		"podman":           {files: "run/.containerenv", want: "podman run", unwanted: "root"},
		"kubernetes":       {files: ".dockerenv", isPod: true, want: "securityContext", unwanted: "docker"},
		"old kernel":       {files: "proc/sys/kernel/unprivileged_userns_clone=1", want: "no user namespaces"},
		"unknown":          {files: "proc/self/ns/user", want: "the cause is unknown", unwanted: "as root"},
	} {
		root := fstest.MapFS{}
		for file := range strings.SplitSeq(test.files, ",") {
			path, content, _ := strings.Cut(file, "=")
			root[path] = &fstest.MapFile{Data: []byte(content + "\n")}
		}

		m := machine{root: root, executable: cmp.Or(test.executable, "/opt/writ"), isPod: test.isPod, rootless: !test.isPrivileged}
		got := m.explain(cmp.Or(test.failure, syscall.EPERM)).Error()
		if !strings.Contains(got, test.want) || test.unwanted != "" && strings.Contains(got, test.unwanted) {
			t.Errorf("%s: got %q, want %q and not %q", name, got, test.want, test.unwanted)
		}
	}
}
