// Package backups runs writ backup and writ restore: schedules, retention, the
// record that writ status reads, and putting volumes back into a cluster.
package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/schedule"
	"github.com/writ-dev/writ/internal/seal"
)

// Options are the argument and the flags of writ backup.
type Options struct {
	Path, KeyFile string
	Volumes       bool
	Schedule      string
	Keep          api.BackupRetention
}

func (o Options) prunes() bool { return o.Keep != api.BackupRetention{} }

type job struct {
	Options
	ui     *terminal.Printer
	client *client.Client
	report func(server.BackupInfo) error
	now    func() time.Time
	target location
	// identity is set if the target is a directory.
	identity api.BackupSchedule
	// schedule is nil for a single backup.
	schedule *schedule.Schedule
}

// Run makes one backup, or with a schedule continues until ctx ends. It calls report
// for each backup that it has saved, also an incomplete one.
func Run(ctx context.Context, ui *terminal.Printer, c *client.Client, o Options, report func(server.BackupInfo) error) error {
	j := &job{Options: o, ui: ui, client: c, report: report, now: time.Now}
	if err := j.prepare(); err != nil {
		return err
	}

	if j.target.bucket == "" {
		if err := git.Exclude(ctx, j.Path); err != nil {
			return err
		}
	}

	if j.schedule == nil {
		return explainForbidden(j.runOnce(ctx))
	}
	s := scheduler{job: j}
	return s.run(ctx)
}

func explainForbidden(err error) error {
	if apierrors.IsForbidden(err) {
		return fmt.Errorf("%w; a backup needs admin.kubeconfig, or a login with cluster-admin in all namespaces", err)
	}
	return err
}

func (j *job) prepare() (err error) {
	if j.target, err = parseLocation(j.Path); err != nil {
		return err
	}

	switch {
	case j.Path == "-" || j.Path == "":
		return terminal.UsageError("FILE must name a file, because the backup is read back to verify it")
	case j.Volumes && j.KeyFile == "":
		return terminal.UsageError("--volumes needs --key-file; create a key with 'writ key new backup.key', and store it apart from the backups")
	case j.target.bucket != "" && j.KeyFile == "":
		return terminal.UsageError("a backup to S3 needs --key-file; create a key with 'writ key new backup.key', and store it apart from the backups")
	case min(j.Keep.Last, j.Keep.Daily, j.Keep.Weekly, j.Keep.Monthly) < 0:
		return terminal.UsageError("--keep must not be negative, nor must --keep-daily, --keep-weekly or --keep-monthly")
	case !j.target.isDir && (j.prunes() || j.Schedule != ""):
		return terminal.Usagef("--keep and --schedule need a directory; write %s/ to create one", j.Path)
	}
	if j.Schedule != "" {
		if j.schedule, err = schedule.Parse(j.Schedule, "UTC"); err != nil {
			return terminal.Usagef("--schedule %q: %v; use a cron schedule such as '30 2 * * *' or @daily", j.Schedule, err)
		} else if j.schedule.Next(time.Now()).IsZero() {
			return terminal.Usagef("--schedule %q names a date that never comes", j.Schedule)
		}
	}
	if j.KeyFile != "" {
		if _, err := seal.OpenFile(j.KeyFile); err != nil {
			return err
		}
	}
	return j.prepareTarget()
}

// prepareTarget leaves the check of a bucket to each backup, so that a failure is recorded
// and repeated.
func (j *job) prepareTarget() (err error) {
	isLocal := j.target.bucket == ""
	switch {
	case isLocal && j.target.isDir:
		if err := atomicfile.MkdirAll(j.Path, atomicfile.Options{Mode: 0o700}); err != nil {
			return fmt.Errorf("no backup was started, because the directory %s cannot be created: %w; choose a directory that you can write to", j.Path, err)
		}
	case isLocal:
		err = server.BackupFile{Path: j.Path}.CheckReplaceable()
	}

	if err == nil && j.target.isDir {
		j.identity, err = j.identify()
	}
	return err
}

