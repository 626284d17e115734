package inspect

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/terminal"
)

// FindPods resolves POD, pod/POD or a workload's KIND/NAME to pods.
func FindPods(ctx context.Context, c api.Client, namespace, target string) ([]*corev1.Pod, error) {
	kind, name, ok := strings.Cut(target, "/")
	if !ok {
		kind, name = "pod", target
	}
	kinds, _, err := ParseResources([]string{kind})
	if err != nil {
		return nil, err
	}
	o, err := c.Get(ctx, kinds[0].Key(namespace, name))
	if err != nil {
		return nil, err
	}
	if kinds[0].Kind == api.Pod.Kind {
		pod, err := api.Decode[corev1.Pod](o)
		return []*corev1.Pod{pod}, err
	}
	owned, err := listOwnedPods(ctx, c, o)
	if err == nil && len(owned) == 0 {
		err = fmt.Errorf("%s has no pods", o.Key())
	}
	return owned, err
}

// listOwnedPods lists the pods that o controls, directly or through ReplicaSets or Jobs.
func listOwnedPods(ctx context.Context, c api.Client, o object.Object) ([]*corev1.Pod, error) {
	owners := map[string]bool{o.Meta().UID: true}
	for _, k := range []api.Kind{api.ReplicaSet, api.Job} {
		between, err := c.List(ctx, k, api.ListOptions{Namespace: o.Namespace()})
		if err != nil {
			return nil, err
		}
		for _, b := range between.Items {
			if r := b.Controller(); r != nil && owners[r.UID] {
				owners[b.Meta().UID] = true
			}
		}
	}
	list, err := c.List(ctx, api.Pod, api.ListOptions{Namespace: o.Namespace()})
	if err != nil {
		return nil, err
	}
	var pods []*corev1.Pod
	for _, p := range list.Items {
		if r := p.Controller(); r != nil && owners[r.UID] {
			pod, err := api.Decode[corev1.Pod](p)
			if err != nil {
				return nil, err
			}
			pods = append(pods, pod)
		}
	}
	return pods, nil
}

// StreamLogs prints container logs line by line, with a prefix if there are several.
func StreamLogs(ctx context.Context, ui *terminal.Printer, c *client.Client, pods []*corev1.Pod, o client.LogOptions) error {
	type source struct{ namespace, pod, container string }
	var sources []source
	for _, p := range pods {
		for _, ct := range p.Spec.Containers {
			if o.Container == "" || o.Container == ct.Name {
				sources = append(sources, source{p.Namespace, p.Name, ct.Name})
			}
		}
	}
	if len(sources) == 0 {
		return fmt.Errorf("no container named %q", o.Container)
	}
	var mu sync.Mutex
	g, ctx := errgroup.WithContext(ctx)
	for _, s := range sources {
		prefix := ""
		if len(sources) > 1 {
			prefix = terminal.Paint(ui.Color, terminal.Dim, s.pod+"/"+s.container+" ")
		}
		g.Go(func() error {
			o := o
			o.Container = s.container
			r, err := c.Logs(ctx, s.namespace, s.pod, o)
			if err != nil {
				return err
			}
			defer r.Close()
			return copyLines(ui.Out, r, prefix, &mu)
		})
	}
	if err := g.Wait(); err != nil && !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

func copyLines(w io.Writer, r io.Reader, prefix string, mu *sync.Mutex) error {
	br := bufio.NewReaderSize(r, 64<<10)
	for {
		line, err := br.ReadString('\n')
		if line != "" {
			if !strings.HasSuffix(line, "\n") {
				line += "\n"
			}
			mu.Lock()
			_, werr := io.WriteString(w, prefix+line)
			mu.Unlock()
			if werr != nil {
				return werr
			}
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
