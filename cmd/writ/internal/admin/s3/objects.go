package s3

import (
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"net/url"
	"strings"
)

var errEndlessListing = errors.New("the storage cut the listing short without a way to continue; check that it supports ListObjectsV2")

type objectPage struct {
	XMLName               xml.Name `xml:"ListBucketResult"`
	Keys                  []string `xml:"Contents>Key"`
	IsTruncated           bool
	NextContinuationToken string
}

// List returns all keys that have a prefix and no slash after it, or none and an error.
func (c *Client) List(ctx context.Context, prefix string) (keys []string, _ error) {
	query := url.Values{"list-type": {"2"}, "prefix": {prefix}, "delimiter": {"/"}}
	for {
		page, err := fetchDocument[objectPage](ctx, c, request{method: http.MethodGet, query: query})
		if err != nil {
			return nil, err
		}

		keys = append(keys, page.Keys...)
		if !page.IsTruncated {
			return keys, nil
		}
		if page.NextContinuationToken == "" || page.NextContinuationToken == query.Get("continuation-token") {
			return nil, errEndlessListing
		}
		query.Set("continuation-token", page.NextContinuationToken)
	}
}

// Delete removes an object, if it exists.
func (c *Client) Delete(ctx context.Context, key string) error {
	_, _, err := c.call(ctx, request{method: http.MethodDelete, key: key})
	if IsNotFound(err) {
		return nil
	}
	return err
}

// Put creates a small object with one request.
func (c *Client) Put(ctx context.Context, key string, content []byte) error {
	_, _, err := c.call(ctx, request{method: http.MethodPut, key: key, body: content})
	return err
}

// Metadata is the user metadata of an object, by names in lower case.
type Metadata map[string]string

const metadataPrefix = "x-amz-meta-"

// ReadMetadata returns the metadata that an object was uploaded with.
func (c *Client) ReadMetadata(ctx context.Context, key string) (Metadata, error) {
	header, _, err := c.call(ctx, request{method: http.MethodHead, key: key})
	if err != nil {
		return nil, err
	}

	metadata := Metadata{}
	for field := range header {
		for _, prefix := range []string{metadataPrefix, "x-goog-meta-"} {
			if name, ok := strings.CutPrefix(strings.ToLower(field), prefix); ok {
				metadata[name] = header.Get(field)
			}
		}
	}
	return metadata, nil
}
