package systemtest

import (
	"encoding/base64"
	"os"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/vishvananda/netlink"

	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestStatus runs its scripts in a mount namespace, where they can fill disks.
func TestStatus(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	if !harness.EnterIsolatedNetwork(t) {
		return
	}
	must(t, netlink.LinkSetUp(&netlink.Device{Name: "lo"}))
	params := harness.ConfigureScripts(t, "testdata/status", nil)
	params.Cmds["tmpfs"], params.Cmds["issue"] = mountTmpfs, issueKubeconfig
	testscript.Run(t, params)
}

// mountTmpfs is "tmpfs DIR SIZE". It resizes a file system that it has mounted before.
func mountTmpfs(ts *testscript.TestScript, _ bool, args []string) {
	dir := ts.MkAbs(args[0])
	if os.Mkdir(dir, 0o700) != nil {
		ts.Check(syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT, "size="+args[1]))
		return
	}
	ts.Check(syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=0755,size="+args[1]))
	ts.Defer(func() { ts.Check(syscall.Unmount(dir, syscall.MNT_DETACH)) })
}

// issueKubeconfig is "issue DATA OFFSET [FILE]". It opens or creates the CA as of OFFSET
// from now, and writes an administrator's kubeconfig with a certificate of that time.
func issueKubeconfig(ts *testscript.TestScript, _ bool, args []string) {
	offset, err := time.ParseDuration(args[1])
	ts.Check(err)
	dir := ts.MkAbs(args[0] + "/pki")
	ts.Check(os.MkdirAll(dir, 0o700))
	ca, err := auth.OpenAuthority(dir, func() time.Time { return time.Now().Add(offset) })
	ts.Check(err)
	if len(args) < 3 {
		return
	}
	pair, err := ca.Issue(auth.Subject{Name: auth.AdminUser, Groups: []string{auth.GroupMasters}})
	ts.Check(err)
	config := ts.ReadFile(args[0] + "/admin.kubeconfig")
	for field, value := range map[string][]byte{"client-certificate-data: ": pair.Cert, "client-key-data: ": pair.Key} {
		config = regexp.MustCompile(field+".*").ReplaceAllString(config, field+base64.StdEncoding.EncodeToString(value))
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[2]), []byte(config), 0o600))
}
