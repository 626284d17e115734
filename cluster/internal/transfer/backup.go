package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/section"
)

// WriteBackup writes at least one section for each volume of a state. The last one
// counts, and has an error if the volume could not be copied.
func (t Volumes) WriteBackup(ctx context.Context, out *section.Writer, state store.Snapshot) error {
	byNode := map[string][]string{}
	for _, v := range ListVolumes(state) {
		byNode[volume.NodeName(v)] = append(byNode[volume.NodeName(v)], v.Name)
	}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		failures := map[string]string{}
		for _, name := range byNode[node] {
			failures[name] = ""
		}
		err := t.relayVolumes(ctx, out, node, failures)
		if err := cmp.Or(out.Err(), ctx.Err()); err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(failures)) {
			trailer := section.Trailer{Error: failures[name]}
			if v, getErr := t.getVolume(ctx, name); apierrors.IsNotFound(getErr) || getErr == nil && volume.ShouldDelete(v) {
				trailer = section.Trailer{Absent: true, Warning: "it was deleted during the backup"}
			} else if err != nil || trailer.Error == "" {
				trailer.Error = cmp.Or(err, errors.New("its node did not send it")).Error()
			}
			if trailer.Error == "" || trailer.Error != failures[name] {
				_ = out.Begin(section.Header{Kind: section.Volume, Name: name}) // End repeats an error.
				if err := out.End(trailer); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// relayVolumes copies the volumes in pending from a node. It removes those that
// succeed, and gives the others their error. A node can send no other volume.
func (t Volumes) relayVolumes(ctx context.Context, out *section.Writer, node string, pending map[string]string) error {
	body, err := t.Agents.OpenVolumes(ctx, node, slices.Sorted(maps.Keys(pending)), false)
	if err != nil {
		return err
	}
	defer body.Close()
	for in := section.NewReader(body); ; {
		h, err := in.Next()
		if _, wanted := pending[h.Name]; err == io.EOF {
			return nil
		} else if err != nil {
			return explainInterruption(node, err)
		} else if !wanted || h.Kind != section.Volume {
			return fmt.Errorf("node %s sent %q, which was not requested", node, h.Name)
		}
		h.Time = time.Now().UTC().Truncate(time.Second)
		_ = out.Begin(h) // End repeats an error.
		_, _ = in.WriteTo(out)
		if out.Err() != nil {
			return out.Err()
		}
		trailer, err := in.Finish()
		if err != nil {
			trailer.Error = explainInterruption(node, err).Error()
		}
		if pending[h.Name] = trailer.Error; trailer.Error == "" {
			delete(pending, h.Name)
		}
		if err := out.End(trailer); err != nil {
			return err
		}
	}
}

func explainInterruption(node string, err error) error {
	return fmt.Errorf("the transfer from node %s was interrupted (%w); check its agent", node, err)
}
