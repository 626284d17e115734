package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// selectTests returns the arguments with which 'go test' runs the suites. It leaves out the
// packages without such tests, because linking a test binary takes seconds.
func selectTests(tests []testFunction, suites []string, pattern string) ([]string, error) {
	namePattern, _, _ := strings.Cut(pattern, "/")
	matcher, err := regexp.Compile(namePattern)
	if err != nil {
		return nil, fmt.Errorf("read the pattern %s: %w", pattern, err)
	}

	matching := slices.DeleteFunc(slices.Clone(tests), func(test testFunction) bool { return !matcher.MatchString(test.name) })
	if len(matching) == 0 {
		return nil, fmt.Errorf("these packages have no test that matches %q", namePattern)
	}

	var packages, names []string
	for _, test := range matching {
		if slices.ContainsFunc(test.suites, func(suite string) bool { return slices.Contains(suites, suite) }) {
			packages = append(packages, test.pkg)
			names = append(names, test.name)
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("none of these tests is in the suites %s; their suites are: %s", strings.Join(suites, ","), strings.Join(listSuites(matching), ", "))
	}

	var flags []string
	if slices.Contains(suites, taggedSuite) {
		flags = append(flags, "-tags="+taggedSuite+","+productTag)
	}

	// Quick tests do not skip themselves, so a run without them must name the other tests.
	if pattern == "" && !slices.Contains(suites, quickSuite) {
		pattern = "^(" + strings.Join(names, "|") + ")$"
	}
	if pattern != "" {
		flags = append(flags, "-run="+pattern)
	}
	return append(flags, slices.Compact(packages)...), nil
}

// listSuites returns the sorted names of the tests' suites.
func listSuites(tests []testFunction) []string {
	var suites []string
	for _, test := range tests {
		suites = append(suites, test.suites...)
	}

	slices.Sort(suites)
	return slices.Compact(suites)
}
