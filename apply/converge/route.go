package converge

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

func evaluateRoute(o object.Object) (Status, error) {
	if hosts := o.Meta().Annotations[api.AnnotationDeniedHosts]; hosts != "" {
		return Status{Stuck, "HostDenied", "the owner of " + hosts + " does not share it with this namespace"}, nil
	}
	if reference.IsGatewayRoute(o.Key()) {
		return evaluateParents(o), nil
	}
	return computeKstatus(o)
}

// evaluateParents returns the worst status among the parents of a Gateway API route. It ignores
// the status of a former parent, whose controller may be gone.
func evaluateParents(o object.Object) Status {
	root := reference.Node{Value: o.Tree()}
	parents := root.Find("spec.parentRefs")
	if len(parents) == 0 {
		return Status{Stuck, "NoParent", "it names no Gateway in spec.parentRefs"}
	}

	var all []Status
	for _, parent := range parents {
		name := reference.FormatParent(o.Namespace(), parent)
		reports := slices.DeleteFunc(root.Find("status.parents"), func(report reference.Node) bool {
			return reference.FormatParent(o.Namespace(), report.Get("parentRef")) != name
		})
		if len(reports) == 0 {
			all = append(all, Status{Moving, ReasonNoStatus, "waiting for " + name + " to accept it"})
		}

		for _, report := range reports {
			for _, conditionType := range []string{"Accepted", "ResolvedRefs"} {
				all = append(all, evaluateParentCondition(name, report, conditionType, o.Meta().Generation))
			}
		}
	}

	return FindWorst(all)
}

// FindWorst returns the first of the statuses that are furthest from ready.
func FindWorst(statuses []Status) Status {
	return slices.MaxFunc(statuses, func(a, b Status) int { return rankSeverity(a) - rankSeverity(b) })
}

func evaluateParentCondition(parent string, report reference.Node, conditionType string, generation int64) Status {
	var condition reference.Node
	for _, c := range report.Find("conditions") {
		if c.Text("type") == conditionType {
			condition = c
		}
	}

	observed, _ := strconv.ParseInt(condition.Text("observedGeneration"), 10, 64) // the field is optional
	switch {
	case observed > 0 && observed < generation:
		return describeUnobserved(generation)
	case condition.Text("status") == "False":
		reason := condition.Text("reason")
		return Status{Stuck, reason, parent + ": " + cmp.Or(condition.Text("message"), reason, conditionType+" is False")}
	case condition.Text("status") != "True":
		return Status{Moving, "NoCondition", "waiting for " + parent + " to report " + conditionType}
	case observed == 0 && generation > 1:
		return Unverified(parent + " accepts it, but does not say for which generation")
	}
	return Status{Done, "", "accepted by " + parent}
}

func rankSeverity(s Status) int {
	switch {
	case s.State == Stuck:
		return 3
	case s.State == Moving:
		return 2
	case s.Reason == ReasonUnverified:
		return 1
	}
	return 0
}
