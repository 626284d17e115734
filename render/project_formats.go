package render

import (
	"cmp"
	"fmt"
	"io/fs"
	"net/netip"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/render/internal/lifecycle"
	"github.com/writ-dev/writ/render/internal/tagged"
)

// projectFormats are the kinds of scalars in a project file.
var projectFormats = map[string]tagged.Format{
	"address":    parseServicePort,
	"argument":   requireText(isArgumentName, "invalid argument name %.100q", "write NAME: VALUE, with the name of an ARG of the Dockerfile"),
	"cidr":       parseCIDR,
	"depth":      adaptFormat(ParseStack),
	"dir":        func(text string) (any, error) { return parsePath(text, hintSharedLibrary) },
	"duration":   adaptFormat(ParseTime),
	"evaluator":  adaptFormat(ParseJsonnetEvaluator),
	"gateway":    parseGateway,
	"glob":       parseGlob,
	"host":       parseCopyHost,
	"controller": requireText(isControllerName, "%.100q is not the name of a controller", "write the spec.controller of the IngressClass, such as k8s.io/ingress-nginx"),
	"key":        requireLabel(content.IsLabelKey),
	"label":      requireLabel(content.IsLabelValue),
	"mode":       adaptFormat(ParseCUEMode),
	"name":       requireText(projectName.MatchString, "invalid name %.100q: must be at most 63 lower-case letters, digits or '-'", ""),
	"path":       func(text string) (any, error) { return parsePath(text, hintRelativePath) },
	"pattern":    parsePattern,
	"platform":   keepText(ParsePlatform),
	"port":       parseForeignPort,
	"proxy":      func(text string) (any, error) { return text, checkPrometheusAddress(text, false) },
	"registry":   parseRegistry,
	"relative":   requireText(isRelativePath, "%.100q is not a relative path", "write it relative to its parent, with / between directories"),
	"repository": requireText(isChartRepository, "%.100q must be an http, https or oci URL", "for a chart in the project, use entry instead of chart"),
	"server":     parseServer,
	"service":    requireText(isServiceName, "%.100q does not name a Service", "write NAMESPACE/NAME"),
	"share":      parseSharedEntry,
	"size":       adaptFormat(ParseSize),
	"target":     parseCallerTarget,
	"url":        func(text string) (any, error) { return text, checkPrometheusAddress(text, true) },
	"version":    keepText(lifecycle.ParseRelease),
	"year":       requireText(func(text string) bool { return text == "2027" }, "the only edition is 2027, not %.100q", "remove the line, which selects nothing"),
}

const (
	hintRelativePath  = "use a relative path below the directory of " + ProjectFile
	hintSharedLibrary = "remove it; projects share the lib directory beside a jsonnetfile.json above them"
	hintPattern       = "patterns support *, ? and [a-z]"
)

func adaptFormat[T any](parse func(string) (T, error)) tagged.Format {
	return func(text string) (any, error) { return parse(text) }
}

// keepText returns a format that accepts what parse does.
func keepText[T any](parse func(string) (T, error)) tagged.Format {
	return func(text string) (any, error) {
		_, err := parse(text)
		return text, err
	}
}

// requireText returns a format whose error has the text as the argument of message.
func requireText(isValid func(string) bool, message, hint string) tagged.Format {
	return func(text string) (any, error) {
		if !isValid(text) {
			return nil, tagged.Errorf(message, text).WithHint(hint)
		}
		return text, nil
	}
}

func requireLabel(listProblems func(string) []string) tagged.Format {
	return func(text string) (any, error) {
		if problems := listProblems(text); len(problems) > 0 {
			return nil, tagged.Errorf("is not a valid label: %s", problems[0]).WithHint("copy the labels from the cluster")
		}
		return text, nil
	}
}

func isArgumentName(name string) bool { return name != "" && !strings.ContainsAny(name, "= \t\n") }

func isControllerName(name string) bool { return strings.Contains(name, "/") }

