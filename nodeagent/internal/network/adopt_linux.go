package network

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"
)

// enterPinned moves the calling thread into the namespace that is mounted at
// path. Without one, as after a reboot, it creates a namespace and mounts it.
func enterPinned(path string) (adopted bool, err error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return false, err
	}
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = os.Create(path)
	}
	if err != nil {
		return false, err
	}
	defer file.Close()
	if err := unix.Setns(int(file.Fd()), unix.CLONE_NEWNET); !errors.Is(err, unix.EINVAL) {
		return true, os.NewSyscallError("enter network namespace "+path, err)
	}
	if err := createNamespace(); err != nil {
		return false, err
	}
	return false, os.NewSyscallError("mount network namespace at "+path, unix.Mount(threadNamespace, path, "", unix.MS_BIND, ""))
}

func removePin(path string) error {
	if err := unix.Unmount(path, unix.MNT_DETACH); err != nil {
		return fmt.Errorf("unmount %s: %w", path, err)
	}
	return os.Remove(path)
}

// adoptLinks reads the attached pods from the kernel, so there is no state file
// to lose: a link's alias is the pod's UID, and its MAC address holds the IP
// address. A link without an alias was never completed.
func (f *Fabric) adoptLinks() error {
	links, err := f.route.LinkList()
	if err != nil {
		return err
	}
	for _, link := range links {
		l := link.Attrs()
		if link.Type() != "veth" {
			continue
		}
		if l.Alias == "" {
			if err := f.removeLink(l.Name); err != nil {
				return err
			}
			continue
		}
		serial, _ := strconv.ParseUint(l.Name[1:], 16, 64)
		f.serial = max(f.serial, serial)
		a := &attachment{ip: netip.AddrFrom4([4]byte(l.HardwareAddr[2:])), name: l.Name, index: l.Index, unclaimed: true}
		f.pods[l.Alias], f.owner[a.ip] = a, l.Alias
	}
	return f.programSources()
}

// claimLink reports whether a pod is still attached from an earlier process. If
// the pod has a new namespace, its old link is removed.
func (f *Fabric) claimLink(p PodNet) (bool, error) {
	f.mu.Lock()
	a := f.pods[p.UID]
	found := a != nil && a.unclaimed
	if found {
		a.unclaimed = false
	}
	f.mu.Unlock()
	if !found {
		return false, nil
	}
	linked := false
	if err := inNamespace(p.NetNS, func() error {
		_, err := os.Stat("/proc/sys/net/ipv4/conf/" + podLink)
		linked = err == nil
		return nil
	}); err != nil {
		return false, err
	}
	if linked && a.ip == p.IP {
		return true, nil
	}
	return false, f.Detach(p.UID)
}

// Adopted reports whether Open found the network of an earlier process.
func (f *Fabric) Adopted() bool { return f.adopted }

// Prune detaches the pods for which keep returns false.
func (f *Fabric) Prune(keep func(uid string) bool) error {
	var errs []error
	for _, uid := range f.attached() {
		if keep(uid) {
			continue
		}
		if err := f.Detach(uid); !errors.Is(err, ErrNotAttached) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
