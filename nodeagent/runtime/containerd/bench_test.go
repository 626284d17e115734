//go:build linux

package containerd_test

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	ctr "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/contrib/seccomp"
	"github.com/containerd/containerd/v2/core/mount"
	"github.com/containerd/containerd/v2/pkg/cio"
	"github.com/containerd/containerd/v2/pkg/namespaces"
	"github.com/containerd/containerd/v2/pkg/oci"

	"github.com/writ-dev/writ/nodeagent/runtime/containerd/containerdtest"
)

// BenchmarkPodStart alternates between a pod with one container and a container
// that containerd's client starts with the same image and seccomp profile.
func BenchmarkPodStart(b *testing.B) {
	d := containerdtest.Start(b)
	o := newOptions(b, d)
	r := openRuntime(b, o)
	ctx := namespaces.WithNamespace(b.Context(), filepath.Base(d.Dir))
	defer os.Remove("/run/containerd/runc/" + filepath.Base(d.Dir))
	client, err := ctr.New(d.Socket)
	check(b, err)
	defer client.Close()
	root, err := o.Images.Unpack(ctx, probeImage)
	check(b, err)
	var writ, bare time.Duration
	for b.Loop() {
		id, begin := rand.Text(), time.Now()
		check(b, startPod(ctx, r, id, o.Dir))
		writ += time.Since(begin)
		check(b, r.RemoveSandbox(ctx, id))

		begin = time.Now()
		c, err := client.NewContainer(ctx, id, ctr.WithNewSpec(oci.WithProcessArgs(root.Config.Entrypoint[0], "sleep:1h"),
			oci.WithCgroup(d.CgroupParent+"/"+id), seccomp.WithDefaultProfile()))
		check(b, err)
		task, err := c.NewTask(ctx, cio.NullIO, ctr.WithRootFS([]mount.Mount{{Type: "overlay", Source: "overlay",
			Options: []string{"lowerdir=" + root.Layers[0], "upperdir=" + b.TempDir(), "workdir=" + b.TempDir(), "volatile"}}}))
		check(b, err)
		check(b, task.Start(ctx))
		bare += time.Since(begin)
		_, err = task.Delete(ctx, ctr.WithProcessKill)
		check(b, errors.Join(err, c.Delete(ctx)))
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(writ.Seconds()*1000/float64(b.N), "writ-ms")
	b.ReportMetric(bare.Seconds()*1000/float64(b.N), "bare-ms")
	b.ReportMetric(float64(writ)/float64(bare), "writ/bare")
}
