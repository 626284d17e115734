package stdlib_test

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// s3GRPCPort is serverPort + 10000.
const s3GRPCPort = "25439"

// newS3Server gives each component a port of its own, because SeaweedFS also names
// sockets in the machine's /tmp after them.
func newS3Server(t *testing.T) (*server, *s3Client) {
	s := newServer(t, "s3")
	s.keepUserIfUnreachable("weed")
	s.useBusyBox("weed", "curl", "chattr", "lsattr")

	for _, standard := range []string{"9333", "8080", "8888"} {
		port := reservePort(t)
		s.replacements = append(s.replacements, "port="+standard, "port="+port, ":"+standard, ":"+port)

		number, err := strconv.Atoi(port)
		must(t, err)
		t.Cleanup(func() {
			sockets, _ := filepath.Glob(fmt.Sprintf("/tmp/seaweedfs-*-grpc-%d.sock", number+10000))
			for _, socket := range sockets {
				must(t, os.Remove(socket))
			}
		})
	}
	return s, s.startS3Client()
}

func formatObject(prefix string, id int64) s3Arguments {
	key := fmt.Sprintf("%s/%d", prefix, id)
	return s3Arguments{Key: key, Body: strings.Repeat(key, 1+int(id%2)*1000)}
}

// startUploader uploads numbered objects below a prefix.
func (s *server) startUploader(c *s3Client, login, prefix string) *writer {
	s.t.Helper()
	return s.startWriter(0, func(id int64) error { return c.run(login, "put_object", formatObject(prefix, id)) })
}

// checkObjects succeeds if the acknowledged objects of startUploader are intact.
func checkObjects(c *s3Client, login, prefix string, acknowledged int64) error {
	for id := int64(1); id <= acknowledged; id++ {
		want := formatObject(prefix, id)
		got, err := c.send(s3Request{Login: login, Operation: "get_object", Arguments: s3Arguments{Key: want.Key}})
		if err != nil {
			return fmt.Errorf("get %s: %w", want.Key, err)
		}
		if got.Body != want.Body {
			return fmt.Errorf("%s has the wrong content %.20q", want.Key, got.Body)
		}
	}
	return nil
}

func checkS3Refuses(c *s3Client, login string) error {
	return requireError(c.run(login, "list_objects_v2", s3Arguments{}), "InvalidAccessKeyId")
}

func TestClassS3KeepsAcknowledgedWrites(t *testing.T) {
	s, c := newS3Server(t)
	s.interruptInitialization("data/seaweedfs/*")
	s.start()

	// The login works as soon as the server is ready, and is revoked while it is down.
	w := s.startUploader(c, "writ_a_1", "killed")
	s.stop(syscall.SIGKILL)
	beforeKill := w.awaitEnd()
	s.rotate()
	s.start()
	must(t, checkS3Refuses(c, "writ_a_1"))
	must(t, checkObjects(c, "writ_a_2", "killed", beforeKill))

	w = s.startUploader(c, "writ_a_2", "stopped")
	s.stop(syscall.SIGTERM)
	if !strings.Contains(s.readFile("log"), "Stopping volume server") {
		t.Error("the server did not begin to shut down")
	}
	beforeStop := w.awaitEnd()
	s.start()
	must(t, checkObjects(c, "writ_a_2", "stopped", beforeStop))
	must(t, checkObjects(c, "writ_a_2", "killed", beforeKill))
}

// The script of release 558b6727 writes the data, and is killed during the uploads.
func TestClassS3OpensReleasedData(t *testing.T) {
	s, c := newS3Server(t)
	s.startReleased("s3.sh")
	w := s.startUploader(c, "writ_a_1", "released")
	s.stop(syscall.SIGKILL)
	beforeUpgrade := w.awaitEnd()

	s.start()
	must(t, checkObjects(c, "writ_a_1", "released", beforeUpgrade))

	// The rotation ends the old login's uploads, which have overwritten nothing.
	w = s.startUploader(c, "writ_a_1", "upgraded")
	s.rotate()
	beforeRotation := w.awaitEnd()
	s.await("the new login", func() error { return c.run("writ_a_2", "head_bucket", s3Arguments{}) })

	must(t, checkS3Refuses(c, "writ_a_1"))
	must(t, checkObjects(c, "writ_a_2", "upgraded", beforeRotation))
	must(t, checkObjects(c, "writ_a_2", "released", beforeUpgrade))
}

