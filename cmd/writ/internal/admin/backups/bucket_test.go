package backups

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/seal"
)

const testDir = "s3://bucket/prod/"

// bucketLab is a cluster, and a fake S3 server whose listings have two objects on a page.
// Like some real servers, it copies nothing and requires checksums.
type bucketLab struct {
	t       *testing.T
	cluster *client.Client
	keyFile string
	fake    http.Handler
	backend *s3mem.Backend
	fault   atomic.Pointer[fault]
	stderr  bytes.Buffer
}

// fault handles the requests that match instead of the fake.
type fault struct {
	matches func(*http.Request) bool
	handle  http.HandlerFunc
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newBucketLab(t *testing.T) *bucketLab {
	l := &bucketLab{t: t, backend: s3mem.New(), keyFile: filepath.Join(t.TempDir(), "key")}
	_, err := seal.CreateFile(l.keyFile)
	check(t, err)
	check(t, l.backend.CreateBucket("bucket"))
	l.fake = gofakes3.New(l.backend).Server()

	endpoint := httptest.NewServer(l)
	t.Cleanup(endpoint.Close)
	for name, value := range map[string]string{
		"AWS_ENDPOINT_URL_S3": endpoint.URL, "AWS_ACCESS_KEY_ID": "tester", "AWS_SECRET_ACCESS_KEY": "hunter2",
		"AWS_MAX_ATTEMPTS": "1", "AWS_REGION": "test", "AWS_CA_BUNDLE": "",
	} {
		t.Setenv(name, value)
	}

	s, err := server.New(server.Options{Data: t.TempDir(), Listen: "127.0.0.1:0"})
	check(t, err)
	stopped := make(chan error, 1)
	go func() { stopped <- s.Run(t.Context()) }()
	select {
	case <-s.Ready():
		t.Cleanup(func() { <-stopped })
	case err := <-stopped:
		t.Fatal(err)
	}

	l.cluster, err = client.FromKubeconfig(s.AdminKubeconfig())
	check(t, err)
	t.Cleanup(func() { l.cluster.Close() })
	return l
}

func (l *bucketLab) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Has("list-type") {
		r.URL.RawQuery += "&max-keys=2"
	}
	if f := l.fault.Load(); f != nil && f.matches(r) {
		f.handle(w, r)
		return
	}

	switch {
	case r.Header.Get("X-Amz-Copy-Source") != "":
		refuse(400, "NotImplemented")(w, r)
	case r.Method == http.MethodPut && r.Header.Get("Content-MD5") == "":
		refuse(400, "InvalidRequest")(w, r)
	default:
		l.fake.ServeHTTP(w, r)
	}
}

func (l *bucketLab) backUp(ctx context.Context, o Options) (file string, _ error) {
	o.KeyFile = l.keyFile
	err := Run(ctx, &terminal.Printer{Err: &l.stderr}, l.cluster, o, func(info server.BackupInfo) error {
		file = info.File
		return nil
	})
	return file, err
}

func (l *bucketLab) mustBackUp(o Options) string {
	l.t.Helper()
	file, err := l.backUp(l.t.Context(), o)
	check(l.t, err)
	return file
}

func (l *bucketLab) restore(path, data string) (RestoreResult, error) {
	o := RestoreOptions{Path: path, KeyFile: l.keyFile, Server: server.Options{Data: data}}
	return Restore(l.t.Context(), &terminal.Printer{Err: &l.stderr}, nil, o)
}

// send bypasses the faults.
func (l *bucketLab) send(method, path, body string) string {
	r := httptest.NewRequest(method, strings.TrimPrefix(path, "s3:/"), strings.NewReader(body))
	r.Header.Set("Content-Length", fmt.Sprint(len(body)))
	w := httptest.NewRecorder()
	l.fake.ServeHTTP(w, r)
	return w.Body.String()
}

// readObjects returns the hash of each object.
func (l *bucketLab) readObjects() map[string]string {
	list, err := l.backend.ListBucket("bucket", nil, gofakes3.ListBucketPage{})
	check(l.t, err)
	objects := map[string]string{}
	for _, o := range list.Contents {
		objects["s3://bucket/"+o.Key] = o.ETag
	}
	return objects
}

