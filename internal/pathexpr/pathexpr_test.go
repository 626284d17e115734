package pathexpr

import (
	"slices"
	"testing"
)

// spellings maps what a user writes to its printed form, or to "" if it is invalid.
var spellings = map[string]string{
	`data.log-level`:           `.data["log-level"]`,
	`.["data"]["a"]`:           `.data.a`,
	`.labels["a.b\/c"]`:        `.labels["a.b/c"]`,
	`.data["a\"]\x00"]`:        `.data["a\"]\x00"]`,
	`.a[01][*][port=80,b=c]`:   `.a[1][*][port=80,b=c]`,
	`.env[name=a[0].b].value`:  `.env[name=a[0].b].value`,
	``:                         "",
	`.a..b`:                    "",
	`.a[`:                      "",
	`.a[]`:                     "",
	`.a[-1]`:                   "",
	`.a[0]b`:                   "",
	`.a["b]`:                   "",
	`.a,.b`:                    "",
	`.labels.example.com/team`: "",
}

func TestParse(t *testing.T) {
	for text, want := range spellings {
		steps, err := Parse(text)
		if got := Format(steps); got != want || (err != nil) != (want == "") {
			t.Errorf("Parse(%q) = %q, %v; want %q", text, got, err, want)
		}
	}
}

func FuzzRoundTrip(f *testing.F) {
	for text := range spellings {
		f.Add(text)
	}

	f.Fuzz(func(t *testing.T, text string) {
		field, err := Parse(AppendField("", text))
		if err != nil || !slices.Equal(field, []Step{{Kind: Field, Text: text}}) {
			t.Fatalf("the field %q is read as %v, %v", text, field, err)
		}

		steps, _ := Split(NormalizeStart(text))
		if len(steps) == 0 {
			return
		}
		printed := Format(steps)
		again, err := Parse(printed)
		if err != nil || len(again) != len(steps) || Format(again) != printed {
			t.Fatalf("%q is printed as %q, which is read as %v, %v", text, printed, again, err)
		}
	})
}
