// Command apicheck compares a module's exported API with a recorded baseline,
// using apidiff. It lists the additions, and fails on incompatible changes.
//
//	apicheck MODULE_DIR BASELINE          compare
//	apicheck -write MODULE_DIR BASELINE   record the API of a release
//
// With a baseline, the check needs neither Git history nor a second build.
package main

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

func main() {
	write := flag.Bool("write", false, "record the baseline instead of comparing with it")
	flag.Parse()
	if flag.NArg() != 2 {
		fmt.Fprintln(os.Stderr, "usage: apicheck [-write] MODULE_DIR BASELINE")
		os.Exit(2)
	}
	action := compareWithBaseline
	if *write {
		action = writeBaseline
	}
	module, err := loadModule(flag.Arg(0))
	if err == nil {
		err = action(module, flag.Arg(1))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "apicheck:", err)
		os.Exit(1)
	}
}

// loadModule returns the packages that other modules can import.
func loadModule(dir string) (*apidiff.Module, error) {
	list, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes | packages.NeedModule}, "./...")
	if err != nil {
		return nil, err
	}
	if len(list) == 0 || packages.PrintErrors(list) > 0 {
		return nil, fmt.Errorf("%s does not compile", dir)
	}
	module := &apidiff.Module{Path: list[0].Module.Path}
	for _, p := range list {
		if p.Name != "main" && !slices.Contains(strings.Split(p.PkgPath, "/"), "internal") {
			module.Packages = append(module.Packages, p.Types)
		}
	}
	return module, nil
}

func compareWithBaseline(module *apidiff.Module, path string) error {
	released, err := readBaseline(path)
	if err != nil {
		return fmt.Errorf("read %s: %w; if its format is outdated, run 'apicheck -write' on a checkout of the release", path, err)
	}

	var broken, added []string
	for _, c := range apidiff.ModuleChanges(&apidiff.Module{Path: module.Path, Packages: released}, module).Changes {
		if c.Compatible {
			added = append(added, c.Message)
		} else {
			broken = append(broken, c.Message)
		}
	}

	if len(added) > 0 {
		slices.Sort(added)
		fmt.Printf("%d additions, which must be kept for good once they are released:\n  %s\n", len(added), strings.Join(added, "\n  "))
	}
	if len(broken) > 0 {
		slices.Sort(broken)
		return fmt.Errorf("incompatible changes; keep a deprecated forwarder or add a new name instead:\n  %s", strings.Join(broken, "\n  "))
	}
	fmt.Printf("%d released packages are compatible\n", len(released))
	return nil
}
