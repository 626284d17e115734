package dependency

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
)

func TestRotationOverlaps(t *testing.T) {
	var b api.BindingSpec
	for _, step := range []struct {
		second        int64
		request, want string
	}{
		{0, "", "0 of [1], due [15]"}, {15, "", "1 of [1], due []"},
		{100, "a", "1 of [1 2], due [115]"}, {115, "a", "2 of [1 2], due [175]"}, {175, "", "2 of [2], due []"},
		{200, "b", "2 of [2 3], due [215]"}, {201, "c/now", "4 of [4], due []"},
	} {
		var due, accepted []int64
		for _, at := range (schedule{delay: 15 * time.Second, overlap: time.Minute}).advance(&b, step.request, time.Unix(step.second, 0)) {
			due = append(due, at.Unix())
		}
		for _, c := range b.Credentials {
			accepted = append(accepted, int64(c.Generation))
		}
		if got := fmt.Sprintf("%d of %v, due %v", b.Active, accepted, due); got != step.want {
			t.Errorf("at %d s: got %s, want %s", step.second, got, step.want)
		}
	}
}

// TestRepeatedRotationDiffers: a restore or a recovery brings an earlier state back, and
// the same request may follow it.
func TestRepeatedRotationDiffers(t *testing.T) {
	now := time.Unix(0, 0)
	var saved api.BindingSpec
	schedule{}.advance(&saved, "", now)

	issued := map[api.Credential]bool{}
	for range 3 {
		restored := saved
		schedule{}.advance(&restored, "a"+api.RotateNow, now)

		minted := restored.Credentials[0]
		if issued[minted] {
			t.Fatalf("%+v was issued twice", minted)
		}
		issued[minted] = true
	}
}

// TestRetirement runs the cases that apply/internal/lower runs for Kubernetes.
func TestRetirement(t *testing.T) {
	var cases []struct {
		Name                         string
		OverlapSeconds               *int32
		SecondsSinceRotation         int64
		HasOldPods, IsUrgent, IsKept bool
	}
	data, err := os.ReadFile("../../../access/testdata/retirement.json")
	if err := errors.Join(err, json.Unmarshal(data, &cases)); err != nil || len(cases) == 0 {
		t.Fatalf("read the cases: %v", err)
	}

	for _, c := range cases {
		var class api.ServiceClass
		class.Spec.Binding.OverlapSeconds = c.OverlapSeconds
		s := schedule{overlap: access.FindOverlap(&class), hasVariables: true, hasStalePods: c.HasOldPods}

		request := "a"
		if c.IsUrgent {
			request += api.RotateNow
		}

		const rotated = 1000
		var b api.BindingSpec
		s.advance(&b, "", time.Unix(1, 0))
		s.advance(&b, request, time.Unix(rotated, 0))
		s.advance(&b, request, time.Unix(rotated+c.SecondsSinceRotation, 0))

		if isKept := b.Credentials[0].Generation == 1; isKept != c.IsKept {
			t.Errorf("%s: the old credential is kept: %t, want %t", c.Name, isKept, c.IsKept)
		}
	}
}