// runOnce makes a manual backup.
func (j *job) runOnce(ctx context.Context) error {
	outcome := j.backUp(ctx)
	if ctx.Err() != nil || apierrors.IsForbidden(outcome.err) {
		return outcome.err
	}

	if err := j.recordManual(ctx, outcome); err != nil && outcome.info.File != "" {
		j.ui.Warnf("'writ status' will not show this backup: %v", err)
	}
	return j.reportResult(outcome)
}

func (j *job) reportResult(outcome result) error {
	if outcome.info.File == "" {
		return outcome.err
	}
	return errors.Join(j.report(outcome.info), outcome.err)
}

// backUp saves a backup, and then prunes its directory.
func (j *job) backUp(ctx context.Context) result {
	dir, err := j.openDirectory(ctx)
	if err != nil {
		return result{err: explainSaveError(ctx, server.BackupInfo{}, err)}
	}

	info, err := j.save(ctx, dir)
	outcome := result{info: info, isComplete: err == nil, err: explainSaveError(ctx, info, err)}
	if info.File != "" && j.prunes() {
		if err := j.prune(ctx, dir, info.File); err != nil {
			outcome.err = errors.Join(outcome.err, fmt.Errorf("the backup is saved, but the pruning failed: %w", err))
		}
	}
	return outcome
}

func explainSaveError(ctx context.Context, info server.BackupInfo, err error) error {
	switch {
	case err != nil && info.File == "" && ctx.Err() != nil:
		return ctx.Err()
	case atomicfile.IsDiskFull(err):
		return fmt.Errorf("%w; free space there, or choose another place. Earlier backups are untouched", err)
	}
	return err
}

// openDirectory sets only the storage if the target is a single file.
func (j *job) openDirectory(ctx context.Context) (directory, error) {
	store, err := j.target.openStorage(j.ui)
	if err != nil || !j.target.isDir {
		return directory{store: store}, err
	}

	system, err := j.client.Get(ctx, api.Namespace.Key("", metav1.NamespaceSystem))
	if err != nil {
		return directory{}, err
	}
	return directory{store, j.target.path, fmt.Sprintf("%.8s", system.Meta().UID)}, nil
}

// save returns both results for an incomplete backup, which replaces no complete one.
func (j *job) save(ctx context.Context, dir directory) (info server.BackupInfo, err error) {
	request := saveRequest{open: j.client.OpenBackup, keyFile: j.KeyFile, withVolumes: j.Volumes}
	if j.Volumes {
		request.open = printNotices(j.ui, j.client.OpenBackupWithVolumes)
	}

	if j.target.isDir {
		request.paths, err = dir.chooseNames(ctx, j.Volumes, j.now())
	} else {
		request.paths = j.chooseFileNames()
	}
	if err != nil {
		return info, err
	}

	info, err = dir.store.save(ctx, request)
	if err == nil && j.Volumes {
		err = checkVolumes(info)
	}
	return info, err
}

func (j *job) prune(ctx context.Context, dir directory, saved string) error {
	keep, err := j.readRetention(ctx)
	if err != nil {
		return err
	}

	deleted, err := dir.prune(ctx, saved, keep)
	for _, path := range deleted {
		j.ui.Step("deleted", "%s", path)
	}
	return err
}

func (j *job) chooseFileNames() targetPaths {
	file := j.target.path
	if j.target.bucket == "" && j.Volumes {
		if target, err := filepath.EvalSymlinks(file); err == nil { // The rename must keep a link.
			file = target
		}
	}
	return targetPaths{complete: file, incomplete: file + "." + kindIncomplete}
}

// checkVolumes returns an error if a backup lacks any volume.
func checkVolumes(info server.BackupInfo) error {
	if !info.HasVolumes {
		return errors.New("the backup has no volumes")
	}

	var failures []string
	for _, v := range info.Volumes {
		if isOmitted(v) {
			failures = append(failures, describe(v)+": "+terminal.Sanitize(v.Error))
		}
	}
	if len(failures) > 0 {
		return fmt.Errorf("the backup is incomplete:\n  %s", strings.Join(failures, "\n  "))
	}
	return nil
}

// explainingReader tells a failure of the server from one of the file.
type explainingReader struct{ io.Reader }

func (r explainingReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	if err != nil && err != io.EOF {
		err = fmt.Errorf("the transfer from the server was interrupted (%v); try again", err)
	}
	return n, err
}
