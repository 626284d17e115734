package git

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/writ-dev/writ/internal/atomicfile"
)

var patternSyntax = regexp.MustCompile(`[\\*?\[ ]`)

// Exclude keeps Git from adding a file or directory that holds secrets, and need not exist yet.
// Unless the path is ignored already or in no working tree, it lists it in .git/info/exclude,
// which is as local as the file.
func Exclude(ctx context.Context, path string) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}

	dir, _ := atomicfile.SplitExisting(filepath.Dir(path))
	name, _ := filepath.Rel(dir, path) // both are absolute

	prefix, err := runLocal(ctx, dir, nil, "rev-parse", "--show-prefix")
	if err != nil {
		return nil // there is no repository, or no Git
	}
	if _, err := runLocal(ctx, dir, nil, "check-ignore", "-q", "--no-index", "--", name); err == nil {
		return nil
	}

	list, err := runLocal(ctx, dir, nil, "rev-parse", "--path-format=absolute", "--git-path", "info/exclude")
	if err == nil {
		err = appendLine(list, "/"+patternSyntax.ReplaceAllString(prefix+filepath.ToSlash(name), `\$0`))
	}
	if err != nil {
		return fmt.Errorf("keep Git from adding %s: %w; add it to .gitignore, or choose a path outside the repository", path, err)
	}
	return nil
}

func appendLine(path, line string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}

	_, err = file.WriteString("\n" + line + "\n") // the last line may lack its end
	return errors.Join(err, file.Close())
}
