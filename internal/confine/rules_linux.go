package confine

import (
	"debug/elf"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// listRules returns what an executable may use when it works in dir. It grants no
// whole prefix such as /usr or /opt, which can hold checkouts and data directories.
func listRules(executable, dir string) []rule {
	var rules []rule
	grant := func(access uint64, paths ...string) {
		for _, path := range paths {
			if filepath.IsAbs(path) {
				rules = append(rules, rule{path, access})
			}
		}
	}
	if absolute, err := filepath.Abs(dir); err == nil {
		grant(accessOwn, absolute)
	}
	grant(accessEdit, os.DevNull)
	grant(accessRead, "/dev/urandom", "/usr/share/zoneinfo", "/etc/zoneinfo")
	grant(accessRun, executable)
	grant(accessRun, filepath.SplitList(os.Getenv(pathsVariable))...)

	libraries := []string{"/etc/ld.so.cache", "/lib", "/lib64", "/usr/lib", "/usr/lib64", "/usr/local/lib"}
	stores := []string{"/nix/store", "/gnu/store"} // where even compiled programs are wrappers
	switch loader, searched, err := inspectELF(executable); {
	case err != nil: // a script needs its interpreter and the usual commands
		grant(accessRun, slices.Concat(libraries, stores, []string{"/bin", "/usr/bin", "/usr/local/bin", "/usr/libexec"})...)
	case loader != "":
		grant(accessRead, slices.Concat(libraries, searched)...)
		grant(accessRun, append(stores, loader)...)
	}
	return rules
}

// inspectELF returns an executable's dynamic loader, or "" if it is static, and the
// directories that it names for libraries.
func inspectELF(executable string) (loader string, searched []string, err error) {
	if executable, err = filepath.EvalSymlinks(executable); err != nil {
		return "", nil, err
	}
	f, err := elf.Open(executable)
	if err != nil {
		return "", nil, err
	}
	defer f.Close()
	for _, p := range f.Progs {
		if p.Type == elf.PT_INTERP {
			name, err := io.ReadAll(p.Open())
			if err != nil {
				return "", nil, err
			}
			loader = strings.TrimRight(string(name), "\x00")
		}
	}
	origin := strings.NewReplacer("$ORIGIN", filepath.Dir(executable), "${ORIGIN}", filepath.Dir(executable))
	for _, tag := range []elf.DynTag{elf.DT_RPATH, elf.DT_RUNPATH} {
		lists, _ := f.DynString(tag) // without them, the system's libraries may do
		for _, list := range lists {
			searched = append(searched, filepath.SplitList(origin.Replace(list))...)
		}
	}
	return loader, searched, nil
}
