package watch

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// listTemplate prints the inputs of each package that is not in the module cache.
const listTemplate = `{{with .Module}}{{if or .Main (and .Replace (not .Replace.Version))}}dir {{$.Dir}}
file {{.GoMod}}
file {{.Dir}}/go.sum
{{range $.EmbedFiles}}file {{$.Dir}}/{{.}}
{{end}}{{end}}{{end}}`

// AddGoPackage adds the package in dir and the local packages that it imports. If go
// cannot list them, it returns false.
func (o *Options) AddGoPackage(ctx context.Context, dir string) bool {
	cmd := exec.CommandContext(ctx, "go", "list", "-e", "-deps", "-buildvcs=false", "-f", listTemplate, ".")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux")
	output, err := cmd.Output()
	for line := range strings.SplitSeq(string(output), "\n") {
		if path, ok := strings.CutPrefix(line, "dir "); ok {
			o.Dirs = append(o.Dirs, path)
		} else if path, ok := strings.CutPrefix(line, "file "); ok {
			o.Files = append(o.Files, filepath.Clean(path))
		}
	}
	return err == nil
}
