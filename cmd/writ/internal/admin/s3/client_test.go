package s3

import (
	"bytes"
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/writ-dev/writ/internal/testenv"
)

func connect(t *testing.T, handler http.HandlerFunc) *Client {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)

	config, err := loadFrom(testID, testSecret, "AWS_ENDPOINT_URL="+server.URL, "AWS_MAX_ATTEMPTS=2")
	must(t, err)
	return New(config, "bucket")
}

func TestTransfersSurviveCuts(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	backend := s3mem.New()
	must(t, backend.CreateBucket("bucket"))
	fake := gofakes3.New(backend).Server()

	var cutUpload, cutDownload atomic.Bool
	c := connect(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Query().Get("partNumber") == "2" && !cutUpload.Swap(true):
			_, _ = io.CopyN(io.Discard, r.Body, partSize/2)
			panic(http.ErrAbortHandler)
		case r.Method == http.MethodGet && !cutDownload.Swap(true):
			whole := httptest.NewRecorder()
			fake.ServeHTTP(whole, r)
			w.Header().Set("ETag", whole.Header().Get("ETag"))
			_, _ = w.Write(whole.Body.Bytes()[:1<<20])
			panic(http.ErrAbortHandler)
		}
		fake.ServeHTTP(w, r)
	})

	want := make([]byte, 2*partSize+1)
	_, _ = rand.Read(want)
	err := c.Upload(t.Context(), "a b+c/é", Metadata{"kind": "test"}, func(w io.Writer) error {
		_, err := w.Write(want)
		return err
	})
	must(t, err)

	object, err := c.Open(t.Context(), "a b+c/é")
	must(t, err)
	defer object.Close()
	got, err := io.ReadAll(object)
	must(t, err)
	if !bytes.Equal(got, want) || !cutUpload.Load() {
		t.Errorf("uploaded %d bytes, and read %d that differ", len(want), len(got))
	}

	if metadata, err := c.ReadMetadata(t.Context(), "a b+c/é"); metadata["kind"] != "test" {
		t.Errorf("the metadata is %v: %v", metadata, err)
	}
	if _, err := c.ReadMetadata(t.Context(), "absent"); !IsNotFound(err) {
		t.Errorf("got %v for a missing object", err)
	}
}

func TestStall(t *testing.T) {
	c := connect(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/bucket/half" && r.Header.Get("Range") == "" {
			fmt.Fprint(w, "start")
			_ = http.NewResponseController(w).Flush()
		}
		<-r.Context().Done()
	})
	c.config.stallTimeout = 100 * time.Millisecond

	_, err := c.List(t.Context(), "")
	expectError(t, err, "stalled")

	object, err := c.Open(t.Context(), "half")
	if err == nil {
		defer object.Close()
		_, err = io.ReadAll(object)
	}
	expectError(t, err, "stalled")
}

func TestStalledUploadIsAborted(t *testing.T) {
	var isAborted atomic.Bool
	c := connect(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Query().Has("uploads"):
			fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
		case r.Method == http.MethodPut:
			_, _ = io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		case r.Method == http.MethodDelete:
			isAborted.Store(r.URL.Query().Get("uploadId") == "1")
		default:
			t.Errorf("got %s %s", r.Method, r.URL)
		}
	})
	c.config.stallTimeout = 300 * time.Millisecond

	err := c.Upload(t.Context(), "key", nil, func(w io.Writer) error {
		_, err := io.WriteString(w, "data")
		return err
	})
	expectError(t, err, "stalled")
	if !isAborted.Load() {
		t.Error("the upload was not aborted")
	}
}

func TestPartLimit(t *testing.T) {
	w := &partWriter{multipart: &multipart{parts: slices.Repeat([]completedPart{{}}, maxParts)}}
	expectError(t, w.flush(), "limit of 156 GiB")
}

func TestUnexpectedResponses(t *testing.T) {
	for _, tt := range []struct {
		status     int
		body, want string
	}{
		{200, "<html></html>", "not that of S3"},
		{200, "<Error><Code>InternalError</Code></Error>", "InternalError"},
		{200, "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>", "cut the listing short"},
		{400, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-west-1</Region></Error>", "set AWS_REGION to eu-west-1"},
		{403, "<Error><Code>ExpiredToken</Code><Message>hunter2</Message></Error>", "renew the credentials"},
		{403, "<Error><Code>RetentionPolicyNotMet</Code></Error>", "retention forbids"},
		{403, "<Error><Code>AccessDenied</Code><Message>Access Denied because object protected by object lock.</Message></Error>", "retention forbids"},
		{400, "<Error><Code>InvalidRequest</Code><Message>Object is WORM protected and cannot be overwritten</Message></Error>", "retention forbids"},
		{502, "", "502 Bad Gateway"},
	} {
		c := connect(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(tt.status)
			fmt.Fprint(w, tt.body)
		})
		_, err := c.List(t.Context(), "")
		expectError(t, err, tt.want)
	}
}

func TestCABundleAndSessionToken(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Amz-Security-Token") != "token" {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer server.Close()
	bundle := filepath.Join(t.TempDir(), "ca.pem")
	must(t, os.WriteFile(bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))

	deleteWith := func(bundle string) error {
		config, err := loadFrom(testID, testSecret, "AWS_SESSION_TOKEN=token", "AWS_ENDPOINT_URL="+server.URL, "AWS_CA_BUNDLE="+bundle)
		must(t, err)
		return New(config, "bucket").Delete(t.Context(), "key")
	}
	expectError(t, deleteWith(""), "set AWS_CA_BUNDLE")
	must(t, deleteWith(bundle))
}
