package s3

import (
	"cmp"
	"crypto/tls"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// networkError does not wrap its cause, which a reader could take for the end of the data.
type networkError struct {
	host  string
	cause error
}

func (e *networkError) Error() string {
	remedy := "check the network and AWS_ENDPOINT_URL, and try again"
	if e.isUntrusted() {
		remedy = "check AWS_ENDPOINT_URL, or set AWS_CA_BUNDLE to the certificate of its authority"
	}
	return fmt.Sprintf("the connection to %s failed (%v); %s", e.host, e.cause, remedy)
}

func (e *networkError) isUntrusted() bool {
	_, ok := errors.AsType[*tls.CertificateVerificationError](e.cause)
	return ok
}

// responseError is a refusal by the server.
type responseError struct {
	XMLName               xml.Name `xml:"Error"`
	Code, Message, Region string
	status                int
}

// parseError leaves Code empty if the body is not an error document.
func (c *Client) parseError(response *http.Response, body []byte) *responseError {
	e := &responseError{status: response.StatusCode}
	_ = xml.Unmarshal(body, e)
	if response.Request.Method == http.MethodHead && e.status == http.StatusNotFound { // It has no body.
		e.Code = "NoSuchKey"
	}
	e.Region = cmp.Or(e.Region, response.Header.Get("X-Amz-Bucket-Region"))
	if e.Region == c.config.region {
		e.Region = ""
	}

	login := c.config.credentials
	for _, secret := range []string{login.SessionToken, login.SecretAccessKey, login.AccessKeyID} {
		if secret != "" {
			e.Message = strings.ReplaceAll(e.Message, secret, "***")
		}
	}
	return e
}

func (e *responseError) Error() string {
	cause := cmp.Or(e.Code, fmt.Sprintf("%d %s", e.status, http.StatusText(e.status)))
	if e.Message != "" {
		cause += fmt.Sprintf(" (%.300s)", strings.TrimSuffix(e.Message, "."))
	}
	return terminal.Sanitize("the storage answered " + cause + "; " + e.suggestRemedy())
}

func (e *responseError) suggestRemedy() string {
	switch e.Code {
	case "InvalidAccessKeyId", "SignatureDoesNotMatch":
		return "check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or the credentials file"
	case "ExpiredToken", "InvalidToken":
		return "renew the credentials and AWS_SESSION_TOKEN"
	case "RequestTimeTooSkewed":
		return "correct this machine's clock"
	case "NoSuchBucket":
		return "create the bucket, or check its name and AWS_ENDPOINT_URL"
	case "NoSuchKey":
		return "check the name, and end it with / if it is a directory"
	case "InvalidObjectState":
		return "retrieve the object from its archive storage class first"
	}

	switch {
	case e.isRetained():
		return "the bucket's retention forbids deleting or replacing the object; wait until it expires, or keep backups for longer than the retention"
	case e.Region != "":
		return "set AWS_REGION to " + e.Region
	case e.status == http.StatusForbidden:
		return "check the credentials, and that they may list the bucket and get, put and delete its objects"
	case e.isTransient():
		return "check the state and the free space of the storage, and try again"
	}
	return "check AWS_ENDPOINT_URL, AWS_REGION and the bucket's settings"
}

// isRetained also reads the message, because Amazon and MinIO answer with general codes.
func (e *responseError) isRetained() bool {
	return regexp.MustCompile(`(?i)RetentionPolicyNotMet|UnderActiveHold|ObjectLocked|protected by object lock|WORM protected`).MatchString(e.Code + " " + e.Message)
}

func (e *responseError) isTransient() bool {
	switch e.Code {
	case "InternalError", "SlowDown", "RequestTimeout", "BadDigest":
		return true
	}
	return e.status == http.StatusTooManyRequests || e.status >= http.StatusInternalServerError
}

// IsNotFound reports whether an error says that the bucket has no such object.
func IsNotFound(err error) bool { return hasCode(err, "NoSuchKey") }

func hasCode(err error, code string) bool {
	e, ok := errors.AsType[*responseError](err)
	return ok && e.Code == code
}
