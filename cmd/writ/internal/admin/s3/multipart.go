package s3

import (
	"context"
	"encoding/xml"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// cleanupTimeout bounds the request that cleans up after a failure or an interrupt.
const cleanupTimeout = 10 * time.Second

// Unfinished is a multipart upload that has been neither completed nor aborted.
type Unfinished struct {
	Key string
	ID  string `xml:"UploadId"`
	// Initiated is zero if the server does not tell it.
	Initiated time.Time
}

type unfinishedPage struct {
	XMLName       xml.Name     `xml:"ListMultipartUploadsResult"`
	Uploads       []Unfinished `xml:"Upload"`
	IsTruncated   bool
	NextKeyMarker string
	NextIDMarker  string `xml:"NextUploadIdMarker"`
}

// ListUnfinished returns the unfinished uploads whose keys have a prefix.
func (c *Client) ListUnfinished(ctx context.Context, prefix string) (uploads []Unfinished, _ error) {
	query := url.Values{"uploads": {""}, "prefix": {prefix}}
	for {
		page, err := fetchDocument[unfinishedPage](ctx, c, request{method: http.MethodGet, query: query})
		if hasCode(err, "NoSuchUpload") { // Some servers answer so instead of an empty list.
			return uploads, nil
		}
		if err != nil {
			return nil, err
		}

		uploads = append(uploads, page.Uploads...)
		if !page.IsTruncated {
			return uploads, nil
		}
		if page.NextKeyMarker == query.Get("key-marker") && page.NextIDMarker == query.Get("upload-id-marker") {
			return nil, errEndlessListing
		}
		query.Set("key-marker", page.NextKeyMarker)
		query.Set("upload-id-marker", page.NextIDMarker)
	}
}

// Abort deletes the parts of an unfinished upload, if it still exists.
func (c *Client) Abort(ctx context.Context, u Unfinished) error {
	_, _, err := c.call(ctx, request{method: http.MethodDelete, key: u.Key, query: url.Values{"uploadId": {u.ID}}})
	if hasCode(err, "NoSuchUpload") {
		return nil
	}
	return err
}

// multipart is an object that is being assembled from parts.
type multipart struct {
	client     *Client
	key, id    string
	parts      []completedPart
	isComplete bool
}

type completedPart struct {
	PartNumber int
	ETag       string
}

func (c *Client) beginMultipart(ctx context.Context, key string, metadata Metadata) (*multipart, error) {
	header := http.Header{}
	for name, value := range metadata {
		header.Set(metadataPrefix+name, value)
	}

	type result struct {
		XMLName xml.Name `xml:"InitiateMultipartUploadResult"`
		ID      string   `xml:"UploadId"`
	}
	begun, err := fetchDocument[result](ctx, c, request{method: http.MethodPost, key: key, query: url.Values{"uploads": {""}}, header: header})
	if err != nil {
		return nil, err
	}
	return &multipart{client: c, key: key, id: begun.ID}, nil
}

func (m *multipart) newPartRequest() request {
	query := url.Values{"uploadId": {m.id}, "partNumber": {strconv.Itoa(len(m.parts) + 1)}}
	return request{method: http.MethodPut, key: m.key, query: query}
}

func (m *multipart) addPart(etag string) {
	m.parts = append(m.parts, completedPart{PartNumber: len(m.parts) + 1, ETag: etag})
}

func (m *multipart) complete(ctx context.Context) error {
	body, err := xml.Marshal(struct {
		XMLName xml.Name        `xml:"http://s3.amazonaws.com/doc/2006-03-01/ CompleteMultipartUpload"`
		Parts   []completedPart `xml:"Part"`
	}{Parts: m.parts})
	if err != nil {
		return err
	}

	type result struct {
		XMLName xml.Name `xml:"CompleteMultipartUploadResult"`
	}
	_, err = fetchDocument[result](ctx, m.client, request{
		method: http.MethodPost, key: m.key, query: url.Values{"uploadId": {m.id}}, body: body, stallTimeout: assemblyTimeout,
	})
	m.isComplete = err == nil
	return err
}

// abort does nothing after complete, and works after ctx has ended. If it fails, the
// upload stays in ListUnfinished.
func (m *multipart) abort(ctx context.Context) {
	if m.isComplete {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	_ = m.client.Abort(ctx, Unfinished{Key: m.key, ID: m.id})
}
