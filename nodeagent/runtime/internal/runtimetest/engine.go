package runtimetest

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// EngineFixture is an engine under test.
type EngineFixture struct {
	// Fixture's Runtime must be a runtime.Engine.
	Fixture
	// RemoteImage is the probe with STOPSIGNAL SIGQUIT. It is not in the local
	// store, and its registry requires Secret.
	RemoteImage string
	Secret      runtime.PullSecret
}

type engineSuite struct {
	*suite
	engine      runtime.Engine
	remoteImage string
	pull        runtime.PullConfig
}

// RunEngine tests what runtime.Engine adds to the contract that Run tests.
// open returns a fresh engine; the suite closes it.
func RunEngine(t *testing.T, open func(t *testing.T) EngineFixture) {
	for _, test := range []struct {
		name string
		run  func(*testing.T, engineSuite)
	}{
		{"pull and prune", testPullAndPrune},
		{"stop", testStop},
		{"list", testList},
		{"memory volumes", testMemoryVolumes},
		{"capabilities", testCapabilities},
		{"groups and owners", testGroupsAndOwners},
		{"sysctls", testSysctls},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := open(t)
			test.run(t, engineSuite{newSuite(t, f.Fixture), f.Runtime.(runtime.Engine), f.RemoteImage,
				runtime.PullConfig{Secrets: []runtime.PullSecret{f.Secret}}})
		})
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantOutput(t *testing.T, got string, lines ...string) {
	t.Helper()
	if want := strings.Join(lines, "\n") + "\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func testPullAndPrune(t *testing.T, s engineSuite) {
	if _, err := s.engine.PullImage(s.ctx, s.remoteImage, runtime.PullConfig{}); err == nil {
		t.Error("pulled without credentials")
	}
	var done int64
	s.pull.Progress = func(n, _ int64) { done = n }
	info, err := s.engine.PullImage(s.ctx, s.remoteImage, s.pull)
	if err != nil || !info.Pulled || done == 0 {
		t.Fatalf("PullImage: %+v, %v, progress %d", info, err, done)
	}
	prune := func(c runtime.PruneConfig, want ...string) {
		t.Helper()
		if got, err := s.engine.PruneImages(s.ctx, c); err != nil || !slices.Equal(got, want) {
			t.Errorf("PruneImages: %v, %v; want %v", got, err, want)
		}
	}
	c := s.start(t, func(c *runtime.ContainerConfig) { c.Image = s.remoteImage }, "sleep:1m")
	prune(runtime.PruneConfig{})
	check(t, s.engine.RemoveContainer(s.ctx, c.id))
	prune(runtime.PruneConfig{Keep: []string{s.remoteImage}})
	prune(runtime.PruneConfig{}, info.RepoDigest)
	if _, err := s.engine.Image(s.ctx, s.remoteImage); !errors.Is(err, runtime.ErrImageNotFound) {
		t.Errorf("pruned image: %v", err)
	}
}

func testStop(t *testing.T, s engineSuite) {
	_, err := s.engine.PullImage(s.ctx, s.remoteImage, s.pull)
	check(t, err)
	for _, test := range []struct{ image, override, want string }{
		{s.Image, "", "terminated"}, {s.remoteImage, "", "quit"}, {s.remoteImage, "SIGINT", "interrupt"},
	} {
		c := s.start(t, func(c *runtime.ContainerConfig) { c.Image = test.image }, "signal")
		c.until(t, "ready")
		check(t, s.engine.StopContainer(s.ctx, c.id, runtime.StopConfig{Signal: test.override, Grace: time.Hour}))
		wantOutput(t, c.out.String(), "ready", test.want)
	}
	c := s.start(t, nil, "signal", "sleep:1h")
	c.until(t, "ready")
	for range 2 {
		check(t, s.engine.StopContainer(s.ctx, c.id, runtime.StopConfig{Grace: 20 * time.Millisecond}))
	}
	if exit := s.wait(t, c); exit.Code != 137 {
		t.Errorf("after the grace period: %+v", exit)
	}
	if err := s.engine.StopContainer(s.ctx, "none", runtime.StopConfig{}); !errors.Is(err, runtime.ErrNotFound) {
		t.Errorf("unknown container: %v", err)
	}
}

func testList(t *testing.T, s engineSuite) {
	ended := s.start(t, nil, "readlink:/proc/self/ns/net", "exit:3")
	s.wait(t, ended)
	s.start(t, func(c *runtime.ContainerConfig) { c.Labels = map[string]string{"a": "b"} }, "sleep:1m")
	list, err := s.engine.ListContainers(s.ctx)
	if err != nil || len(list) != 2 || list[0].Exit == nil || list[0].Exit.Code != 3 ||
		list[1].Exit != nil || list[1].SandboxID != "pod" || list[1].Labels["a"] != "b" || list[1].Image.ID == "" {
		t.Errorf("ListContainers: %+v, %v", list, err)
	}
	pods, err := s.engine.ListSandboxes(s.ctx)
	if err != nil || len(pods) != 1 || pods[0].ID != "pod" {
		t.Fatalf("ListSandboxes: %+v, %v", pods, err)
	}
	// A namespace path is a link in /proc or a bind mount; only a link names its target.
	_, err = os.Stat(pods[0].NetNSPath)
	check(t, err)
	if target, err := os.Readlink(pods[0].NetNSPath); err == nil {
		wantOutput(t, ended.out.String(), target)
	}
}

