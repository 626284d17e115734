package localcluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/devloop"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/project"
)

// The file that writ up puts into a data directory that it has created.
const (
	ignoreFile = ".gitignore"
	ignoreText = "*\n"
)

// locateKeptData returns the directory in which an environment's data is kept without --data.
func locateKeptData(p *project.Project, environment string) (string, error) {
	name := "data"
	if environment != "" {
		name += "-" + url.PathEscape(environment)
	}
	return devloop.LocateState(p.Dir, name)
}

// prepareData carries out --reset, and sets o.Data, except for a run with a command.
func (o *Options) prepareData(ui *terminal.Printer, p *project.Project, environment string) (err error) {
	if o.Reset {
		if err := deleteData(ui, p, environment, o.Data); err != nil {
			return err
		}
	}

	if o.Data == "" && o.Command == nil {
		if o.Data, err = locateKeptData(p, environment); err != nil {
			return err
		}
		if err := os.MkdirAll(filepath.Dir(o.Data), 0o700); err != nil {
			return fmt.Errorf("create the state directory: %w", err)
		}
	}

	entries, _ := os.ReadDir(o.Data) // the server reports a directory that it cannot use
	o.isResumed = len(entries) > 0
	return nil
}

// deleteSelectedData is writ up --delete-data. It needs no documents, so the project may be broken.
func deleteSelectedData(ctx context.Context, ui *terminal.Printer, p *project.Project, given string) error {
	devloop.SelectEnvironment(ui, p)
	if err := p.DiscoverEnvironments(ctx); err != nil {
		return err
	}
	e, err := p.Environment()
	if err != nil {
		return err
	}
	return deleteData(ui, p, e.Name, given)
}

// deleteData deletes the directory that --data has given, or else the environment's kept data.
func deleteData(ui *terminal.Printer, p *project.Project, environment, given string) (err error) {
	dir := given
	if given == "" {
		if dir, err = locateKeptData(p, environment); err != nil {
			return err
		}
	}

	entries, err := os.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist) || (err == nil && len(entries) == 0):
		ui.Step("reset", "there is no data in %s", dir)
		return nil
	case err != nil:
		return fmt.Errorf("delete the data: %w", err)
	case given != "" && !isCreatedByUp(dir):
		return fmt.Errorf("nothing was deleted: 'writ up' has not created %s, which may hold other files; delete it yourself, or choose another directory with --data", dir)
	}

	if lock, err := os.Open(filepath.Join(dir, "raft", "lock")); err == nil {
		defer lock.Close()
		if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
			return fmt.Errorf("nothing was deleted: a running cluster uses %s; stop it first", dir)
		}
	}
	if err := host.RemoveTree(filepath.Clean(dir)); err != nil {
		return fmt.Errorf("delete the data: %w; remove %s as root", err, dir)
	}
	ui.Step("reset", "deleted the data in %s", dir)
	return nil
}

func isCreatedByUp(dir string) bool {
	info, err := os.Lstat(filepath.Clean(dir))
	if err != nil || !info.IsDir() {
		return false
	}

	for _, name := range []string{"raft", "admin.kubeconfig"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			return false
		}
	}
	text, err := os.ReadFile(filepath.Join(dir, ignoreFile))
	return err == nil && string(text) == ignoreText
}

// suggestReset adds --reset to the fixes of an error that the data of an earlier run may cause.
func (o Options) suggestReset(err error) error {
	if err == nil || !o.isResumed || errors.Is(err, context.Canceled) {
		return err
	}

	list := slices.Clone(diag.From(err))
	last := &list[len(list)-1]
	if last.Hint != "" {
		last.Hint += "; or, "
	}
	last.Hint += "if the data of an earlier run is the cause, delete all of it by adding --reset to 'writ up'"
	return list
}
