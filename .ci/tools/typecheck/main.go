// Command typecheck reports the compile errors of a package on other platforms. It
// checks the source without generating code, so it is much faster than a cold build.
//
//	typecheck DIR OS/ARCH...
package main

import (
	"fmt"
	"log"
	"os"
	"strings"

	"golang.org/x/tools/go/packages"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 3 {
		log.Fatal("usage: typecheck DIR OS/ARCH...")
	}
	for _, platform := range os.Args[2:] {
		if err := checkPlatform(os.Args[1], platform); err != nil {
			log.Fatalf("typecheck %s: %v", platform, err)
		}
	}
}

func checkPlatform(dir, platform string) error {
	goos, goarch, _ := strings.Cut(platform, "/")
	list, err := packages.Load(&packages.Config{
		Dir: dir,
		Env: append(os.Environ(), "CGO_ENABLED=0", "GOOS="+goos, "GOARCH="+goarch),
		// With NeedDeps, dependencies are read from source instead of being compiled.
		Mode: packages.NeedImports | packages.NeedDeps | packages.NeedTypes | packages.NeedSyntax,
	}, ".")
	if err != nil {
		return err
	}
	if count := packages.PrintErrors(list); count > 0 {
		return fmt.Errorf("%d errors", count)
	}
	return nil
}
