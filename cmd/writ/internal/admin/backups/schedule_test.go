package backups

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/backuprecord"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/schedule"
	"github.com/writ-dev/writ/internal/seal"
)

// scheduleLab runs schedules against a real server, on a fake clock.
type scheduleLab struct {
	*bucketLab
	now time.Time
	// saved has every complete backup that was ever made, the oldest first.
	saved []savedBackup
	// attempts counts the backups that were saved, complete or not.
	attempts int
}

type savedBackup struct {
	path string
	time time.Time
}

func newScheduleLab(t *testing.T) *scheduleLab {
	return &scheduleLab{bucketLab: newBucketLab(t), now: time.Date(2030, 1, 1, 10, 0, 0, 0, time.UTC)}
}

func (l *scheduleLab) newJob(o Options) *job {
	o.KeyFile = l.keyFile
	j := &job{Options: o, ui: &terminal.Printer{Err: io.Discard}, client: l.cluster, now: func() time.Time { return l.now }}
	j.report = func(info server.BackupInfo) error {
		l.attempts++
		if !o.Volumes || checkVolumes(info) == nil {
			l.saved = append(l.saved, savedBackup{info.File, l.now})
		}
		return nil
	}
	check(l.t, j.prepare())
	return j
}

// start runs the first step of a new process.
func (l *scheduleLab) start(o Options) *scheduler {
	s := &scheduler{job: l.newJob(o)}
	_, _ = s.step(l.t.Context()) // The tests read failures from the record.
	return s
}

func (l *scheduleLab) listProblems() (problems []string) {
	records, err := backuprecord.Read(l.t.Context(), l.cluster)
	check(l.t, err)

	report := health.Evaluate(health.Facts{Now: l.now, Backup: &records.Summary, BackupSchedules: records.Schedules})
	for _, p := range report.Problems {
		if p.Code == "BackupFailed" || p.Code == "BackupOverdue" {
			problems = append(problems, p.Code+" "+p.Subject)
		}
	}
	return problems
}

func (l *scheduleLab) expectProblems(want ...string) {
	l.t.Helper()
	if got := l.listProblems(); !slices.Equal(got, want) {
		l.t.Errorf("got the problems %q, want %q", got, want)
	}
}

