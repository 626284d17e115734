package s3

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/aws/smithy-go/aws-http-auth/credentials"
)

// Config says where and as whom a client connects.
type Config struct {
	// endpoint is nil for Amazon S3.
	endpoint    *url.URL
	region      string
	credentials credentials.Credentials
	// roots is nil for the system's authorities.
	roots    *x509.CertPool
	attempts int
	// stallTimeout ends a request that moves no data. It is shorter than the 30 seconds
	// after which a node gives up on a backup, so that the request can be repeated.
	stallTimeout time.Duration
}

// LoadConfig reads the AWS_* variables. If they have no keys, it takes the keys and every
// setting that they lack from a profile of the AWS CLI. It never asks a metadata service.
func LoadConfig(getenv func(string) string) (c Config, err error) {
	c.stallTimeout = 20 * time.Second

	p, err := loadProfile(getenv)
	if err != nil {
		return c, err
	}

	region := p.choose(getenv, "region", "AWS_REGION", "AWS_DEFAULT_REGION")
	c.region = cmp.Or(region.value, "us-east-1")
	if !regexp.MustCompile(`^[\w-]+$`).MatchString(c.region) {
		return c, fmt.Errorf("%s %q is not a region; use a name such as eu-west-1", region.origin, c.region)
	}

	c.attempts, err = strconv.Atoi(cmp.Or(getenv("AWS_MAX_ATTEMPTS"), "5"))
	if err != nil || c.attempts < 1 {
		return c, errors.New("AWS_MAX_ATTEMPTS must be a number, at least 1")
	}

	if c.endpoint, err = loadEndpoint(getenv, p); err != nil {
		return c, err
	}
	if c.roots, err = loadRoots(p.choose(getenv, "ca_bundle", "AWS_CA_BUNDLE")); err != nil {
		return c, err
	}
	c.credentials, err = loadCredentials(getenv, p)
	return c, err
}

// ReadEndpointHost returns the host[:port] that a client would connect to, or "" for Amazon
// or if the configuration is invalid. It needs no credentials.
func ReadEndpointHost(getenv func(string) string) string {
	p, _ := loadProfile(getenv) // A variable can still name the endpoint.
	endpoint, err := loadEndpoint(getenv, p)
	if err != nil || endpoint == nil {
		return ""
	}
	return endpoint.Host
}

// loadEndpoint returns nil for Amazon. It does not quote a URL, which may have a password.
func loadEndpoint(getenv func(string) string, p profile) (*url.URL, error) {
	endpoint, err := p.chooseEndpoint(getenv)
	if err != nil || endpoint.value == "" {
		return nil, err
	}

	u, err := url.Parse(endpoint.value)
	isHTTP := err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Host != ""
	if !isHTTP || u.User != nil || u.RawQuery != "" {
		return nil, fmt.Errorf("%s must have the form https://HOST[:PORT], without credentials", endpoint.origin)
	}
	return u, nil
}

func loadRoots(path setting) (*x509.CertPool, error) {
	if path.value == "" {
		return nil, nil
	}

	text, err := os.ReadFile(path.value)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path.origin, err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s has no certificate; set %s to a PEM file", path.value, path.origin)
	}
	return roots, nil
}

func loadCredentials(getenv func(string) string, p profile) (credentials.Credentials, error) {
	found := credentials.Credentials{
		AccessKeyID:     getenv("AWS_ACCESS_KEY_ID"),
		SecretAccessKey: getenv("AWS_SECRET_ACCESS_KEY"),
		SessionToken:    getenv("AWS_SESSION_TOKEN"),
	}
	hasID, hasSecret := found.AccessKeyID != "", found.SecretAccessKey != ""
	if hasID != hasSecret {
		return found, errors.New("set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither")
	}
	if hasID {
		return found, nil
	}
	return p.findCredentials()
}

// locateBucket returns the URL of a bucket, without a final slash.
func (c Config) locateBucket(bucket string) string {
	if c.endpoint != nil {
		return strings.TrimSuffix(c.endpoint.String(), "/") + "/" + bucket
	}

	host := "s3." + c.region + ".amazonaws.com"
	if strings.HasPrefix(c.region, "cn-") {
		host += ".cn"
	}
	// Amazon's certificate covers one more label, and a host name has no case.
	if strings.ContainsAny(bucket, "._") || bucket != strings.ToLower(bucket) {
		return "https://" + host + "/" + bucket
	}
	return "https://" + bucket + "." + host
}
