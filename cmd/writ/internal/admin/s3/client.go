// Package s3 is a client for one bucket of S3-compatible storage, with the requests that
// backups need. Amazon's library signs them. Every request is repeated after a transient
// failure and ends if it stalls, and every error names a remedy and no secret.
//
// minio-go is not used, because it would add about 4% to a cold build, and its initializers
// to every command.
package s3

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/smithy-go/aws-http-auth/sigv4"
	v4 "github.com/aws/smithy-go/aws-http-auth/v4"

	"github.com/writ-dev/writ/internal/sleep"
)

const (
	firstRetryDelay, maxRetryDelay = 250 * time.Millisecond, 10 * time.Second
	// assemblyTimeout is for the request in which the server joins the parts of an upload.
	assemblyTimeout = 5 * time.Minute
	maxDocumentSize = 8 << 20
)

// Client is safe for concurrent use.
type Client struct {
	config    Config
	bucket    string
	transport *http.Transport
}

// New returns a client for a bucket. It sends no request.
func New(config Config, bucket string) *Client {
	return &Client{config: config, bucket: bucket, transport: &http.Transport{
		Proxy:              http.ProxyFromEnvironment,
		TLSClientConfig:    &tls.Config{RootCAs: config.roots},
		DisableCompression: true,
		IdleConnTimeout:    10 * time.Second,
	}}
}

type request struct {
	method, key string
	query       url.Values
	header      http.Header
	body        []byte
	// onSent, if set, is told how much of the body this attempt has sent.
	onSent func(total int)
	// stallTimeout overrides that of the configuration.
	stallTimeout time.Duration
}

// retry repeats attempt while it fails for a reason that may pass.
func (c *Client) retry(ctx context.Context, attempt func() error) error {
	pause := sleep.NewBackoff(firstRetryDelay, maxRetryDelay)
	for n := 1; ; n++ {
		err := attempt()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if n >= c.config.attempts || !isTransient(err) {
			return err
		}

		if !pause.Wait(ctx) {
			return ctx.Err()
		}
	}
}

// fetchDocument decodes the response to r, which must have the root element of a T.
func fetchDocument[T any](ctx context.Context, c *Client, r request) (result T, _ error) {
	_, body, err := c.call(ctx, r)
	if err != nil {
		return result, err
	}
	if err := xml.Unmarshal(body, &result); err != nil {
		return result, fmt.Errorf("the response is not that of S3 (%w); check AWS_ENDPOINT_URL", err)
	}
	return result, nil
}

// call returns a whole response.
func (c *Client) call(ctx context.Context, r request) (header http.Header, body []byte, _ error) {
	err := c.retry(ctx, func() error {
		response, err := c.send(ctx, r)
		if err != nil {
			return err
		}
		defer response.Body.Close()

		header = response.Header
		body, err = io.ReadAll(io.LimitReader(response.Body, maxDocumentSize))
		if err != nil {
			return err
		}

		// A completion can fail after its status has been sent.
		if failure := c.parseError(response, body); failure.Code != "" {
			return failure
		}
		return nil
	})
	return header, body, err
}

// send makes one attempt, and returns only a successful response. It follows no redirect.
func (c *Client) send(ctx context.Context, r request) (*http.Response, error) {
	ctx, watch := startWatchdog(ctx, cmp.Or(r.stallTimeout, c.config.stallTimeout))
	signed, err := c.signRequest(ctx, r)
	if err != nil {
		watch.release()
		return nil, err
	}
	if len(r.body) > 0 {
		signed.ContentLength = int64(len(r.body))
		signed.Body = io.NopCloser(&requestBody{data: bytes.NewReader(r.body), watch: watch, onSent: r.onSent})
	}

	response, err := c.transport.RoundTrip(signed)
	if err != nil {
		watch.release()
		return nil, &networkError{host: signed.URL.Host, cause: watch.explain(err)}
	}
	watch.pause()
	response.Body = &responseBody{body: response.Body, watch: watch, host: signed.URL.Host}
	if response.StatusCode < http.StatusMultipleChoices {
		return response, nil
	}

	defer response.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxDocumentSize)) // The status is enough.
	return nil, c.parseError(response, body)
}

func (c *Client) signRequest(ctx context.Context, r request) (*http.Request, error) {
	target := c.config.locateBucket(c.bucket) + "/" + escapeKey(r.key)
	if len(r.query) > 0 {
		target += "?" + strings.ReplaceAll(r.query.Encode(), "+", "%20")
	}
	signed, err := http.NewRequestWithContext(ctx, r.method, target, nil)
	if err != nil {
		return nil, err
	}
	maps.Copy(signed.Header, r.header)

	// All servers know this checksum, and Amazon requires a checksum under Object Lock.
	if r.method == http.MethodPut {
		checksum := md5.Sum(r.body)
		signed.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(checksum[:]))
	}

	hash := sha256.Sum256(r.body)
	signer := sigv4.New(func(o *v4.SignerOptions) {
		o.DisableDoublePathEscape = true
		o.AddPayloadHashHeader = true
	})
	return signed, signer.SignRequest(&sigv4.SignRequestInput{
		Request: signed, PayloadHash: hash[:], Credentials: c.config.credentials, Service: "s3", Region: c.config.region,
	})
}

// escapeKey leaves only slashes and unreserved characters, as S3 does to check a signature.
func escapeKey(key string) string {
	return strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(key))
}

func isTransient(err error) bool {
	if failure, ok := errors.AsType[*responseError](err); ok {
		return failure.isTransient()
	}
	failure, ok := errors.AsType[*networkError](err)
	return ok && !failure.isUntrusted()
}