func isRelativePath(name string) bool {
	return !path.IsAbs(name) && filepath.VolumeName(name) == "" && !strings.Contains(name, `\`)
}

func isChartRepository(text string) bool {
	scheme, _, _ := strings.Cut(text, "://")
	return scheme == "https" || scheme == "http" || scheme == "oci"
}

func isServiceName(text string) bool {
	namespace, name, _ := strings.Cut(text, "/")
	return projectName.MatchString(namespace) && projectName.MatchString(name)
}

func isPort(s string) bool {
	number, err := strconv.ParseUint(s, 10, 16)
	return err == nil && number > 0 || len(validation.IsValidPortName(s)) == 0
}

// parsePath cleans a slash-separated path that stays inside the project.
func parsePath(text, hint string) (string, error) {
	name := path.Clean(text)
	if strings.Contains(name, `\`) {
		return "", tagged.Errorf("%q has a backslash", text).WithHint("use / to separate directories, on every system")
	}
	if !fs.ValidPath(name) || filepath.VolumeName(name) != "" {
		return "", tagged.Errorf("%q is outside of the project", text).WithHint(hint)
	}
	return name, nil
}

func parseGlob(text string) (any, error) {
	if _, err := path.Match(text, ""); err != nil && !strings.Contains(text, `\`) {
		return nil, tagged.Errorf("invalid pattern %q", text).WithHint(hintPattern)
	}
	return parsePath(text, hintRelativePath)
}

// parsePattern reads a glob that also covers everything below what it matches.
func parsePattern(text string) (any, error) {
	if strings.Contains(text, "**") {
		return nil, tagged.Errorf("invalid pattern %q", text).WithHint(hintPattern + ", and a directory includes everything below it")
	}
	return parseGlob(text)
}

// parseServer does not repeat a wrong URL, which may hold a password.
func parseServer(text string) (any, error) {
	if u, err := url.Parse(text); err != nil || u.Host == "" || u.User != nil || u.Scheme != "https" && u.Scheme != "http" {
		return nil, tagged.Errorf("must be a URL without credentials").WithHint("copy it from the kubeconfig, such as https://prod.example.com:6443")
	}
	return text, nil
}

func parseCIDR(text string) (any, error) {
	prefix, err := netip.ParsePrefix(text)
	if err != nil || prefix != prefix.Masked() {
		return nil, tagged.Errorf("must be a CIDR without host bits").WithHint("write a range such as 192.0.2.0/24, or 192.0.2.7/32 for one address")
	}
	return prefix, nil
}

func parseForeignPort(text string) (any, error) {
	ports, protocol, _ := strings.Cut(text, "/")
	port, target, _ := strings.Cut(ports, ":")

	p := ForeignPort{port, cmp.Or(target, port), cmp.Or(protocol, "TCP")}
	if !isPort(p.Port) || !isPort(p.Target) || !slices.Contains([]string{"TCP", "UDP", "SCTP"}, p.Protocol) {
		return nil, tagged.Errorf("must have the form PORT[:TARGET][/PROTOCOL]").WithHint(`write "5432", "80:http" or "53:5353/UDP"`)
	}
	return p, nil
}

// ParseTime reads a time such as 30s.
func ParseTime(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err == nil && d <= 0 {
		err = fmt.Errorf("%q is not positive", text)
	}
	return d, err
}

// maxStack bounds what a stack limit may be: more would not fit into memory.
const maxStack = 100_000

// ParseStack reads a number of calls.
func ParseStack(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > maxStack {
		return 0, fmt.Errorf("invalid stack depth %q: must be between 1 and %d", text, maxStack)
	}
	return n, nil
}

// ParseSize reads a number of bytes such as 512MiB, 2GiB or 1000000.
func ParseSize(text string) (int64, error) {
	digits, shift := text, 0
	for unit, bits := range map[string]int{"KiB": 10, "MiB": 20, "GiB": 30} {
		if d, ok := strings.CutSuffix(text, unit); ok {
			digits, shift = d, bits
		}
	}
	n, err := strconv.ParseInt(strings.TrimSpace(digits), 10, 64)
	if err != nil || n <= 0 || n > 1<<40>>shift {
		return 0, fmt.Errorf("invalid size %q: must be a whole number of bytes, KiB, MiB or GiB", text)
	}
	return n << shift, nil
}

// ParseCUEMode reads how CUE packages are to be evaluated; see lang.Settings.WholeCUE.
func ParseCUEMode(name string) (isWhole bool, err error) {
	if name != "split" && name != "whole" {
		return false, fmt.Errorf("unknown mode %q: want split or whole", name)
	}
	return name == "whole", nil
}

// ParseJsonnetEvaluator reads the name of a Jsonnet evaluator, and reports whether it is
// the reference; see lang.Settings.ReferenceJsonnet.
func ParseJsonnetEvaluator(name string) (isReference bool, err error) {
	if name != "writ" && name != "go-jsonnet" {
		return false, fmt.Errorf("unknown evaluator %q: want writ or go-jsonnet", name)
	}
	return name == "go-jsonnet", nil
}
