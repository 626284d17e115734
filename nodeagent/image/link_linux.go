package image

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/containerd/continuity/sysx"
	"golang.org/x/sys/unix"
)

// linkTree fills the empty directory to with copies of the directories below from, and with hard
// links to everything else. Its error is an errCannotShare unless ctx has ended.
func linkTree(ctx context.Context, from, to string) error {
	err := linkEntries(ctx, from, to)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errCannotShare, err)
	}
	return nil
}

func linkEntries(ctx context.Context, from, to string) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}

	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := os.Open(to)
	if err != nil {
		return err
	}
	defer target.Close()

	entries, err := source.ReadDir(0)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		name := entry.Name()
		if entry.IsDir() {
			err = linkDir(ctx, filepath.Join(from, name), filepath.Join(to, name))
		} else {
			err = unix.Linkat(int(source.Fd()), name, int(target.Fd()), name, 0)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// linkDir sets the attributes last, because the entries would inherit some and change the time.
func linkDir(ctx context.Context, from, to string) error {
	var stat unix.Stat_t
	if err := unix.Lstat(from, &stat); err != nil {
		return err
	}
	if err := os.Mkdir(to, 0o700); err != nil {
		return err
	}
	if err := linkEntries(ctx, from, to); err != nil {
		return err
	}

	return errors.Join(
		unix.Lchown(to, int(stat.Uid), int(stat.Gid)),
		copyXattrs(from, to),
		unix.Chmod(to, stat.Mode&^unix.S_IFMT),
		unix.UtimesNano(to, []unix.Timespec{stat.Atim, stat.Mtim}),
	)
}

func copyXattrs(from, to string) error {
	names, err := sysx.LListxattr(from)
	if err != nil && !errors.Is(err, unix.ENOTSUP) {
		return err
	}

	for _, name := range names {
		if name == "security.selinux" {
			continue // the host sets it
		}

		value, err := sysx.LGetxattr(from, name)
		if err != nil {
			return err
		}
		if err := unix.Lsetxattr(to, name, value, 0); err != nil {
			return err
		}
	}
	return nil
}
