package stdlib_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"sync"
)

// An s3Client calls boto3 through testdata/s3client.py.
type s3Client struct {
	// mu guards requests and responses.
	mu        sync.Mutex
	requests  *json.Encoder
	responses *json.Decoder
}

type s3Request struct {
	Login string
	// Password defaults to that of derivePassword.
	Password string
	// Operation is the name of a method of boto3's client.
	Operation string
	Arguments s3Arguments
}

type s3Arguments struct {
	// Bucket defaults to app.
	Bucket          string
	Key             string     `json:",omitempty"`
	Body            string     `json:",omitempty"`
	CopySource      string     `json:",omitempty"`
	Policy          string     `json:",omitempty"`
	ACL             string     `json:",omitempty"`
	UploadID        string     `json:"UploadId,omitempty"`
	PartNumber      int        `json:",omitempty"`
	MultipartUpload s3PartList `json:",omitzero"`
	Delete          s3KeyList  `json:",omitzero"`
}

type s3PartList struct{ Parts []s3Part }

type s3Part struct {
	PartNumber int
	ETag       string
}

type s3KeyList struct{ Objects []s3Key }

type s3Key struct{ Key string }

type s3Response struct {
	Failure  string
	Body     string
	ETag     string
	UploadID string
	Contents []s3Key
}

func (s *server) startS3Client() *s3Client {
	s.t.Helper()
	// Debian's boto3 belongs to this interpreter. It must use no settings of the machine.
	cmd := exec.Command("/usr/bin/python3", "testdata/s3client.py", "http://"+net.JoinHostPort(s.host, serverPort))
	cmd.Env = []string{"HOME=" + s.t.TempDir(), "AWS_EC2_METADATA_DISABLED=true"}
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	must(s.t, err)
	stdout, err := cmd.StdoutPipe()
	must(s.t, err)

	must(s.t, cmd.Start())
	s.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	return &s3Client{requests: json.NewEncoder(stdin), responses: json.NewDecoder(stdout)}
}

func (c *s3Client) send(request s3Request) (s3Response, error) {
	if request.Password == "" {
		request.Password = derivePassword(request.Login)
	}
	if request.Arguments.Bucket == "" {
		request.Arguments.Bucket = "app"
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	var response s3Response
	if err := c.requests.Encode(request); err != nil {
		return response, fmt.Errorf("write to boto3: %w", err)
	}
	if err := c.responses.Decode(&response); err != nil {
		return response, fmt.Errorf("read from boto3: %w", err)
	}
	if response.Failure != "" {
		return response, errors.New(response.Failure)
	}
	return response, nil
}

// run sends a request whose response is of no interest.
func (c *s3Client) run(login, operation string, arguments s3Arguments) error {
	_, err := c.send(s3Request{Login: login, Operation: operation, Arguments: arguments})
	return err
}