func testMemoryVolumes(t *testing.T, s engineSuite) {
	dir, err := s.engine.CreateMemoryVolume(s.ctx, "pod", "cache", 1<<20)
	check(t, err)
	mount := func(source string) func(*runtime.ContainerConfig) {
		return func(c *runtime.ContainerConfig) { c.Mounts = []runtime.Mount{{Source: source, Target: "/v"}} }
	}
	check(t, os.Mkdir(filepath.Join(dir, "sub"), 0o777))
	writer := s.start(t, mount(dir), "write:/v/sub/a=kept", "write:/dev/shm/a=shared")
	s.wait(t, writer)
	check(t, s.engine.RemoveContainer(s.ctx, writer.id))
	dir, err = s.engine.CreateMemoryVolume(s.ctx, "pod", "cache", 1<<20)
	check(t, err)
	wantOutput(t, s.run(t, mount(filepath.Join(dir, "sub")), "read:/v/a", "read:/dev/shm/a"), "kept", "shared")
	if err := os.WriteFile(filepath.Join(dir, "large"), make([]byte, 2<<20), 0o600); err == nil {
		t.Error("wrote more than the volume's size")
	}
	s.sandbox(t, "other")
	wantOutput(t, s.run(t, func(c *runtime.ContainerConfig) { c.SandboxID = "other" }, "list:/dev/shm/*"), "")
	check(t, s.engine.RemoveSandbox(s.ctx, "pod"))
	if _, err := os.Stat(dir); err == nil {
		t.Error("the volume outlived its sandbox")
	}
	if _, err := s.engine.CreateMemoryVolume(s.ctx, "pod", "cache", 0); !errors.Is(err, runtime.ErrNotFound) {
		t.Errorf("unknown sandbox: %v", err)
	}
}

func testCapabilities(t *testing.T, s engineSuite) {
	change := func(c *runtime.ContainerConfig) {
		c.AddCapabilities, c.DropCapabilities = []string{"SYS_CHROOT", "CAP_CHOWN", "KILL"}, []string{"ALL", "kill", "NET_RAW"}
		c.AllowPrivilegeEscalation = true
	}
	actions := []string{"status:CapBnd", "status:CapEff", "status:NoNewPrivs", "status:Seccomp"}
	want := []string{"0000000000040001", "0000000000040001", "0", "2"}
	wantOutput(t, s.run(t, change, actions...), want...)
	var out output
	_, err := s.engine.Exec(s.ctx, s.start(t, change, "sleep:1m").id,
		runtime.ExecConfig{Argv: append([]string{"probe"}, actions...), Stdout: &out})
	check(t, err)
	wantOutput(t, out.String(), want...)
	for _, name := range []string{"NET_RAW", "NET_ADMIN", "SYS_ADMIN", "BPF", "ALL"} {
		if _, err := s.tryStart(func(c *runtime.ContainerConfig) { c.AddCapabilities = []string{name} }); !errors.Is(err, runtime.ErrUnsupported) {
			t.Errorf("adding %s: %v", name, err)
		}
	}
}

func testGroupsAndOwners(t *testing.T, s engineSuite) {
	id := int64(1234)
	as := func(c *runtime.ContainerConfig) { c.User, c.Group, c.SupplementalGroups = &id, &id, []int64{7, 2000} }
	remedy := s.engine.UserRemedy()
	if (remedy == "") != s.Users {
		t.Errorf("UserRemedy() = %q, with Users %t", remedy, s.Users)
	}
	if !s.Users {
		if _, err := s.tryStart(as); err == nil || !strings.Contains(err.Error(), "runAsUser") || !strings.Contains(err.Error(), remedy) {
			t.Errorf("got %v, want the source and the remedy", err)
		}
		wantOutput(t, s.run(t, func(c *runtime.ContainerConfig) { c.SupplementalGroups = []int64{7} }, "ids"), "0 0 1")
		return
	}
	wantOutput(t, s.run(t, as, "status:Groups", "write:/dev/shm/a=x"), "7 1234 2000")
	// What the entrypoints of nginx and PostgreSQL do.
	wantOutput(t, s.run(t, nil, "write:/data=", "chown:/data", "setuid:1234", "write:/data=x", "try:lowport",
		"write:/dev/stderr=x", "write:/dev/stdout=logged\n"), "lowport worked", "logged")
}

func testSysctls(t *testing.T, s engineSuite) {
	create := func(name, value string) error {
		_, err := s.engine.CreateSandbox(s.ctx, runtime.SandboxConfig{ID: "tuned", Options: &runtime.SandboxOptions{Sysctls: map[string]string{name: value}}})
		return err
	}
	if err := create("net.ipv4.ip_forward", "0"); !errors.Is(err, runtime.ErrUnsupported) {
		t.Errorf("unsafe sysctl: %v", err)
	}
	if err := create("net.ipv4.tcp_keepalive_time", "soon"); err == nil {
		t.Error("an invalid value was accepted")
	}
	const read = "read:/proc/sys/net/ipv4/tcp_keepalive_time"
	before := strings.TrimSpace(s.run(t, nil, read))
	check(t, create("net.ipv4.tcp_keepalive_time", "123"))
	wantOutput(t, s.run(t, func(c *runtime.ContainerConfig) { c.SandboxID = "tuned" }, read), "123")
	wantOutput(t, s.run(t, nil, read), before)
}