// setVolumeLost adds or removes a volume whose node is absent, which makes backups incomplete.
func (l *scheduleLab) setVolumeLost(isLost bool) {
	v := &corev1.PersistentVolume{Name: "lost", Spec: corev1.PersistentVolumeSpec{
		AccessModes:            []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Capacity:               corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")},
		NodeAffinity:           volume.NodeAffinity("absent"),
		PersistentVolumeSource: corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: volume.PathPrefix + "lost"}},
	}}
	operation, err := controller.CreateOperation(api.PersistentVolume, v)
	check(l.t, err)

	if !isLost {
		operation = controller.DeleteOperation(operation.Object)
	}
	_, err = l.cluster.Transact(l.t.Context(), api.Transaction{Operations: []api.Operation{operation}})
	check(l.t, err)

	for !isLost { // The volume has a finalizer.
		if _, err := l.cluster.Get(l.t.Context(), operation.Object.Key()); err != nil {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// service is a schedule as an outside observer knows it.
type service struct {
	options Options
	// process is nil while the service is stopped.
	process  *scheduler
	wakeTime time.Time
	subject  string
	// hasFailed says that the last attempt of the schedule itself has failed.
	hasFailed bool
}

func (l *scheduleLab) listSavedIn(dir string) []savedBackup {
	return slices.DeleteFunc(slices.Clone(l.saved), func(b savedBackup) bool { return !strings.HasPrefix(b.path, dir) })
}

// findDue returns the first scheduled time after the newest complete backup of a service's directory.
func (l *scheduleLab) findDue(s *service) time.Time {
	table, err := schedule.Parse(s.options.Schedule, "UTC")
	check(l.t, err)

	saved := l.listSavedIn(s.options.Path)
	return table.Next(saved[len(saved)-1].time)
}

func (l *scheduleLab) wake(s *service) {
	before := len(l.saved)
	wakeTime, err := s.process.step(l.t.Context())
	s.wakeTime = wakeTime
	if err != nil || len(l.saved) > before {
		s.hasFailed = err != nil
	}
}

func (l *scheduleLab) restart(s *service) {
	isDue := s.hasFailed || !l.findDue(s).After(l.now)
	before := l.attempts
	s.process = &scheduler{job: l.newJob(s.options)}
	l.wake(s)

	if madeBackup := l.attempts > before; madeBackup != isDue {
		l.t.Fatalf("%s: a restart of %s made a backup: %t; one was due: %t", l.now, s.subject, madeBackup, isDue)
	}
}

// pass moves the clock, and wakes the running services on the way.
func (l *scheduleLab) pass(d time.Duration, services []*service) {
	end := l.now.Add(d)
	for {
		var first *service
		for _, s := range services {
			if s.process != nil && !s.wakeTime.After(end) && (first == nil || s.wakeTime.Before(first.wakeTime)) {
				first = s
			}
		}
		if first == nil {
			l.now = end
			return
		}

		l.now = first.wakeTime
		l.wake(first)
	}
}

// listPromised computes from the whole history what a retention must have kept.
func listPromised(history []savedBackup, o Options) (paths []string) {
	const day = 24 * time.Hour
	for _, b := range history[max(0, len(history)-max(1, o.Keep.Last)):] {
		paths = append(paths, b.path)
	}

	// The zero time is a Monday.
	for length, count := range map[time.Duration]int{day: o.Keep.Daily, 7 * day: o.Keep.Weekly} {
		firsts := slices.CompactFunc(slices.Clone(history), func(a, b savedBackup) bool { return a.time.Truncate(length).Equal(b.time.Truncate(length)) })
		for _, b := range firsts[max(0, len(firsts)-count):] {
			paths = append(paths, b.path)
		}
	}
	return paths
}

func (l *scheduleLab) checkService(s *service, problems []string) {
	for _, path := range listPromised(l.listSavedIn(s.options.Path), s.options) {
		if _, err := os.Stat(path); err != nil {
			l.t.Fatalf("%s: a promised backup is gone: %v", l.now, err)
		}
	}

	isOverdue := slices.Contains(problems, "BackupOverdue "+s.subject)
	if isLate := l.now.Sub(l.findDue(s)) > 2*time.Hour; isLate && !isOverdue {
		l.t.Fatalf("%s: the %s is late, but the problems are %q", l.now, s.subject, problems)
	}
	if s.process != nil && !s.hasFailed && isOverdue {
		l.t.Fatalf("%s: the %s works, but is overdue", l.now, s.subject)
	}
	if slices.Contains(problems, "BackupFailed "+s.subject) != s.hasFailed {
		l.t.Fatalf("%s: the %s has failed: %t, but the problems are %q", l.now, s.subject, s.hasFailed, problems)
	}
}

func TestSchedulesKeepTheirPromises(t *testing.T) {
	seeds := 2
	if os.Getenv("WRIT_FULL") != "" {
		seeds = 20
	}

	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { runScheduleHistory(t, rand.New(rand.NewPCG(seed, 1))) })
	}
}