func (l *bucketLab) expectObjects(want ...string) {
	l.t.Helper()
	slices.Sort(want)
	if got := slices.Sorted(maps.Keys(l.readObjects())); !slices.Equal(got, want) {
		l.t.Errorf("the bucket has %q, want %q", got, want)
	}
}

func (l *bucketLab) listUnfinished() string { return l.send(http.MethodGet, "s3://bucket?uploads", "") }

func (l *bucketLab) readRecord() string {
	m, err := controller.Get[corev1.ConfigMap](l.t.Context(), l.cluster, api.ConfigMap.Key("kube-system", api.BackupRecordName))
	check(l.t, err)
	return m.Data[api.BackupRecordKey]
}

// cutDownload sends the first half of an object, and nothing of the rest.
func (l *bucketLab) cutDownload(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Range") == "" {
		whole := l.send(r.Method, r.URL.Path, "")
		w.Header().Set("Content-Length", fmt.Sprint(len(whole)))
		fmt.Fprint(w, whole[:len(whole)/2])
		_ = http.NewResponseController(w).Flush()
	}
	panic(http.ErrAbortHandler)
}

func (l *bucketLab) damageDownload(w http.ResponseWriter, r *http.Request) {
	data := []byte(l.send(r.Method, r.URL.Path, ""))
	data[len(data)/2] ^= 1
	_, _ = w.Write(data)
}

func cutUpload(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.CopyN(io.Discard, r.Body, r.ContentLength/2)
	panic(http.ErrAbortHandler)
}

func refuse(status int, code string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
	}
}

func isAny(*http.Request) bool { return true }

func isPart(r *http.Request) bool { return r.URL.Query().Has("partNumber") }

func isLaterPage(r *http.Request) bool { return r.URL.Query().Has("continuation-token") }

func isReadOf(suffix string) func(*http.Request) bool {
	return func(r *http.Request) bool { return r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, suffix) }
}

// isReadBack matches the download of an object that exists and has no marker.
func (l *bucketLab) isReadBack(r *http.Request) bool {
	objects, path := l.readObjects(), "s3:/"+r.URL.Path
	return r.Method == http.MethodGet && objects[path] != "" && objects[path+completeSuffix] == ""
}

func expectFailure(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}

func TestBucketRetention(t *testing.T) {
	l := newBucketLab(t)
	var files []string
	for range 4 {
		files = append(files, l.mustBackUp(Options{Path: testDir, Volumes: true}))
	}
	impostor := strings.Replace(files[0], "-000001-", "-000000-", 1)
	others := []string{impostor, testDir + "notes", testDir + "old/" + filepath.Base(files[0])}
	for _, path := range others {
		l.send(http.MethodPut, path, "some text")
	}

	latest := l.mustBackUp(Options{Path: testDir, Volumes: true, Keep: api.BackupRetention{Last: 2}})
	_, err := l.backUp(t.Context(), Options{Path: testDir + "notes"})
	expectFailure(t, err, "is not a backup")
	l.expectObjects(append(others, files[3], files[3]+completeSuffix, latest, latest+completeSuffix)...)

	result, err := l.restore(testDir, filepath.Join(t.TempDir(), "data"))
	if err != nil || result.File != latest || !result.Encrypted {
		t.Errorf("restored %s, want %s: %v", result.File, latest, err)
	}
	for _, verb := range []string{"uploading", "verifying", "restoring"} {
		if !strings.Contains(l.stderr.String(), verb) {
			t.Errorf("no progress of %s:\n%s", verb, &l.stderr)
		}
	}
}

