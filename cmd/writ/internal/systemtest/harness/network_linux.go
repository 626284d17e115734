package harness

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

const isolatedMarker = "WRIT_TEST_ISOLATED"

// IsNetworkIsolated reports whether this is the second run of EnterIsolatedNetwork.
func IsNetworkIsolated() bool { return os.Getenv(isolatedMarker) != "" }

// EnterIsolatedNetwork runs the test again in new network and mount namespaces,
// with no route out. It returns true in that second run.
func EnterIsolatedNetwork(t testing.TB) bool {
	if IsNetworkIsolated() {
		return true
	}
	testenv.RequirePods(t)
	_, subtests, _ := strings.Cut(flag.Lookup("test.run").Value.String(), t.Name()+"/")
	cmd := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$/"+subtests, "-test.timeout="+flag.Lookup("test.timeout").Value.String(), fmt.Sprint("-test.v=", testing.Verbose()))
	_, benchmark := t.(*testing.B)
	if benchmark {
		cmd.Args = append(cmd.Args, "-test.bench=^"+t.Name()+"$", "-test.benchtime=1x")
	}
	cmd.Env = append(os.Environ(), isolatedMarker+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Unshareflags: syscall.CLONE_NEWNS}
	if os.Geteuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
	out, err := cmd.CombinedOutput()
	if benchmark {
		fmt.Printf("%s", out)
		if err != nil {
			t.Fatal(err)
		}
		t.SkipNow() // the second run has printed the results
	}
	t.Logf("in the isolated network:\n%s", out)
	if err != nil {
		t.Fatal(err)
	}
	return false
}
