package capped

import (
	"io"
	"slices"
	"testing"
)

func TestWritersKeepTheirEnd(t *testing.T) {
	const text = "abcdefg"

	for limit := range len(text) + 2 {
		for size := 1; size <= len(text); size++ {
			head := &Head{Limit: limit}
			strict := &Head{Limit: limit, Strict: true}
			tail := &Tail{Limit: limit}

			var strictErr error
			for chunk := range slices.Chunk([]byte(text), size) {
				if _, err := io.MultiWriter(head, tail).Write(chunk); err != nil {
					t.Fatal(err)
				}
				_, strictErr = strict.Write(chunk)
			}

			kept := min(limit, len(text))
			if head.String() != text[:kept] || tail.String() != text[len(text)-kept:] {
				t.Errorf("limit %d, writes of %d: head %q, tail %q", limit, size, head, tail)
			}
			if want := kept < len(text); head.IsTruncated() != want || (strictErr != nil) != want {
				t.Errorf("limit %d, writes of %d: truncated %t, error %v", limit, size, head.IsTruncated(), strictErr)
			}
		}
	}
}
