//go:build linux

package containerd_test

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"sync"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd/containerdtest"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/registrytest"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/runtimetest"
)

const probeImage = "writ/probe:latest"

var imageDir string

func TestMain(m *testing.M) {
	containerd.Init()
	os.Setenv(image.MirrorsEnv, "*=127.0.0.1:1") // No test may reach a public registry.
	m.Run()
	os.RemoveAll(imageDir)
}

var buildProbe = sync.OnceValues(func() (store *image.Store, err error) {
	if imageDir, err = os.MkdirTemp("", "writ-images-"); err != nil {
		return nil, err
	}
	if store, err = image.Open(imageDir); err == nil {
		_, err = store.Build(context.Background(), image.BuildOptions{Dir: filepath.Join("..", "internal", "runtimetest", runtimetest.ProbeDir), Ref: probeImage})
	}
	return store, err
})

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newOptions(t testing.TB, d *containerdtest.Daemon) containerd.Options {
	store, err := buildProbe()
	check(t, err)
	dir := filepath.Join(d.Dir, rand.Text())
	t.Cleanup(d.RemovePods)
	return containerd.Options{Dir: dir, Images: store, Socket: d.Socket, CgroupParent: d.CgroupParent}
}

func openRuntime(t testing.TB, o containerd.Options) *containerd.Runtime {
	t.Helper()
	r, err := containerd.New(t.Context(), o)
	check(t, err)
	t.Cleanup(func() { check(t, r.Close()) })
	return r
}

func TestContract(t *testing.T) {
	testenv.RequireSuite(t, "system")
	d := containerdtest.Start(t)
	runtimetest.Run(t, func(t *testing.T) runtimetest.Fixture {
		return runtimetest.Fixture{Runtime: openRuntime(t, newOptions(t, d)), Image: probeImage, Users: true}
	})
}

func TestImageVolumes(t *testing.T) {
	testenv.RequireSuite(t, "system")
	o := newOptions(t, containerdtest.Start(t))
	ref := registrytest.LoadVolumeImage(t, o.Images, probeImage, 1234)
	runtimetest.RunImageVolumes(t, runtimetest.Fixture{Runtime: openRuntime(t, o), Image: ref, Users: true})
}

func TestEngineContract(t *testing.T) {
	testenv.RequireSuite(t, "system")
	d := containerdtest.Start(t)
	store, err := buildProbe()
	check(t, err)
	built, err := store.Resolve(probeImage)
	check(t, err)
	digest, err := v1.NewHash(built.Digest)
	check(t, err)
	img, err := layout.Path(imageDir).Image(digest)
	check(t, err)
	file, err := img.ConfigFile()
	check(t, err)
	file.Config.StopSignal = "SIGQUIT"
	img, err = mutate.Config(img, file.Config)
	check(t, err)
	ref, secret := registrytest.Serve(t, img)
	runtimetest.RunEngine(t, func(t *testing.T) runtimetest.EngineFixture {
		return runtimetest.EngineFixture{
			Runtime: openRuntime(t, newOptions(t, d)), Image: probeImage, Users: true,
			RemoteImage: ref, Secret: secret,
		}
	})
}
