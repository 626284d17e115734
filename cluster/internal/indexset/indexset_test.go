package indexset

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSetAgreesWithMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	other, _ := Parse("2-4,9")
	for range 200 {
		var s Set
		model, end := map[int]bool{}, random.IntN(12)
		for range random.IntN(12) {
			i := random.IntN(12)
			s.Add(i)
			model[i] = i < end
		}
		s.Truncate(end)
		s, err := Parse(s.String())
		var missing []int
		common := 0
		for i := range 12 {
			if !model[i] {
				missing = append(missing, i)
			} else if other.Has(i) {
				common++
			}
		}
		if err != nil || !slices.Equal(slices.Collect(s.Missing(12)), missing) || s.Len() != 12-len(missing) || s.CountCommon(&other) != common {
			t.Fatalf("%s (%v), want all but %v", &s, err, missing)
		}
	}
}

func TestParseRejects(t *testing.T) {
	for _, text := range []string{"a", "1,", "-1", "1-1", "2-1", "1-2-3", "1,1", "0-3,2", "9999999999"} {
		if _, err := Parse(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