func TestFailedBackupChangesNoObject(t *testing.T) {
	l := newBucketLab(t)
	targets := []Options{{Path: testDir, Keep: api.BackupRetention{Last: 1}}, {Path: testDir + "single"}}
	for _, path := range []string{testDir, testDir, testDir, testDir + "single"} {
		l.mustBackUp(Options{Path: path})
	}
	before := l.readObjects()

	isCompletion := func(r *http.Request) bool { return r.Method == http.MethodPost && r.URL.Query().Has("uploadId") }
	for _, tt := range []struct {
		name    string
		fault   fault
		want    string
		targets []Options
	}{
		{"wrong credentials", fault{isAny, refuse(403, "SignatureDoesNotMatch")}, "check AWS_ACCESS_KEY_ID", targets},
		{"missing bucket", fault{isAny, refuse(404, "NoSuchBucket")}, "create the bucket", targets},
		{"no connection", fault{isAny, cutUpload}, "check the network", targets},
		{"cut upload", fault{isPart, cutUpload}, "check the network", targets},
		{"failed completion", fault{isCompletion, refuse(200, "InternalError")}, "InternalError", targets},
		{"damaged upload", fault{l.isReadBack, l.damageDownload}, "could not be verified", targets[:1]},
		{"failed later page", fault{isLaterPage, refuse(503, "SlowDown")}, "SlowDown", targets[:1]},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l.fault.Store(&tt.fault)
			for _, o := range tt.targets {
				_, err := l.backUp(t.Context(), o)
				expectFailure(t, err, tt.want)

				if record := l.readRecord(); !strings.Contains(record, tt.want) || strings.Contains(record, "hunter2") {
					t.Errorf("the record is %s", record)
				}
				if after := l.readObjects(); !maps.Equal(after, before) {
					t.Errorf("the objects changed from %v to %v", before, after)
				}
				if uploads := l.listUnfinished(); strings.Contains(uploads, "<Upload>") {
					t.Errorf("an upload is left: %s", uploads)
				}
			}
		})
	}
}

func TestFailedListingPrunesNothing(t *testing.T) {
	l := newBucketLab(t)
	first, second := l.mustBackUp(Options{Path: testDir}), l.mustBackUp(Options{Path: testDir})

	// Only the listings after the new backup fail.
	l.fault.Store(&fault{func(r *http.Request) bool { return isLaterPage(r) && len(l.readObjects()) > 4 }, refuse(503, "SlowDown")})
	third, err := l.backUp(t.Context(), Options{Path: testDir, Keep: api.BackupRetention{Last: 1}})
	expectFailure(t, err, "no older backup was deleted")
	l.expectObjects(addMarkers(first, second, third)...)

	_, err = l.restore(testDir, t.TempDir())
	expectFailure(t, err, "SlowDown")
}

func TestCutRestoreIsNotCorruption(t *testing.T) {
	l := newBucketLab(t)
	l.mustBackUp(Options{Path: testDir, Volumes: true})
	l.fault.Store(&fault{isReadOf(".backup"), l.cutDownload})

	data := filepath.Join(t.TempDir(), "data")
	_, err := l.restore(testDir, data)
	expectFailure(t, err, "check the network")
	if strings.Contains(fmt.Sprint(err), "corrupt") {
		t.Errorf("got %v", err)
	}
	if _, err := os.Stat(data); err == nil {
		t.Error("the data directory was created")
	}
}

func TestInterruptedBackupCleansUp(t *testing.T) {
	l := newBucketLab(t)
	ctx, cancel := context.WithCancel(t.Context())
	l.fault.Store(&fault{isPart, func(w http.ResponseWriter, r *http.Request) {
		cancel()
		cutUpload(w, r)
	}})

	_, err := l.backUp(ctx, Options{Path: testDir})
	expectFailure(t, err, "canceled")
	l.expectObjects()
	if uploads := l.listUnfinished(); strings.Contains(uploads, "<Upload>") {
		t.Errorf("an upload is left: %s", uploads)
	}
}

func TestLeftoversOfKilledRuns(t *testing.T) {
	l := newBucketLab(t)
	killed := testDir + ".writ-20200101T000000Z-KILLED.tmp"
	running := testDir + ".writ-" + time.Now().UTC().Format(timeLayout) + "-RUNNING.tmp"
	foreign := testDir + "FOREIGN.tmp"
	for _, path := range []string{killed, running, foreign} {
		l.send(http.MethodPut, path, "data")
		l.send(http.MethodPost, path+"?uploads", "")
	}
	l.send(http.MethodPost, testDir+"writ-0000000a-000001-20200101T000000Z.full.backup?uploads", "")

	l.expectObjects(append(addMarkers(l.mustBackUp(Options{Path: testDir, Keep: api.BackupRetention{Last: 1}})), running, foreign)...)
	if uploads := l.listUnfinished(); strings.Contains(uploads, "20200101") || strings.Count(uploads, "<Upload>") != 2 {
		t.Errorf("the unfinished uploads are %s", uploads)
	}
}
