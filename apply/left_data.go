package apply

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/custody"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// LeftData is data that a workload no longer sees after a change, because it moves to another
// instance, provider or volume. Each is a [Risk].
type LeftData struct {
	// Store describes the instance, the existing service or the claim that has the data.
	Store string `json:"store"`
	// Key identifies the store: as a ServiceInstance, as its first Dependency, or as a claim.
	Key object.Key `json:"key,omitzero"`
	// Source is the object that declared or used the store.
	Source object.Key `json:"source"`
	// Why says what the change does.
	Why string `json:"why"`
	// Hint says how to keep the data in use.
	Hint string `json:"hint"`
}

// CompareData returns the data that a change of documents leaves behind. There is none if either
// bundle is nil. It does not contact a cluster.
func CompareData(before, after *render.Bundle) []LeftData {
	if before == nil || after == nil {
		return nil
	}
	return compareData(slices.Collect(documentsOf(before)), slices.Collect(documentsOf(after)), after)
}

// compareData takes its advice from next, which has the documents of after before compiling.
func compareData(before, after []object.Object, next *render.Bundle) (left []LeftData) {
	for _, d := range custody.Compare(before, after) {
		var moves []string
		for _, use := range d.Successors {
			moves = append(moves, fmt.Sprintf("Dependency %s uses %s", use.Dependency.Name, use.Store))
		}
		left = append(left, LeftData{
			Store: d.Store.String(), Key: d.Store.Key(), Source: d.Store.Source, Why: display.ListSome(moves) + " instead", Hint: adviseOnMove(d, next),
		})
	}

	for _, r := range custody.CompareMounts(before, after) {
		left = append(left, LeftData{
			Store: r.Old.DescribeStorage(), Key: r.Old.Claim, Source: r.Old.Workload,
			Why:  fmt.Sprintf("%s has %s at %s instead", r.New.Workload, r.New.DescribeStorage(), r.New.Path),
			Hint: "keep the old names, or mount that claim; otherwise copy the data first",
		})
	}
	return slices.Compact(left)
}

// adviseOnMove returns the line that keeps an instance, if only its name is to change.
func adviseOnMove(d custody.Departure, next *render.Bundle) string {
	old, successor := d.Store.Instance, d.Successors[0].Store.Instance
	dependency, isDeclared := next.Find(d.Successors[0].Dependency)
	if !d.IsRenamed || !isDeclared {
		return "copy the data first; for a database, use 'writ dump' and 'writ load' (docs/databases.md)"
	}
	if successor.Tenancy == api.InstanceNamed {
		return fmt.Sprintf("name the instance %q instead of %q", old.Name, successor.Name)
	}

	kept := *old
	kept.Spec.Params = successor.Spec.Params
	kept.Spec.DeletionPolicy = successor.Spec.DeletionPolicy
	return fmt.Sprintf("write use: %q in the dependency, in place of its class and the instance's settings, and add %s", old.Name, render.FormatInstance(&kept, dependency.Origin.Pos.File))
}
