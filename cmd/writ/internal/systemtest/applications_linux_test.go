package systemtest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd/containerdtest"
)

// standIn is an archive of testdata/applications/images/build.sh, and the public image
// that it replaces.
type standIn struct {
	archive string
	tag     string
	config  v1.Config
}

const standInPath = "PATH=/usr/sbin:/usr/bin"

var notesImages = []standIn{
	{"debian.tar", "library/debian:12-slim", v1.Config{Env: []string{standInPath}}},
	{"seaweedfs.tar", "chrislusf/seaweedfs:4.18", v1.Config{Env: []string{standInPath}}},
	{"rabbitmq.tar", "library/rabbitmq:4.2.9", v1.Config{
		Env: []string{standInPath + ":/opt/rabbitmq/sbin:/opt/erlang/bin", "LANG=C.UTF-8"},
	}},
}

var wordPressImages = []standIn{
	{"mariadb.tar", "library/mariadb:11.8.8-noble", v1.Config{Env: []string{standInPath}}},
	{"wordpress.tar", "library/wordpress:6.1", v1.Config{
		Env: []string{standInPath}, Cmd: []string{"apache2", "-DFOREGROUND"}, StopSignal: "SIGWINCH",
	}},
}

var minifluxImages = []standIn{
	{"miniflux.tar", "miniflux/miniflux:2.3.5", v1.Config{
		Env: []string{standInPath, "LISTEN_ADDR=0.0.0.0:8080"}, Cmd: []string{"/usr/bin/miniflux"}, User: "65534",
	}},
}

// TestApplicationsUp runs programs that know nothing of Writ under writ up: see
// 'make applications'.
func TestApplicationsUp(t *testing.T) {
	testenv.RequireSuite(t, "applications")
	parts := findApplicationParts(t)
	if !harness.EnterIsolatedNetwork(t) {
		return
	}

	startShopServices(t, findShopParts(t))
	resolver := filepath.Join(t.TempDir(), "resolv.conf")
	must(t, os.WriteFile(resolver, []byte("nameserver 192.0.2.53\n"), 0o644))
	bindMount(t, resolver, "/etc/resolv.conf")

	for _, c := range []struct {
		script string
		images []standIn
	}{
		{"notes", notesImages},
		{"miniflux", minifluxImages},
		{"miniflux_compose", minifluxImages},
		{"wordpress", wordPressImages},
		{"released_instances", slices.Concat(notesImages, wordPressImages[:1])},
	} {
		t.Run(c.script, func(t *testing.T) {
			pushStandIns(t, parts, c.images)
			testscript.Run(t, prepareApplicationScript(t, c.script))
		})
	}
}

// TestApplicationsKubeNode runs the environment prod of examples/notes on the node of
// TestKubeNode.
func TestApplicationsKubeNode(t *testing.T) {
	testenv.RequireSuite(t, "applications")
	parts := findApplicationParts(t)
	containerdtest.Require(t)
	requireKubeNodePrograms(t)
	dir, inside := enterConfinement(t)
	if !inside {
		return
	}

	nodeParts := testenv.RequireInstalled(t, "kube-node")
	node := startKubeNode(t, dir, testenv.RequireInstalled(t, "control-plane"), nodeParts)
	startShopServices(t, findShopParts(t))
	pushBusyBox(t, filepath.Join(nodeParts, "busybox.tar"))
	pushStandIns(t, parts, notesImages)
	node.startDNS()

	params := prepareApplicationScript(t, "notes_kube")
	node.addNamespaces(&params)
	testscript.Run(t, params)
}

func findApplicationParts(t *testing.T) string {
	parts := testenv.RequireInstalled(t, "applications")

	testenv.RequireRoot(t)
	return parts
}

// pushStandIns publishes the archives uncompressed, which saves most of the time.
func pushStandIns(t testing.TB, parts string, images []standIn) {
	for _, image := range images {
		archive, err := os.ReadFile(filepath.Join(parts, image.archive))
		must(t, err)

		layer := static.NewLayer(archive, types.DockerUncompressedLayer)
		pushIndex(t, image.tag, buildImageOfLayer(t, layer, image.config))
	}
}

// prepareApplicationScript returns the parameters of one script of testdata/applications.
// Its images come from the test's registry, and it can use the command load.
func prepareApplicationScript(t *testing.T, name string) testscript.Params {
	env := configureBuildah(t)
	env["WRIT_REGISTRY_MIRRORS"] = "*=" + mirror
	env["DATABASE_ADDRESS"] = outsideHosts["db.example.com."]
	env["RELEASED"] = testenv.RequireInstalled(t, "released/writ")

	params := harness.ConfigureScripts(t, "", env)
	params.Files = []string{"testdata/applications/" + name + ".txtar"}
	params.Cmds["load"] = new(scriptLoad).runCommand
	return params
}

// buildahStorage takes a directory. The driver vfs would copy the base image for each step.
const buildahStorage = `[storage]
driver = "overlay"
graphroot = "%[1]s/graph"
runroot = "%[1]s/run"
options.overlay.skip_mount_home = "true"
`

const buildahRegistries = `[[registry]]
prefix = "docker.io"
location = "` + mirror + `"
insecure = true
`

// configureBuildah returns variables that give Buildah a store of its own, and the
// test's registry in place of Docker Hub.
func configureBuildah(t *testing.T) map[string]string {
	dir := t.TempDir()

	storage := filepath.Join(dir, "storage.conf")
	must(t, os.WriteFile(storage, fmt.Appendf(nil, buildahStorage, dir), 0o644))

	registries := filepath.Join(dir, "registries.conf")
	must(t, os.WriteFile(registries, []byte(buildahRegistries), 0o644))

	return map[string]string{
		"WRIT_BUILDER":               "buildah",
		"BUILDAH_ISOLATION":          "chroot",
		"CONTAINERS_STORAGE_CONF":    storage,
		"CONTAINERS_REGISTRIES_CONF": registries,
	}
}
