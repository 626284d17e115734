package backups

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/server"
)

// replaceData swaps the saved data for a claim's present data, which becomes a new claim.
func (r *restorer) replaceData(ctx context.Context, f forecast, write func(io.Writer) error) VolumeOutcome {
	o, claim := f.VolumeOutcome, f.live.claim
	name, err := r.chooseKeptName(ctx, claim)
	if err != nil {
		return o.leaveOut("%v", err)
	}

	o.KeptClaim = name
	err = r.client.ReplaceVolume(ctx, o.Volume, name, write)
	if err == nil {
		return o
	}

	// The server deletes the new claim once it knows that the node has not swapped the data.
	kept, findErr := findObject[corev1.PersistentVolumeClaim](ctx, r.client, api.PersistentVolumeClaim.Key(claim.Namespace, name))
	if findErr == nil && (kept == nil || kept.DeletionTimestamp != nil) {
		return o.leaveOut("%s; its data is unchanged; %s", describeCause(ctx, err), r.suggestRetry(f.saved))
	}
	return o.leaveOut("%s; no data is lost, and the claim %s stays only if it has received the present data; %s", describeCause(ctx, err), name, r.suggestRetry(f.saved))
}

// chooseKeptName returns an unused name, which does not end like the name of a StatefulSet's claim.
func (r *restorer) chooseKeptName(ctx context.Context, claim *corev1.PersistentVolumeClaim) (string, error) {
	for at := time.Now().UTC(); ; at = at.Add(time.Second) {
		suffix := "-replaced-" + at.Format("20060102t150405")
		prefix := claim.Name[:min(len(claim.Name), validation.DNS1123SubdomainMaxLength-len(suffix))]
		name := strings.TrimRight(prefix, ".") + suffix

		other, err := findObject[corev1.PersistentVolumeClaim](ctx, r.client, api.PersistentVolumeClaim.Key(claim.Namespace, name))
		if other == nil {
			return name, err
		}
	}
}

// describeWrite tells a plan's reader what a restore does to a claim that exists.
func describeWrite(o VolumeOutcome) string {
	if o.Outcome == Restored {
		return "it has no data, and gets the backup's"
	}

	text := "the backup's data replaces its data, which is kept as a new claim"
	if len(o.Pods) == 0 {
		return text + "; no pod uses it"
	}
	return text + "; restarts pod " + strings.Join(o.Pods, ", ")
}

// listReplacementWarnings names what may keep an app from using the data that it gets.
func (r *restorer) listReplacementWarnings(ctx context.Context, forecasts []forecast) (warnings []string) {
	claimOfPod := map[string]string{}
	for _, f := range forecasts {
		if warning := r.explainGeneratedValues(ctx, f); warning != "" {
			warnings = append(warnings, warning)
		}
		if warning := describeDelay(f.saved, r.result.BackupInfo); warning != "" && f.writesData() {
			warnings = append(warnings, warning)
		}
		if !f.writesData() || f.live.claim == nil {
			continue
		}

		if f.Outcome == Replaced && hasReceived(f.live.volume, f.saved, r.result.BackupInfo) {
			warnings = append(warnings, f.description+" has already received this backup; its present data is kept again, but if that restore replaced data, only the -replaced- claim of that restore has it")
		}

		for _, pod := range f.Pods {
			key := f.live.claim.Namespace + "/" + pod
			if other, isShared := claimOfPod[key]; isShared {
				warnings = append(warnings, fmt.Sprintf("pod %s may run between the replacements of %s and %s; if their data must match, stop its workload first", key, other, f.Claim))
			}
			claimOfPod[key] = f.Claim
		}

		was, is := readDataVersion(f.saved), f.live.claim.Annotations[api.AnnotationDataVersion]
		if was != "" && is != "" && was != is {
			warnings = append(warnings, fmt.Sprintf("%s was saved with version %s of its server, which version %s may not open; restore it with --as, and start an instance of version %[2]s on that claim", f.description, was, is))
		}
	}
	return warnings
}

func readDataVersion(saved server.BackupVolume) string {
	if saved.ClaimObject == nil {
		return ""
	}
	return saved.ClaimObject.Annotations[api.AnnotationDataVersion]
}
