package jsonnet_test

import "testing"

func TestManifestYAMLWritesTankasBytes(t *testing.T) {
	for text, want := range map[string]string{
		`{"size": 10485760}`:          `"size: 1.048576e+07\n"`,
		`[999999, -1000000, 0.00001]`: `"- 999999\n- -1e+06\n- 1e-05\n"`,
		`-0`:                          `"-0\n"`,
		`{"a": 1, "a": 2}`:            `"a: 2\n"`,
		`{"a": {"b": ["yes"]}}`:       `"a:\n    b:\n        - \"yes\"\n"`,
		`{`:                           "line 1 of the text",
	} {
		requireOutcome(t, newProgram("std.native('manifestYamlFromJson')('"+text+"')"), want)
	}
}
