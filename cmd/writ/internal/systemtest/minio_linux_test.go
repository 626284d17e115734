package systemtest

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

const (
	minioEndpoint = "http://127.0.0.1:9000"
	minioCurl     = "curl -sS -m 10 --aws-sigv4 aws:amz:lab-1:s3 -u tester:hunter2hunter2 -H x-amz-content-sha256:UNSIGNED-PAYLOAD "
	minioLock     = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>" +
		"<Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>"
	minioProfile = "[profile lab]\nregion = lab-1\nendpoint_url = " + minioEndpoint +
		"\naws_access_key_id = tester\naws_secret_access_key = hunter2hunter2\n"
)

// startLockedMinIO serves the bucket "locked", with a default retention, on the loopback of
// the test's own network. It points the lab's commands at the bucket with a profile.
func (l *lab) startLockedMinIO(minio string) {
	dir := l.t.TempDir()
	l.start("minio", machine{}, "env", "MINIO_ROOT_USER=tester", "MINIO_ROOT_PASSWORD=hunter2hunter2", "MINIO_SITE_REGION=lab-1",
		"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CI_CD=on", minio, "server", "--address=127.0.0.1:9000",
		"--certs-dir="+filepath.Join(dir, "certs"), filepath.Join(dir, "data"))
	l.await(`(?:200|409)$`, minioCurl+"-w %{http_code} -X PUT -H x-amz-bucket-object-lock-enabled:true "+minioEndpoint+"/locked")

	checksum := md5.Sum([]byte(minioLock))
	must(l.t, os.WriteFile(filepath.Join(l.dir, "lock.xml"), []byte(minioLock), 0o600))
	l.run(minioCurl + "-f -T lock.xml -H Content-MD5:" + base64.StdEncoding.EncodeToString(checksum[:]) + " " + minioEndpoint + "/locked?object-lock=")

	config := filepath.Join(dir, "config")
	must(l.t, os.WriteFile(config, []byte(minioProfile), 0o600))
	l.env = append(l.env, "AWS_CONFIG_FILE="+config, "AWS_PROFILE=lab", "AWS_SHARED_CREDENTIALS_FILE="+filepath.Join(dir, "absent"),
		"AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=", "AWS_SESSION_TOKEN=", "AWS_CA_BUNDLE=",
		"AWS_REGION=", "AWS_DEFAULT_REGION=", "AWS_ENDPOINT_URL=", "AWS_ENDPOINT_URL_S3=")
}

// listLockedVersions returns the keys of all versions and of all deletions in prod/. It
// shortens the key of a backup to its number.
func (l *lab) listLockedVersions() (stored, deleted []string) {
	listing := l.run(minioCurl + "-f " + minioEndpoint + "/locked?prefix=prod%2F&versions=")
	listing = regexp.MustCompile(`prod/writ-\w+-0*(\d+)-\w+\.full\.backup`).ReplaceAllString(listing, "$1")

	var keys struct {
		Stored  []string `xml:"Version>Key"`
		Deleted []string `xml:"DeleteMarker>Key"`
	}
	must(l.t, xml.Unmarshal([]byte(listing), &keys))
	return keys.Stored, keys.Deleted
}

func TestBackupToLockedMinIO(t *testing.T) {
	testenv.RequireSuite(t, "s3")
	minio := testenv.RequireInstalled(t, "minio/bin/minio")
	released := testenv.RequireInstalled(t, "released/writ")
	if !harness.EnterIsolatedNetwork(t) {
		return
	}
	l := newLab(t, t.TempDir())
	l.startLockedMinIO(minio)
	l.startServerWithBackupKey()

	const backup = " backup s3://locked/prod/ --volumes --key-file key --keep 2"
	expectRestore := func(number string) {
		t.Helper()
		if out := l.run("writ restore s3://locked/prod/ --key-file key --data from" + number); !regexp.MustCompile(`using .*` + number).MatchString(out) {
			t.Errorf("the restore did not use the backup %s:\n%s", number, out)
		}
	}

	l.run(released + backup)
	expectRestore("-000001-")
	storedBefore, deletedBefore := l.listLockedVersions()

	for range 3 {
		if out := l.run("writ" + backup); strings.Contains(out, "warning") {
			t.Errorf("the backup warned:\n%s", out)
		}
	}
	expectRestore("-000004-")

	stored, deleted := l.listLockedVersions()
	if want := append(storedBefore, "2", "2.verified-complete", "3", "3.verified-complete", "4", "4.verified-complete"); !slices.Equal(stored, want) {
		t.Errorf("the bucket stores %q, want %q", stored, want)
	}
	if want := slices.Concat(deletedBefore, storedBefore[len(deletedBefore):], []string{"2", "2.verified-complete"}); !slices.Equal(deleted, want) {
		t.Errorf("the deleted keys are %q, want %q", deleted, want)
	}

	// The retention applies to the upload, which is unverified without its marker.
	latest := regexp.MustCompile(`prod/[\w-]+-000004-\w+\.full\.backup`).FindString(l.run(minioCurl + "-f " + minioEndpoint + "/locked?list-type=2"))
	l.await("COMPLIANCE", minioCurl+minioEndpoint+"/locked/"+latest+"?retention=")
	l.run(minioCurl + "-f -X DELETE " + minioEndpoint + "/locked/" + latest + ".verified-complete")
	expectRestore("-000003-")

	l.run("writ backup s3://locked/single --key-file key")
	l.run("writ backup s3://locked/single --key-file key")
	l.run("writ restore s3://locked/single --key-file key --data from-file")
}
