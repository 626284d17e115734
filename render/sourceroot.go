package render

import (
	"os"
	"path/filepath"
)

// composeFiles are the default names of a Compose file.
var composeFiles = []string{"compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"}

// FindSourceRoot returns the directory whose files the images of the project in dir may
// be built from: the root of its Git repository, or without one the nearest directory
// with a Compose file, or else dir. dir is absolute, and need not exist.
func FindSourceRoot(dir string) string {
	if root, found := unbounded.findNearest(dir, repository); found {
		return root
	}

	for d := dir; d != filepath.Dir(d); d = filepath.Dir(d) {
		if unbounded.hasAny(d, composeFiles...) && !isGeneralDir(d) {
			return d
		}
	}
	return dir
}

// isGeneralDir reports whether dir holds unrelated projects, so that a Compose file in it
// says nothing about its subdirectories.
func isGeneralDir(dir string) bool {
	info, err := os.Stat(dir)
	if err != nil || info.Mode()&os.ModeSticky != 0 {
		return true
	}

	home, _ := os.UserHomeDir() // without one, there is nothing to compare
	homeInfo, err := os.Stat(home)
	return err == nil && os.SameFile(info, homeInfo)
}
