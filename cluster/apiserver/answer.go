package apiserver

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/object"
)

// form is how an answer is to look: which transformation, in which encoding.
type form struct {
	// as is empty, "Table", "PartialObjectMetadata" or "PartialObjectMetadataList".
	as   string
	yaml bool
}

// negotiate picks the first form in Accept that is served. What only asks for
// protobuf is answered with JSON: its clients look at the Content-Type.
func negotiate(r *http.Request) form {
	for clause := range strings.SplitSeq(r.Header.Get("Accept"), ",") {
		media, params, err := parseMedia(strings.TrimSpace(clause))
		if err != nil {
			continue
		}
		switch media {
		case "application/json", "application/*", "*/*":
			as := params["as"]
			if as == "" {
				return form{}
			}
			if params["g"] == "meta.k8s.io" && params["v"] == "v1" && (as == "Table" || as == "PartialObjectMetadata" || as == "PartialObjectMetadataList") {
				return form{as: as}
			}
		case "application/yaml":
			return form{yaml: true}
		}
	}
	return form{}
}

// acceptable refuses who can read none of the forms of an object. Accept that
// makes no sense is taken as any.
func acceptable(r *http.Request) error {
	for clause := range strings.SplitSeq(r.Header.Get("Accept"), ",") {
		media, _, err := parseMedia(strings.TrimSpace(clause))
		if err != nil {
			return nil
		}
		switch media {
		case "application/json", "application/yaml", "application/vnd.kubernetes.protobuf", "application/*", "*/*":
			return nil
		}
	}
	return notAcceptable("only the following media types are accepted: application/json, application/yaml, application/vnd.kubernetes.protobuf")
}

// acceptsOnlyTable reports whether the client can read nothing but a Table.
func acceptsOnlyTable(r *http.Request) bool {
	return !slices.ContainsFunc(strings.Split(r.Header.Get("Accept"), ","), func(clause string) bool {
		_, params, _ := parseMedia(strings.TrimSpace(clause))
		return params["as"] != "Table"
	})
}

func notAcceptable(message string) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Code: http.StatusNotAcceptable, Reason: metav1.StatusReasonNotAcceptable, Message: message,
	}}
}

// send writes a JSON document, given in parts, or YAML when the client prefers it.
func (s *Server) send(w http.ResponseWriter, r *http.Request, code int, parts ...[]byte) {
	f := negotiate(r)
	contentType := "application/json"
	switch {
	case f.yaml:
		if y, err := yaml.JSONToYAML(slices.Concat(parts...)); err == nil {
			parts, contentType = [][]byte{y}, "application/yaml"
		}
	case callOf(r).info.query.Get("pretty") == "true":
		var buf bytes.Buffer
		if json.Indent(&buf, slices.Concat(parts...), "", "  ") == nil {
			parts = [][]byte{buf.Bytes()}
		}
	}
	length := 0
	for _, p := range parts {
		length += len(p)
	}
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Length", strconv.Itoa(length))
	w.WriteHeader(code)
	if r.Method != http.MethodHead {
		writeParts(w, parts)
	}
}

// writeParts writes parts, many small ones together: each write of HTTP/2 is a
// frame, and waits for its turn.
func writeParts(w io.Writer, parts [][]byte) {
	if len(parts) == 1 {
		_, _ = w.Write(parts[0])
		return
	}
	b := buffers.Get().(*bufio.Writer)
	b.Reset(w)
	defer func() {
		b.Reset(nil)
		buffers.Put(b)
	}()
	for _, p := range parts {
		if _, err := b.Write(p); err != nil {
			return // the client is gone
		}
	}
	_ = b.Flush()
}

var buffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 128<<10) }}

// sendValue writes a typed value.
func (s *Server) sendValue(w http.ResponseWriter, r *http.Request, code int, v any) {
	b, err := object.Marshal(v)
	if err != nil {
		s.fail(w, r, apierrors.NewInternalError(err))
		return
	}
	s.send(w, r, code, b)
}

// fail writes an error as a Status.
func (s *Server) fail(w http.ResponseWriter, r *http.Request, err error) {
	if rejection, ok := errors.AsType[rejectionError](context.Cause(r.Context())); ok {
		err = rejection // it has cancelled the request
	}

	st := statusOf(err)
	if a, ok := w.(*record); ok {
		a.failed(st)
	}
	if st.Details != nil && st.Details.RetryAfterSeconds > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(int(st.Details.RetryAfterSeconds)))
	}
	hasClientLeft := errors.Is(r.Context().Err(), context.Canceled)
	if st.Code >= 500 && !hasClientLeft {
		s.o.Logger.Warn("request failed", "method", r.Method, "path", r.URL.Path, "error", st.Message)
	}
	b, merr := object.Marshal(st)
	if merr != nil {
		http.Error(w, merr.Error(), http.StatusInternalServerError)
		return
	}
	s.send(w, r, int(st.Code), b)
}

func statusOf(err error) metav1.Status {
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		err = apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("limit is %d bytes", tooLarge.Limit))
	}
	var s apierrors.APIStatus
	if !errors.As(err, &s) {
		s = apierrors.NewInternalError(err)
	}
	st := s.Status()
	st.APIVersion, st.Kind = "v1", "Status"
	if st.Code < 400 || st.Code > 599 {
		st.Code = http.StatusInternalServerError
	}
	return st
}

// warn adds warnings in the form of RFC 7234, section 5.5, which kubectl
// prints.
func warn(w http.ResponseWriter, texts []string) {
	const most, length = 20, 500
	seen := map[string]bool{}
	for _, t := range texts {
		t = strings.Map(func(r rune) rune {
			if r < ' ' || r == 0x7f {
				return ' '
			}
			return r
		}, t)
		if len(t) > length {
			t = strings.ToValidUTF8(t[:length], "") + "..."
		}
		if seen[t] || len(seen) == most {
			continue
		}
		seen[t] = true
		t = strings.ReplaceAll(strings.ReplaceAll(t, `\`, `\\`), `"`, `\"`)
		w.Header().Add("Warning", `299 - "`+t+`"`)
	}
}