func runScheduleHistory(t *testing.T, random *rand.Rand) {
	l := newScheduleLab(t)
	services := []*service{
		{options: Options{Path: t.TempDir() + "/", Volumes: true, Schedule: "@daily", Keep: api.BackupRetention{Daily: 3, Weekly: 2}}},
		{options: Options{Path: t.TempDir() + "/", Volumes: true, Schedule: "30 2,14 * * *", Keep: api.BackupRetention{Last: 2, Daily: 2}}},
	}
	for _, s := range services {
		s.process = &scheduler{job: l.newJob(s.options)}
		s.subject = backuprecord.Describe(s.process.identity)
		l.wake(s)
	}

	isLost := false
	seen := map[string]int{}
	for range 120 {
		s := services[random.IntN(len(services))]
		switch action := random.IntN(12); {
		case action < 4:
			l.pass(time.Duration(1+random.IntN(30*60))*time.Minute, services)
		case action < 7:
			l.restart(s)
		case action < 8:
			s.process = nil
		case action < 9: // The process is killed after it has saved a backup.
			killed := l.newJob(s.options)
			_ = killed.reportResult(killed.backUp(t.Context()))
			s.process = nil
		case action < 11:
			manual := Options{Path: s.options.Path, Volumes: true, Keep: api.BackupRetention{Last: random.IntN(2)}}
			_ = l.newJob(manual).runOnce(t.Context()) // It fails while the volume is lost.
		}
		if isLost && random.IntN(3) == 0 || random.IntN(12) == 0 {
			isLost = !isLost
			l.setVolumeLost(isLost)
		}

		problems := l.listProblems()
		for _, s := range services {
			l.checkService(s, problems)
			for _, code := range []string{"BackupFailed", "BackupOverdue"} {
				if slices.Contains(problems, code+" "+s.subject) {
					seen[code]++
				}
			}
		}
	}
	if len(seen) < 2 {
		t.Errorf("the history is too simple: it had only the problems %v", seen)
	}

	for _, s := range services {
		for _, path := range slices.Compact(slices.Sorted(slices.Values(listPromised(l.listSavedIn(s.options.Path), s.options)))) {
			_, err := l.restore(path, filepath.Join(t.TempDir(), "data"))
			check(t, err)
		}

		files, err := filepath.Glob(s.options.Path + "*.full.backup")
		check(t, err)
		if made := len(l.listSavedIn(s.options.Path)); len(files) > made/2 {
			t.Errorf("%d of %d backups are left", len(files), made)
		}
	}
}

func TestRetiredScheduleIsNoProblem(t *testing.T) {
	l := newScheduleLab(t)
	l.fault.Store(&fault{isAny, refuse(403, "AccessDenied")})
	s := l.start(Options{Path: testDir, Volumes: true, Schedule: "@daily"})

	check(t, l.newJob(Options{Path: filepath.Join(t.TempDir(), "manual.backup")}).runOnce(t.Context()))
	l.now = l.now.Add(3 * time.Hour)
	subject := backuprecord.Describe(s.identity)
	l.expectProblems("BackupFailed "+subject, "BackupOverdue "+subject)

	id := backuprecord.ID(s.identity)
	expectFailure(t, Retire(t.Context(), s.ui, l.cluster, "typo"), id+"  "+subject)
	check(t, Retire(t.Context(), s.ui, l.cluster, id))
	l.expectProblems()
}

func (l *scheduleLab) damageRecord(name string) {
	o, err := l.cluster.Get(l.t.Context(), api.ConfigMap.Key(metav1.NamespaceSystem, name))
	check(l.t, err)

	record, err := api.Decode[corev1.ConfigMap](o)
	check(l.t, err)

	record.Data[api.BackupRecordKey] = "{"
	operation, err := controller.UpdateOperation(api.ConfigMap, record)
	check(l.t, err)

	_, err = l.cluster.Transact(l.t.Context(), api.Transaction{Operations: []api.Operation{operation}})
	check(l.t, err)
}

func TestUnknownRetentionPrunesNothing(t *testing.T) {
	l := newScheduleLab(t)
	scheduled := Options{Path: t.TempDir(), Schedule: "@daily", Keep: api.BackupRetention{Daily: 7}}
	manual := Options{Path: scheduled.Path, Keep: api.BackupRetention{Last: 1}}
	expectFiles := func(want int) {
		t.Helper()
		if files, _ := filepath.Glob(filepath.Join(scheduled.Path, "*.backup")); len(files) != want {
			t.Errorf("got the backups %q, want %d", files, want)
		}
	}

	name := api.BackupSchedulePrefix + backuprecord.ID(l.start(scheduled).identity)
	l.damageRecord(name)
	l.now = l.now.Add(time.Hour)
	err := l.newJob(manual).runOnce(t.Context())
	expectFiles(2)
	expectFailure(t, err, name+" is damaged")

	// A restart repairs the schedule's record, and the summary has no retention.
	l.start(scheduled)
	l.damageRecord(api.BackupRecordName)
	l.now = l.now.Add(time.Hour)
	check(t, l.newJob(manual).runOnce(t.Context()))
	expectFiles(2)
}

