package backups

import (
	"cmp"
	"errors"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cluster/volume"
)

// newUsedVolume returns a volume on node n1 that has been mounted. source may be empty.
func newUsedVolume(uid types.UID, source string) *corev1.PersistentVolume {
	annotations := map[string]string{volume.StateAnnotation: volume.StateCreated, volume.SourceAnnotation: source}
	return &corev1.PersistentVolume{
		Name: "pvc-" + string(uid), UID: uid, Annotations: annotations,
		Spec: corev1.PersistentVolumeSpec{NodeAffinity: volume.NodeAffinity("n1")},
	}
}

func TestDecideOutcome(t *testing.T) {
	const command = "writ restore 'my backups/b' --key-file key --claim team/db"
	created := time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC)

	claim := &corev1.PersistentVolumeClaim{}
	deleting := &corev1.PersistentVolumeClaim{DeletionTimestamp: &metav1.Time{Time: created}}
	instance := &corev1.PersistentVolumeClaim{Labels: map[string]string{volume.InstanceLabel: "db"}}

	same, other := newUsedVolume("saved", ""), newUsedVolume("other", "")
	unmounted, moving := newUsedVolume("other", ""), newUsedVolume("other", "")
	delete(unmounted.Annotations, volume.StateAnnotation)
	moving.Annotations[volume.MoveAnnotation] = "n2"

	used := &api.VolumeState{Exists: true, Bytes: 1 << 20, FreeBytes: 1 << 30, CanReplace: true}
	missing := &api.VolumeState{FreeBytes: 1 << 30, CanReplace: true}
	withData := func(v *corev1.PersistentVolume) liveClaim { return liveClaim{claim: claim, volume: v, state: used} }
	withoutData := func(v *corev1.PersistentVolume) liveClaim { return liveClaim{claim: claim, volume: v, state: missing} }
	restoredFrom := func(source string) liveClaim { return withData(newUsedVolume("restored", source)) }
	replace := RestoreOptions{Replace: true}

	for name, test := range map[string]struct {
		live      liveClaim
		options   RestoreOptions
		method    string
		mayCreate bool
		want      Outcome
		reason    string
	}{
		"same volume":                   {live: withData(same), want: Kept},
		"same volume, replaced":         {live: withData(same), options: replace, want: Replaced},
		"same volume without its data":  {live: withoutData(same), want: Restored},
		"same volume, since taken back": {live: withData(newUsedVolume("saved", "team/db at 2030-01-01T00:00:00Z from saved@10 as x")), want: LeftOut, reason: command + " --replace"},

		"other used volume":        {live: withData(other), want: LeftOut, reason: command + " --replace"},
		"other empty volume":       {live: liveClaim{claim: claim, volume: other, state: &api.VolumeState{Exists: true}}, want: LeftOut, reason: command + " --replace"},
		"other claim of instance":  {live: liveClaim{claim: instance, volume: other, state: used}, want: LeftOut, reason: command + " --replace"},
		"other volume, replaced":   {live: withData(other), options: replace, want: Replaced},
		"other volume, preferred":  {live: withData(other), options: RestoreOptions{Prefer: preferNode}, want: KeptByChoice},
		"other volume, --as":       {live: withoutData(unmounted), options: RestoreOptions{As: "old"}, want: LeftOut, reason: "another claim has the name old"},
		"other lost data":          {live: withoutData(other), want: LeftOut, reason: command + " --replace"},
		"other lost data, replace": {live: withoutData(other), options: replace, want: Restored},
		"unbound":                  {live: liveClaim{claim: claim}, want: Restored},
		"never mounted":            {live: withoutData(unmounted), want: Restored},
		"never mounted, replace":   {live: withoutData(unmounted), options: replace, want: Restored},

		"restore of this backup":          {live: restoredFrom("team/db at 2030-01-02T00:00:00Z from saved@20 as x"), want: Kept},
		"restore of a newer backup":       {live: restoredFrom("team/db at 2030-01-03T00:00:00Z from saved@30 as x"), want: Kept},
		"restore of an older backup":      {live: restoredFrom("team/db at 2030-01-01T00:00:00Z from saved@10 as x"), want: LeftOut, reason: "--replace"},
		"restore of another incarnation":  {live: restoredFrom("team/db at 2030-01-03T00:00:00Z from other@30 as x"), want: LeftOut, reason: "--replace"},
		"old client's restore":            {live: restoredFrom("team/db at 2030-01-02T00:00:00Z"), want: Kept},
		"old client's restore of another": {live: restoredFrom("team/db at 2030-01-03T00:00:00Z"), want: LeftOut, reason: "--replace"},
		"mounted during a restore":        {live: restoredFrom("team/db"), want: LeftOut, reason: "--replace"},
		"interrupted restore":             {live: withoutData(newUsedVolume("restored", "team/db")), want: Restored},

		"unsaved, same volume":  {live: withData(same), method: server.MethodOmitted, want: Kept},
		"unsaved, replace":      {live: withData(same), method: server.MethodOmitted, options: replace, want: LeftOut, reason: "the backup lacks its data"},
		"unsaved, other volume": {live: withData(other), method: server.MethodOmitted, want: LeftOut, reason: "use a full backup"},
		"unsaved and gone":      {method: server.MethodOmitted, mayCreate: true, want: LeftOut, reason: "use a full backup"},

		"gone":                 {mayCreate: true, want: Restored},
		"gone and not created": {want: LeftOut, reason: command},
		"being deleted":        {live: liveClaim{claim: deleting, volume: same, state: used}, options: replace, want: LeftOut, reason: "wait until it is gone, and run: " + command},
		"unreachable node":     {live: liveClaim{claim: claim, volume: same, err: errors.New("contact the agent")}, want: LeftOut, reason: "contact the agent"},
		"deleted Node":         {live: liveClaim{claim: claim, volume: same}, want: LeftOut, reason: "choose another with --node"},
		"deleted Node, --node": {live: liveClaim{claim: claim, volume: same}, options: RestoreOptions{Node: "n2"}, want: Restored},

		"full disk": {live: liveClaim{claim: claim, volume: other, state: &api.VolumeState{Exists: true, CanReplace: true}}, options: replace, want: LeftOut, reason: "free disk space"},
		"moving":    {live: withData(moving), options: replace, want: LeftOut, reason: "moving to node n2"},
		"bare pod":  {live: liveClaim{claim: claim, volume: other, state: used, pods: []*corev1.Pod{{}}}, options: replace, want: LeftOut, reason: "has no controller"},
	} {
		r := &restorer{o: test.options, result: RestoreResult{BackupInfo: server.BackupInfo{File: "my backups/b", Created: created, Revision: 20}}}
		r.o.KeyFile = "key"
		saved := server.BackupVolume{Name: same.Name, Claim: "team/db", Node: "n1", Method: cmp.Or(test.method, server.MethodCopy), Bytes: 1 << 20, Volume: same}

		got := r.decideOutcome(saved, test.live, test.mayCreate)
		if got.Outcome != test.want || !strings.Contains(got.Reason, test.reason) {
			t.Errorf("%s: got %s (%s), want %s (%s)", name, got.Outcome, got.Reason, test.want, test.reason)
		}
	}
}
