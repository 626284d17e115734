// Package backuprecord reads and writes what a cluster remembers of its backups.
//
// Each schedule has a ConfigMap of its own, so that a manual backup cannot erase
// its failure or its due time.
package backuprecord

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

// maxAttempts bounds the repeats of an update after write conflicts.
const maxAttempts = 10

// Records are all records of a cluster's backups.
type Records struct {
	// Summary covers all backups, scheduled or not.
	Summary api.BackupRecord
	// Schedules are sorted by their [ID].
	Schedules []api.BackupSchedule
	// HasDamagedSchedule reports whether Schedules lacks a record that could not be read.
	HasDamagedSchedule bool
}

// IsRecord reports whether an object is one of the records.
func IsRecord(key object.Key) bool {
	isSystemMap := key == api.ConfigMap.Key(metav1.NamespaceSystem, key.Name)
	return isSystemMap && (key.Name == api.BackupRecordName || strings.HasPrefix(key.Name, api.BackupSchedulePrefix))
}

// Read returns the records at one revision. If a record is damaged, it returns the other
// records with an error.
func Read(ctx context.Context, c api.Client) (*Records, error) {
	stored, err := listStored(ctx, c)
	if err != nil {
		return nil, err
	}

	records, damaged := decode(stored)
	var errs error
	for _, name := range damaged {
		remedy := fmt.Sprintf("restart its schedule, or run 'kubectl delete configmap %s -n kube-system' if the schedule has ended", name)
		if name == api.BackupRecordName {
			remedy = "run 'writ backup' to replace it"
		}
		errs = errors.Join(errs, fmt.Errorf("the ConfigMap kube-system/%s is damaged; %s", name, remedy))
	}
	return records, errs
}

// Update changes the records in one transaction. It may call change more than once, and
// writes nothing if change fails. A damaged record counts as absent.
func Update(ctx context.Context, c api.Client, change func(*Records) error) (err error) {
	for range maxAttempts {
		err = attemptUpdate(ctx, c, change)
		if !apierrors.IsConflict(err) && !apierrors.IsAlreadyExists(err) {
			break
		}
	}
	return err
}

func attemptUpdate(ctx context.Context, c api.Client, change func(*Records) error) error {
	stored, err := listStored(ctx, c)
	if err != nil {
		return err
	}

	records, damaged := decode(stored)
	if err := change(records); err != nil {
		return err
	}
	wanted, err := encode(records)
	if err != nil {
		return err
	}

	var operations []api.Operation
	for name, text := range wanted {
		operation, err := planWrite(stored[name], name, text)
		if err != nil {
			return err
		}
		operations = append(operations, operation)
	}
	for name, live := range stored {
		if wanted[name] != "" || slices.Contains(damaged, name) {
			continue
		}

		o, err := api.Encode(api.ConfigMap, live.DeepCopy())
		if err != nil {
			return err
		}
		operations = append(operations, controller.DeleteOperation(o))
	}

	_, err = c.Transact(ctx, api.Transaction{Operations: operations})
	return err
}

// planWrite takes a nil live object for a new record.
func planWrite(live *corev1.ConfigMap, name, text string) (api.Operation, error) {
	data := map[string]string{api.BackupRecordKey: text}
	if live == nil {
		meta := metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: name}
		return controller.CreateOperation(api.ConfigMap, &corev1.ConfigMap{ObjectMeta: meta, Data: data})
	}

	changed := live.DeepCopy()
	changed.Data = data
	return controller.UpdateOperation(api.ConfigMap, changed)
}

func listStored(ctx context.Context, c api.Client) (map[string]*corev1.ConfigMap, error) {
	all, err := controller.List[corev1.ConfigMap](ctx, c, api.ConfigMap, metav1.NamespaceSystem)
	stored := map[string]*corev1.ConfigMap{}
	for _, m := range all {
		if IsRecord(api.ConfigMap.Key(m.Namespace, m.Name)) {
			stored[m.Name] = m
		}
	}
	return stored, err
}

func decode(stored map[string]*corev1.ConfigMap) (_ *Records, damaged []string) {
	var records Records
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		text := []byte(stored[name].Data[api.BackupRecordKey])

		var summary api.BackupRecord
		var schedule api.BackupSchedule
		switch {
		case name == api.BackupRecordName && json.Unmarshal(text, &summary) == nil:
			records.Summary = summary
		case json.Unmarshal(text, &schedule) == nil && name == api.BackupSchedulePrefix+ID(schedule):
			records.Schedules = append(records.Schedules, schedule)
		default:
			damaged = append(damaged, name)
			records.HasDamagedSchedule = records.HasDamagedSchedule || name != api.BackupRecordName
		}
	}

	records.upgrade()
	return &records, damaged
}

// encode returns the text of each record by the name of its ConfigMap.
func encode(records *Records) (map[string]string, error) {
	summary, errs := json.Marshal(records.Summary)
	texts := map[string]string{api.BackupRecordName: string(summary)}
	for _, schedule := range records.Schedules {
		text, err := json.Marshal(schedule)
		texts[api.BackupSchedulePrefix+ID(schedule)] = string(text)
		errs = errors.Join(errs, err)
	}
	return texts, errs
}
