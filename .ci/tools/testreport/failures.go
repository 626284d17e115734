package main

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

const (
	// maxFailures, maxMessageLines and maxLineLength keep the summary within one screen.
	maxFailures     = 10
	maxMessageLines = 3
	maxLineLength   = 160
)

var (
	// testHeader precedes the output of a test, and testResult follows it.
	testHeader = regexp.MustCompile(`^=== (?:RUN|PAUSE|CONT|NAME|ATTR) +(\S*)`)
	testResult = regexp.MustCompile(`^--- (PASS|FAIL|SKIP): (\S+) \(`)

	// scriptFailure is the line of a script's log that names the failed command.
	scriptFailure = regexp.MustCompile(`^FAIL: \S+:\d+: `)
	messageStart  = regexp.MustCompile(`^\w+\.go:\d+: `)
)

// A failure is a failed test, with the lines of its output that are most likely to explain it.
type failure struct {
	pkg, name string
	cause     []string
}

// findFailures reads the output of a failed test. If the test ran itself again in new
// namespaces, that output also holds the output of its subtests.
func findFailures(pkg, name string, output []string) []failure {
	var failedNames []string
	linesByTest := map[string][]string{}
	current := name

	for line := range strings.Lines(strings.Join(output, "")) {
		line = strings.TrimSpace(line)
		header := testHeader.FindStringSubmatch(line)
		result := testResult.FindStringSubmatch(line)

		switch {
		case header != nil:
			current = header[1]
		case line == "FAIL": // the second process has ended
			current = name
		case result != nil && result[1] == "FAIL" && !slices.Contains(failedNames, result[2]):
			failedNames = append(failedNames, result[2])
		case result == nil && line != "":
			linesByTest[current] = append(linesByTest[current], line)
		}
	}

	var failures []failure
	for _, failedName := range failedNames {
		failures = append(failures, failure{pkg: pkg, name: failedName, cause: findCause(linesByTest[failedName])})
	}
	return failures
}

// findCause returns the failed command of a script, or else the start of the test's first and
// last messages. An error looks like a log, and either the steps' logs precede it or the
// servers' logs follow it.
func findCause(lines []string) []string {
	if i := slices.IndexFunc(lines, scriptFailure.MatchString); i >= 0 {
		return lines[i : i+1]
	}

	var messages [][]string
	for _, line := range lines {
		last := len(messages) - 1
		if messageStart.MatchString(line) {
			messages = append(messages, []string{line})
		} else if last >= 0 && len(messages[last]) < maxMessageLines {
			messages[last] = append(messages[last], line)
		}
	}

	if len(messages) > 2 {
		messages = slices.Delete(messages, 1, len(messages)-1)
	}
	return slices.Concat(messages...)
}

// printFailures names the failed tests of a package, except for the parents of failed subtests.
func printFailures(out io.Writer, pkg string, failures []failure) {
	isOmitted := func(f failure) bool {
		isSubtest := func(other failure) bool { return other.pkg == pkg && strings.HasPrefix(other.name, f.name+"/") }
		return f.pkg != pkg || slices.ContainsFunc(failures, isSubtest)
	}
	listed := slices.DeleteFunc(slices.Clone(failures), isOmitted)

	for _, f := range listed[:min(len(listed), maxFailures)] {
		fmt.Fprintf(out, "  %s\n", f.name)
		for _, line := range f.cause {
			fmt.Fprintf(out, "      %.*s\n", maxLineLength, line)
		}
	}

	if len(listed) > maxFailures {
		fmt.Fprintf(out, "  and %d more\n", len(listed)-maxFailures)
	}
}
