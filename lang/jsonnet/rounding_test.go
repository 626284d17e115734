package jsonnet_test

import "testing"

func TestRoundedLiterals(t *testing.T) {
	const rejected = "number 9007199254740993 is beyond 2^53"

	for source, want := range map[string]string{
		"[std.foldl(std.min, [5, 3], 1e30)]":                 "[3]",
		"[std.max(-1.7976931348623157e308, 3)]":              "[3]",
		"[5 <= 9223372036854775807, 1e30 == 1e30]":           "[true,true]",
		"[1e30 / 1e29 > 9, 2e30 / 1e30]":                     "[true,2]",
		"[std.min(1, 9007199254740993), '9007199254740992']": `[1,"9007199254740992"]`,
		"[1 < 1e30, 9007199254740993, 2 < 1e40]":             rejected,
		"[9007199254740992, 9007199254740993]":               rejected,
		"'id-' + 9007199254740993":                           rejected,
		"{ ['%d' % 9007199254740993]: 1 }":                   rejected,
		"std.md5(std.manifestJson([9007199254740993]))":      rejected,
		"9007199254740993 % 10":                              rejected,
		"9007199254740993 - 9000000000000000":                rejected,
		"9007199254740993 == 9007199254740992":               rejected,
		"1e309 > 1":                                          "out of the range",
	} {
		t.Run(source, func(t *testing.T) {
			requireOutcome(t, newProgram(source), want)

			expression := newProgram("{}")
			expression.Expression = source
			requireOutcome(t, expression, want)

			input := newProgram("function(x) x")
			input.Inputs = map[string]string{"x": source}
			input.Settings.Code = []string{"x"}
			requireOutcome(t, input, want)
		})
	}
}
