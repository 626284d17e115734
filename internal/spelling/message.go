package spelling

import (
	"regexp"
	"strings"
)

// unknownNames match the standard library's messages that have a wrong name and the valid ones.
var unknownNames = []*regexp.Regexp{
	regexp.MustCompile(`has no field ([^;,]+)[^;]*; it has ([^;]+)`),
	regexp.MustCompile(`([^.\s:]+):? has no default in all: (.+)`),
	regexp.MustCompile(`there is no environment (\S+); there are: (.+)`),
	regexp.MustCompile(`no port is named "?([^\s"]+)"?; .*ports(?::| has) \[?([^\]]+)`),
}

// NearestInMessage is [Nearest] for an error of the standard library that rejects a name
// and lists the valid ones. It returns "" for other messages.
func NearestInMessage(message string) string {
	for _, pattern := range unknownNames {
		if m := pattern.FindStringSubmatch(message); m != nil {
			return Nearest(m[1], strings.Split(m[2], ", "))
		}
	}
	return ""
}
