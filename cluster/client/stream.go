package client

import (
	"io"
	"net/http"
)

// streamBody makes write produce the body of a request. It ends when the transport
// closes the body.
func streamBody(req *http.Request, write func(io.Writer) error) {
	r, w := io.Pipe()
	go func() { w.CloseWithError(write(w)) }()
	req.Body, req.GetBody, req.ContentLength = r, nil, -1
	req.Header.Set("Content-Type", "application/octet-stream")
}
