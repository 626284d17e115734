package locate

import (
	"net/url"
	"path/filepath"
	"runtime"
	"strings"
)

// FormatURI returns the file URI of an absolute path. The server of a UNC path is its host.
func FormatURI(file string) string {
	u := url.URL{Scheme: "file", Path: filepath.ToSlash(file)}
	if share, isUNC := strings.CutPrefix(u.Path, "//"); isUNC && runtime.GOOS == "windows" {
		u.Host, u.Path, _ = strings.Cut(share, "/")
	}

	u.Path = "/" + strings.TrimPrefix(u.Path, "/")
	return u.String()
}

// ParseURI returns the path of a file URI, if it has one on this system.
func ParseURI(uri string) (string, bool) {
	// VS Code escapes the host wsl$, which url.Parse rejects.
	u, err := url.Parse(strings.ReplaceAll(uri, "%24", "$"))
	if err != nil || u.Scheme != "file" {
		return "", false
	}

	isLocal := u.Host == "" || u.Host == "localhost"
	if !isLocal && runtime.GOOS != "windows" {
		return "", false
	}

	file := u.Path
	if onDrive := strings.TrimPrefix(file, "/"); isLocal && filepath.VolumeName(onDrive) != "" {
		file = onDrive
	} else if u.Host != "" && runtime.GOOS == "windows" {
		file = "//" + u.Host + file
	}
	return filepath.Clean(file), true
}
