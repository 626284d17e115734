package devloop

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"

	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/published"
)

// LocateState returns the path of something that is kept between the runs of a project directory.
func LocateState(project, name string) (string, error) {
	base, err := host.StateDir()
	if err != nil {
		return "", err
	}

	project = host.ResolveDir(project)
	return filepath.Join(base, "projects", fmt.Sprintf("%s-%.8x", filepath.Base(project), sha256.Sum256([]byte(project))), name), nil
}

// OpenPorts returns the ports that earlier runs of a project have recorded in the named file.
func OpenPorts(ui *terminal.Printer, project, name string) *published.PortMemory {
	path, err := LocateState(project, name)
	if err != nil {
		ui.Step("warning", "the URLs may differ between runs: %v", err)
		return nil
	}
	return published.OpenPortMemory(path, func(message string) { ui.Step("warning", "%s", message) })
}