func TestScheduleNeedsBackupThatItsKeyOpens(t *testing.T) {
	for _, path := range []string{t.TempDir(), testDir} {
		l := newScheduleLab(t)
		o := Options{Path: path, Schedule: "@daily"}
		restart := func(want int, change string) {
			t.Helper()
			l.now = l.now.Add(time.Minute)
			l.start(o)
			if l.attempts != want {
				t.Errorf("%s: got %d backups after %s, want %d", path, l.attempts, change, want)
			}
		}
		restart(1, "the first start")

		_, err := seal.Rotate(l.keyFile)
		check(t, err)
		restart(1, "a rotation, which keeps the old key")

		newKeyFile := filepath.Join(t.TempDir(), "new.key")
		l.keyFile = newKeyFile
		_, err = seal.CreateFile(l.keyFile)
		check(t, err)
		restart(2, "the loss of the key file")
		restart(2, "no change")

		l.keyFile = ""
		if path != testDir { // A bucket needs a key.
			restart(3, "the end of the encryption")
			restart(3, "no change")

			l.keyFile = newKeyFile
			restart(4, "the start of the encryption")
		}
	}
}

func TestScheduleOfEarlierReleaseContinues(t *testing.T) {
	l := newScheduleLab(t)
	o := Options{Path: t.TempDir(), Keep: api.BackupRetention{Last: 1}}
	check(t, l.newJob(o).runOnce(t.Context()))
	check(t, backuprecord.Update(t.Context(), l.cluster, func(records *backuprecord.Records) error {
		records.Summary.Next = l.now.Add(-3 * time.Hour)
		return nil
	}))

	check(t, l.newJob(o).runOnce(t.Context()))
	l.expectProblems("BackupOverdue backup")

	o.Schedule = "@daily"
	l.start(o)
	l.expectProblems()
	if l.attempts != 2 {
		t.Error("the upgraded schedule made a backup that was not due")
	}
}

func TestScheduleFollowsItsDestination(t *testing.T) {
	l := newScheduleLab(t)
	o := Options{Path: t.TempDir(), Schedule: "@weekly"}
	expectAttempts := func(want int, after string) {
		t.Helper()
		if l.attempts != want {
			t.Errorf("got %d backups after %s, want %d", l.attempts, after, want)
		}
	}

	inContainer := &scheduler{job: l.newJob(o)}
	inContainer.identity.Host = "former-name"
	_, err := inContainer.step(t.Context())
	check(t, err)

	o.Schedule = "@daily"
	l.start(o)
	expectAttempts(1, "a change of the host name and the schedule")

	records, err := backuprecord.Read(t.Context(), l.cluster)
	check(t, err)
	if want := l.now.Add(14 * time.Hour); len(records.Schedules) != 1 || !records.Schedules[0].Due.Equal(want) {
		t.Errorf("got %+v, want one schedule that is due at %s", records.Schedules, want)
	}

	own := records.Schedules[0]
	l.now = l.now.Add(time.Hour)
	check(t, l.newJob(Options{Path: o.Path}).runOnce(t.Context()))
	if got := l.start(o).record; got.LastFile != own.LastFile {
		t.Errorf("the schedule's last success is the manual backup %s", got.LastFile)
	}

	for _, b := range l.saved {
		check(t, os.Remove(b.path))
	}
	l.start(o)
	expectAttempts(3, "the loss of all backups")
}