func TestClassS3RotatesAndRestores(t *testing.T) {
	s, c := newS3Server(t)
	s.start()

	w := s.startUploader(c, "writ_a_1", "old")
	for _, suffix := range []string{".dat", ".idx", ".log"} {
		must(t, s.checkSynchronousWrites(suffix))
	}
	beforeBackup := w.acknowledged.Load()
	backup := s.copyPaused()
	w.awaitProgress()

	s.addLogin("writ_a_2")
	s.await("the new login", func() error { return c.run("writ_a_2", "head_bucket", s3Arguments{}) })
	w.awaitProgress()

	s.removeLogin("writ_a_1")
	must(t, checkObjects(c, "writ_a_2", "old", w.awaitEnd()))
	must(t, checkS3Refuses(c, "writ_a_1"))

	s.stop(syscall.SIGKILL)
	s.restoreCopy(backup)
	s.start()
	must(t, checkS3Refuses(c, "writ_a_1"))

	// New objects do not take the place of restored ones.
	w = s.startUploader(c, "writ_a_2", "new")
	must(t, checkObjects(c, "writ_a_2", "new", w.acknowledged.Load()))
	must(t, checkObjects(c, "writ_a_2", "old", beforeBackup))
}

func TestClassS3AllowsObjectOperations(t *testing.T) {
	s, c := newS3Server(t)
	const password = `secret-'"\ $ü`
	s.writeFile("users/writ_b_1", password)
	s.start()

	call := func(operation string, arguments s3Arguments) s3Response {
		t.Helper()
		response, err := c.send(s3Request{Login: "writ_b_1", Password: password, Operation: operation, Arguments: arguments})
		must(t, err)
		return response
	}

	upload := call("create_multipart_upload", s3Arguments{Key: "a"}).UploadID
	tag := call("upload_part", s3Arguments{Key: "a", UploadID: upload, PartNumber: 1, Body: "text"}).ETag
	call("complete_multipart_upload", s3Arguments{Key: "a", UploadID: upload, MultipartUpload: s3PartList{[]s3Part{{1, tag}}}})

	upload = call("create_multipart_upload", s3Arguments{Key: "aborted"}).UploadID
	call("abort_multipart_upload", s3Arguments{Key: "aborted", UploadID: upload})

	call("copy_object", s3Arguments{Key: "b", CopySource: "app/a"})
	call("copy_object", s3Arguments{Key: "c", CopySource: "app/a"})
	call("delete_object", s3Arguments{Key: "a"})
	call("delete_objects", s3Arguments{Delete: s3KeyList{[]s3Key{{"b"}}}})

	if got, want := call("list_objects_v2", s3Arguments{}).Contents, []s3Key{{"c"}}; !slices.Equal(got, want) {
		t.Errorf("the bucket has %v, want %v", got, want)
	}
	if got, want := call("get_object", s3Arguments{Key: "c"}).Body, "text"; got != want {
		t.Errorf("the object has %q, want %q", got, want)
	}
	s.checkLogOmits("secret-")
}

// checkGRPCRefuses succeeds if the gateway's gRPC port closes a connection without
// answering the preface of HTTP/2.
func (s *server) checkGRPCRefuses() error {
	conn, err := net.Dial("tcp", net.JoinHostPort(s.host, s3GRPCPort))
	if err != nil {
		return err
	}
	defer conn.Close()

	must(s.t, conn.SetDeadline(time.Now().Add(patience)))
	if _, err := io.WriteString(conn, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"); err != nil {
		return err
	}
	if n, err := conn.Read(make([]byte, 1)); n > 0 || os.IsTimeout(err) {
		return fmt.Errorf("the gRPC port keeps the connection: read %d bytes, %v", n, err)
	}
	return nil
}

func TestClassS3RestrictsAccess(t *testing.T) {
	s, c := newS3Server(t)
	s.removeLogin("writ_a_1")
	s.writeFile("users/writ_empty_1", "")
	s.start()

	must(t, requireError(c.run("", "put_object", s3Arguments{Key: "a"}), "AccessDenied"))
	must(t, requireError(c.run("", "list_objects_v2", s3Arguments{}), "AccessDenied"))
	must(t, checkS3Refuses(c, "writ_empty_1"))
	must(t, s.checkGRPCRefuses())
	if got, want := s.listExposedPorts(), []string{serverPort, s3GRPCPort}; !slices.Equal(got, want) {
		t.Errorf("the exposed ports are %v, want %v", got, want)
	}

	s.addLogin("writ_a_1")
	s.await("the login", func() error { return c.run("writ_a_1", "put_object", s3Arguments{Key: "a"}) })

	const publicPolicy = `{"Version": "2012-10-17", "Statement": [
		{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::app/*"}]}`
	for operation, arguments := range map[string]s3Arguments{
		"create_bucket":     {Bucket: "other"},
		"put_object":        {Bucket: "other", Key: "a"},
		"delete_bucket":     {},
		"put_bucket_policy": {Policy: publicPolicy},
		"put_bucket_acl":    {ACL: "public-read"},
	} {
		if err := requireError(c.run("writ_a_1", operation, arguments), "AccessDenied"); err != nil {
			t.Errorf("%s: %v", operation, err)
		}
	}

	// The last login ends, and that does not open the bucket.
	s.removeLogin("writ_a_1")
	s.await("the end of the login", func() error { return checkS3Refuses(c, "writ_a_1") })
	must(t, requireError(c.run("", "get_object", s3Arguments{Key: "a"}), "AccessDenied"))
	s.checkLogOmits("secret-")
}
