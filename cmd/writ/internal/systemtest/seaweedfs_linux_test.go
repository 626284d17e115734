package systemtest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

const (
	seaweedEndpoint = "http://127.0.0.1:8333"
	seaweedLogins   = `{"identities": [{"name": "admin", "actions": ["Admin"], "credentials": [{"accessKey": "tester", "secretKey": "hunter2"}]}]}`
	// seaweedCurl is a client that shares no code with writ.
	seaweedCurl = "curl -sS -m 10 --aws-sigv4 aws:amz:us-east-1:s3 -u tester:hunter2 -H x-amz-content-sha256:UNSIGNED-PAYLOAD "
)

func findSeaweedFS(t testing.TB) string {
	return testenv.RequireInstalled(t, "classes/bin/weed")
}

// startSeaweedFS serves the bucket "backups" on the loopback of the test's own network, and
// points the lab's commands at it.
func (l *lab) startSeaweedFS(weed string) {
	dir := l.t.TempDir()
	logins := filepath.Join(dir, "s3.json")
	must(l.t, os.WriteFile(logins, []byte(seaweedLogins), 0o600))

	// SeaweedFS names sockets in the machine's /tmp after its ports.
	base := 10000 + os.Getpid()%2000*3
	l.t.Cleanup(func() {
		for port := base; port < base+3; port++ {
			sockets, _ := filepath.Glob(fmt.Sprintf("/tmp/seaweedfs-*-grpc-%d.sock", port+10000))
			for _, socket := range sockets {
				must(l.t, os.Remove(socket))
			}
		}
	})

	l.start("seaweedfs", machine{}, "env", "WEED_MASTER_VOLUME_GROWTH_COPY_1=1", weed, "-logtostderr", "server", "-dir="+dir,
		"-ip=127.0.0.1", "-ip.bind=127.0.0.1", fmt.Sprint("-master.port=", base), "-master.peers=none", "-master.telemetry=false",
		"-master.volumeSizeLimitMB=1024", fmt.Sprint("-volume.port=", base+1), "-volume.max=100",
		"-filer", fmt.Sprint("-filer.port=", base+2), "-filer.localSocket="+filepath.Join(dir, "filer.sock"),
		"-s3", "-s3.ip.bind=127.0.0.1", "-s3.port=8333", "-s3.localSocket="+filepath.Join(dir, "s3.sock"), "-s3.config="+logins,
		"-s3.iam=false", "-s3.port.iceberg=0")
	l.await(`(?:200|409)$`, seaweedCurl+"-w %{http_code} -X PUT "+seaweedEndpoint+"/backups")
	l.await(`200$`, seaweedCurl+"-w %{http_code} -X PUT -d ready "+seaweedEndpoint+"/backups/probe")

	l.env = append(l.env, "AWS_ENDPOINT_URL_S3="+seaweedEndpoint, "AWS_REGION=us-east-1",
		"AWS_ACCESS_KEY_ID=tester", "AWS_SECRET_ACCESS_KEY=hunter2", "AWS_SESSION_TOKEN=", "AWS_CA_BUNDLE=")
}

// startServerWithBackupKey starts a server on loopback, and creates the key file "key".
func (l *lab) startServerWithBackupKey() {
	l.env = append(l.env, "KUBECONFIG="+filepath.Join(l.dir, "data/admin.kubeconfig"))
	l.start("server", machine{}, "writ", "server", "--data=data", "--listen=127.0.0.1:6443")
	l.await("serving", "cat server.log")
	l.run("writ key new key")
}

func TestBackupToSeaweedFS(t *testing.T) {
	testenv.RequireSuite(t, "s3")
	weed := findSeaweedFS(t)
	if !harness.EnterIsolatedNetwork(t) {
		return
	}
	l := newLab(t, t.TempDir())
	l.startSeaweedFS(weed)
	l.startServerWithBackupKey()

	// The prefix has characters that a signature must escape.
	const dir, escapedDir = "s3://backups/a+b=é/", "/backups/a%2Bb%3D%C3%A9/"
	l.run(seaweedCurl + "-f -X POST " + seaweedEndpoint + escapedDir + ".writ-20200101T000000Z-KILLED.tmp?uploads=")
	for range 3 {
		if out := l.run("writ backup " + dir + " --volumes --key-file key --keep 2"); strings.Contains(out, "warning") {
			t.Errorf("the backup warned:\n%s", out)
		}
	}
	if uploads := l.run(seaweedCurl + "-f " + seaweedEndpoint + "/backups?uploads="); strings.Contains(uploads, "<Upload>") {
		t.Errorf("an unfinished upload is left: %s", uploads)
	}
	listing := l.run(seaweedCurl + "-f " + seaweedEndpoint + "/backups?list-type=2")
	if got := regexp.MustCompile(`-\d{6}-|\.tmp`).FindAllString(listing, -1); strings.Join(got, "") != "-000002--000002--000003--000003-" {
		t.Errorf("the bucket has %s", listing)
	}
	if out := l.run("writ restore " + dir + " --key-file key --data from-dir"); !strings.Contains(out, "-000003-") {
		t.Errorf("the restore did not use the latest backup:\n%s", out)
	}

	// Without its marker, the latest backup is unverified.
	marker := regexp.MustCompile(`writ-\w+-000003-[\w.]+verified-complete`).FindString(listing)
	l.run(seaweedCurl + "-f -X DELETE " + seaweedEndpoint + escapedDir + marker)
	if out := l.run("writ restore " + dir + " --key-file key --data from-earlier"); !regexp.MustCompile(`-000003-.*unverified`).MatchString(out) {
		t.Errorf("the restore did not pass over the unverified backup:\n%s", out)
	}
	l.run(seaweedCurl + "-f -X PUT -d verified " + seaweedEndpoint + escapedDir + marker)

	l.run("writ backup s3://backups/single --key-file key")
	l.run("writ backup s3://backups/single --key-file key")
	l.run("writ restore s3://backups/single --key-file key --data from-file")

	for _, tt := range []struct{ command, want string }{
		{"writ restore s3://backups/absent --key-file key --data none", "check the name"},
		{"writ backup s3://backups/probe --key-file key", "is not a backup"},
		{"writ backup s3://absent/prod/ --key-file key", "create the bucket"},
		{"writ backup s3://absent/single --key-file key", "create the bucket"},
		{"AWS_SECRET_ACCESS_KEY=wrong writ backup " + dir + " --key-file key --keep 1", "check AWS_ACCESS_KEY_ID"},
	} {
		if out, err := l.try(machine{}, strings.Fields(tt.command)...); err == nil || !strings.Contains(out, tt.want) {
			t.Errorf("%s: got %v, want %q:\n%s", tt.command, err, tt.want, out)
		}
	}
	l.await("SignatureDoesNotMatch", "writ status")

	scheduled := l.start("scheduled", machine{}, "writ", "backup", dir, "--volumes", "--key-file=key", "--schedule=@daily", "--keep=2")
	l.await(`(?s)deleted .*-000002-.*\nnext `, "cat scheduled.log")
	stopProcess(scheduled, syscall.SIGTERM)
}
