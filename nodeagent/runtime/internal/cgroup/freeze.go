//go:build linux

package cgroup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
	"time"
)

// Freeze suspends all processes below g, and waits until they have stopped. Unlike
// the cgroups library's, the wait ends with ctx.
func (g Group) Freeze(ctx context.Context) error {
	if !IsV2() && !exists("freezer", g.bases["freezer"]) {
		return errors.New("this machine has no freezer cgroup; mount it at /sys/fs/cgroup/freezer")
	}
	for {
		// On v1, writing again reaches the processes that a former attempt missed.
		status, frozen, err := g.setFreezer("FROZEN", "1")
		var text []byte
		if err == nil {
			text, err = os.ReadFile(status)
		}
		switch {
		case errors.Is(err, fs.ErrNotExist), strings.Contains(string(text), frozen):
			return nil
		case err == nil:
			err = context.Cause(ctx)
		}
		if err != nil {
			return fmt.Errorf("freeze cgroup %s: %w", g.Path, err)
		}
		time.Sleep(2 * time.Millisecond)
	}
}

// Thaw undoes Freeze.
func (g Group) Thaw() error {
	if _, _, err := g.setFreezer("THAWED", "0"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("thaw cgroup %s: %w", g.Path, err)
	}
	return nil
}

// setFreezer returns the file with the freezer's status, and what it has when frozen.
func (g Group) setFreezer(v1, v2 string) (status, frozen string, _ error) {
	if IsV2() {
		dir := path.Join(mountPoint, g.Path)
		return path.Join(dir, "cgroup.events"), "frozen 1", os.WriteFile(path.Join(dir, "cgroup.freeze"), []byte(v2), 0)
	}
	status = path.Join(mountPoint, "freezer", g.bases["freezer"], g.Path, "freezer.state")
	return status, "FROZEN", os.WriteFile(status, []byte(v1), 0)
}
