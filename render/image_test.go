package render

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParseDockerfileImage(t *testing.T) {
	p, err := ParseProject([]byte(`
images: {web: {context: ./web, dockerfile: ../Dockerfile.prod, target: runtime, args: {A: b, N: 1.10}}}
platform: linux/arm64
environments: {dev: {}, prod: {platform: linux/s390x}}
`))
	if err != nil {
		t.Fatal(err)
	}

	want := &DockerfileBuild{Context: "web", File: "../Dockerfile.prod", Target: "runtime", Args: map[string]string{"A": "b", "N": "1.10"}}
	if diff := cmp.Diff(want, p.Images[0].Dockerfile); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	for i, want := range []string{"arm64", "s390x"} {
		if got := p.ImageArch(p.Environments[i]); got != want {
			t.Errorf("%s: got %q, want %q", p.Environments[i].Name, got, want)
		}
	}
}

func TestParseImageRefuses(t *testing.T) {
	for text, want := range map[string]string{
		"images: {web: {go: a, context: b}}":                "writ.yaml:1:15: .images.web: has both go and",
		"images: {web: {go: a, args: {}}}":                  "has both go and",
		"images: {web: {dockerfile: a}}":                    "has no build context",
		"images: {web: {context: /a}}":                      "is not a relative path",
		"images: {web: {context: a, dockerfile: /b}}":       "is not a relative path",
		"images: {web: {context: a, args: {A=b: c}}}":       "invalid argument name",
		"images: {web: {context: a, args: {A: null}}}":      ".args.A: must be a string",
		"platform: arm64":                                   `writ.yaml:1:11: .platform: unknown platform "arm64"`,
		"environments: {prod: {platform: 'linux/aarch64'}}": ".environments.prod.platform: unknown platform",
	} {
		if _, err := ParseProject([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
