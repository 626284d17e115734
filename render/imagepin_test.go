package render

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

var (
	testDigest = "sha256:" + strings.Repeat("1", 64)
	testPin    = ImagePin{Ref: "registry.test/shop-web@" + testDigest, Platform: "linux/arm64", Commit: strings.Repeat("2", 40), Sources: testDigest}
	ignorePos  = cmpopts.IgnoreFields(ImagePin{}, "Pos")
)

// The text is a fixture of the format writ.dev/pins/v1.
func TestImagePinsFormat(t *testing.T) {
	const text = `# Written by 'writ image pin'. Commit this file.
format: writ.dev/pins/v1
images:

  2048:
    ref: registry.test/shop-web@sha256:1111111111111111111111111111111111111111111111111111111111111111

  web:
    ref: registry.test/shop-web@sha256:1111111111111111111111111111111111111111111111111111111111111111
    platform: linux/arm64
    commit: 2222222222222222222222222222222222222222
    sources: sha256:1111111111111111111111111111111111111111111111111111111111111111
`
	want := ImagePins{"web": testPin, "2048": {Ref: testPin.Ref}}
	if diff := cmp.Diff(text, string(want.Encode())); diff != "" {
		t.Errorf("the encoding differs (-want +got):\n%s", diff)
	}

	for _, variant := range []string{text, "\uFEFF" + strings.ReplaceAll(text, "\n", "\r\n")} {
		got, err := ParseImagePins("writ.pins", []byte(variant))
		if diff := cmp.Diff(want, got, ignorePos); err != nil || diff != "" {
			t.Errorf("got error %v and difference (-want +got):\n%s", err, diff)
		}
	}
}

func TestImagePinsErrors(t *testing.T) {
	valid := string(ImagePins{"web": testPin}.Encode())
	for _, c := range []struct{ text, want string }{
		{"", "writ.pins: is empty"},
		{"<<<<<<< HEAD\n" + valid, "has a merge conflict"},
		{valid + "---\n" + valid, "exactly one document"},
		{valid[:len(valid)-20], "writ.pins:9:14: .images.web.sources: must be sha256:"},
		{valid + "  web: {}\n", "is given twice"},
		{valid + "  api: {}\n", ".images.api: ref is required"},
		{strings.Replace(valid, "@"+testDigest, ":latest", 1), ".images.web.ref: must be NAME@sha256:"},
		{strings.Replace(valid, testPin.Commit, "--help", 1), "must be the full ID of a Git commit"},
		{strings.Replace(valid, "v1", "v2\nmore: 1", 1), `is "writ.dev/pins/v2", not writ.dev/pins/v1`},
		{strings.Repeat("#", maxProject+1), "is larger than"},
	} {
		if _, err := ParseImagePins("writ.pins", []byte(c.text)); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%.300q: got %v, want %q", c.text, err, c.want)
		}
	}
}

// FuzzImagePins checks that whatever is accepted survives being written and read again.
func FuzzImagePins(f *testing.F) {
	f.Add(ImagePins{"web": testPin, "null": testPin}.Encode())
	f.Add([]byte("{format: writ.dev/pins/v1, images: &a {web: *a}}"))

	f.Fuzz(func(t *testing.T, text []byte) {
		pins, err := ParseImagePins("writ.pins", text)
		if err != nil {
			return
		}

		reread, err := ParseImagePins("writ.pins", pins.Encode())
		if diff := cmp.Diff(pins, reread, ignorePos); err != nil || diff != "" {
			t.Errorf("got error %v and difference (-want +got):\n%s", err, diff)
		}
	})
}
