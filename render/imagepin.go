package render

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/tagged"
)

// imagePinsFormat is the value of the field format in a pin file.
const imagePinsFormat = "writ.dev/pins/v1"

// ImagePin is the built image that an environment runs, and the source that it came from.
type ImagePin struct {
	// Ref is the image in its registry, as NAME@sha256:DIGEST.
	Ref string `yaml:"ref,required" is:"ref"`
	// Platform is what the image was built for, such as linux/arm64.
	Platform string `yaml:"platform" is:"platform"`
	// Commit is the full ID of the Git commit that was built.
	Commit string `yaml:"commit" is:"commit"`
	// Sources is a digest of the files and settings that the build used.
	Sources string `yaml:"sources" is:"digest"`
	// Pos is the position of the pin in its file.
	Pos diag.Position `yaml:",pos"`
}

// ImagePins holds the pins of one environment by the names of their images. Only Ref is
// set in every pin.
type ImagePins map[string]ImagePin

var (
	imagePinsFile = regexp.MustCompile(`^writ\.(?:([a-z0-9-]+)\.)?pins$`)
	pinnedRef     = regexp.MustCompile(`^[a-z0-9][a-zA-Z0-9._:/-]{0,380}@sha256:[0-9a-f]{64}$`)
	commitID      = regexp.MustCompile(`^([0-9a-f]{40}|[0-9a-f]{64})$`)
	sourcesDigest = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)
)

// NameImagePinsFile returns the name of an environment's pin file, which is beside the
// project file. The environment is empty in a project that has none.
func NameImagePinsFile(environment string) string {
	if environment == "" {
		return "writ.pins"
	}
	return "writ." + environment + ".pins"
}

// MatchImagePinsFile is the inverse of [NameImagePinsFile].
func MatchImagePinsFile(name string) (environment string, isPinsFile bool) {
	match := imagePinsFile.FindStringSubmatch(name)
	if match == nil {
		return "", false
	}
	return match[1], true
}

// Encode returns the text of a pin file. Blank lines separate the images, so that Git can
// merge or revert their changes one by one.
func (pins ImagePins) Encode() []byte {
	var text bytes.Buffer
	fmt.Fprintf(&text, "# Written by 'writ image pin'. Commit this file.\nformat: %s\nimages:\n", imagePinsFormat)

	for _, name := range slices.Sorted(maps.Keys(pins)) {
		pin := pins[name]
		fmt.Fprintf(&text, "\n  %s:\n", name)
		for _, field := range [][2]string{{"ref", pin.Ref}, {"platform", pin.Platform}, {"commit", pin.Commit}, {"sources", pin.Sources}} {
			if field[1] != "" {
				fmt.Fprintf(&text, "    %s: %s\n", field[0], field[1])
			}
		}
	}
	return text.Bytes()
}

var pinFormats = map[string]tagged.Format{
	"name":     projectFormats["name"],
	"platform": projectFormats["platform"],
	"ref":      requireText(pinnedRef.MatchString, "must be NAME@sha256: and 64 hexadecimal digits, not %.100q", ""),
	"commit":   requireText(commitID.MatchString, "must be the full ID of a Git commit, not %.100q", ""),
	"digest":   requireText(sourcesDigest.MatchString, "must be sha256: and 64 hexadecimal digits, not %.100q", ""),
}

// ParseImagePins reads the text of a pin file. Its errors are a [diag.List] with positions
// in the file of that name. Without an error, the result is not nil.
func ParseImagePins(name string, data []byte) (ImagePins, error) {
	const code = "PINS"

	var file struct {
		Format string        `yaml:"format"`
		Images ImagePins     `yaml:"images,null" keys:"name"`
		Pos    diag.Position `yaml:",pos"`
	}
	file.Images = ImagePins{}
	problems := readDocument(tagged.Definition{File: name, Code: code, Formats: pinFormats}, data, &file)

	switch whole := (diag.Position{File: name}); {
	case bytes.Contains(data, []byte("<<<<<<< ")):
		problems = diag.Errorf(whole, code, "has a merge conflict")
		problems[0].Hint = "keep one side with 'git checkout --ours' or '--theirs', and run 'writ image pin' again"
	case !file.Pos.IsValid() && len(problems) == 0:
		problems = diag.Errorf(whole, code, "is empty")
	case file.Pos.IsValid() && file.Format != imagePinsFormat: // another format may have other fields, so their errors would mislead
		problems = diag.Errorf(file.Pos, code, "the format is %.60q, not %s", file.Format, imagePinsFormat)
		problems[0].Hint = "restore the file from Git, or upgrade Writ if a later version wrote it"
	case len(problems) == 0:
		return file.Images, nil
	}

	for i := range problems {
		problems[i].Hint = cmp.Or(problems[i].Hint, "restore the file from Git, or delete it and run 'writ image pin'")
	}
	return nil, problems.Err()
}
