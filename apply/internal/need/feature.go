package need

import (
	"github.com/writ-dev/writ/cluster/feature"
	"github.com/writ-dev/writ/cluster/object"
)

// checkFeatures reports the members of Writ's cluster that lack a feature which an object
// already uses. The server itself refuses an object that begins to use it.
func checkFeatures(in Input, o Object) (findings []Finding) {
	if !in.Facts.IsWrit() || len(feature.ListUsed(o.Object)) == 0 {
		return nil
	}

	support := in.Facts.ReadFeatures()
	if !support.IsKnown() {
		return reportUnknown(support.Unknown, "", "all servers and agents enforce it")
	}
	if support.Value == nil {
		return nil
	}

	for _, problem := range feature.Check(support.Value, object.Object{}, o.Object) {
		findings = append(findings, Finding{Problem: problem.Message, Fix: problem.Hint})
	}
	return findings
}
