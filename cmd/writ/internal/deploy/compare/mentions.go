package compare

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// maxExplained bounds the number of files whose users are searched.
const maxExplained = 50

// describeUser returns an addition to the reason why a file is not reviewed, or "".
func (e *evidence) describeUser(name, reason string) string {
	if reason != reasonUnread && reason != reasonDefaults {
		return ""
	}

	user := e.findUnfollowedUser(name)
	if user == "" {
		return ""
	}
	return "; " + path.Join(e.userDir, user) + " may use it, and is not followed"
}

// findUnfollowedUser returns a file that no program reads and that seems to use another,
// or "": one in a directory above that has its path, or else a helmfile there.
func (e *evidence) findUnfollowedUser(name string) string {
	if user := e.head.findAbove(name, func(candidate string) bool { return e.isUnreadMention(candidate, name) }); user != "" {
		return user
	}
	return e.head.findAbove(name, isHelmfile)
}

// isListedByUnread reports whether a kustomization that was not rendered has a file as input.
func (e *evidence) isListedByUnread(name string) bool {
	user := e.head.findAbove(name, func(candidate string) bool {
		return strings.HasPrefix(path.Base(candidate), "kustomization.") && e.isUnreadMention(candidate, name)
	})
	return user != ""
}

func (e *evidence) isUnreadMention(user, name string) bool {
	if e.read[user] || e.settings[user] || isDocumentation(user) || path.Base(user)[0] == '.' {
		return false
	}

	data, _ := e.head.readFile(user) // then it mentions nothing
	return bytes.Contains(data, []byte(strings.TrimPrefix(name, path.Dir(user)+"/")))
}

func isHelmfile(name string) bool { return strings.HasPrefix(path.Base(name), "helmfile.") }

// findAbove returns the nearest other file beside or above one that is accepted, or "".
func (s *side) findAbove(name string, accept func(string) bool) string {
	for dir := name; dir != "." && filepath.IsLocal(dir); {
		dir = path.Dir(dir)
		if s.listings[dir] == nil {
			s.listings[dir], _ = os.ReadDir(s.resolve(dir)) // it may be deleted
		}

		for _, e := range s.listings[dir] {
			if candidate := path.Join(dir, e.Name()); candidate != name && accept(candidate) {
				return candidate
			}
		}
	}
	return ""
}
