package admission

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/schedule"
)

// These limits bound the size of the status, which holds every retained run.
const (
	maxWorkflowSteps   = 100
	maxWorkflowParams  = 32
	maxWorkflowHistory = 10
	// maxStepName bounds WORKFLOW-STEP, to which hostnames add a run, a hash and an index.
	maxStepName = 44
)

var workflowStrategy = strategy{
	kind:            api.WorkflowKind,
	name:            limitLength(maxStepName-len("-a"), validation.IsDNS1123Label),
	plainFinalizers: true,
	validate:        typed((*problems).validateWorkflow),
	reserved:        (*problems).reserveWorkflowStatus,
	warnings:        warnWorkflow,
	supported:       allFields,
}

func (p *problems) validateWorkflow(w *api.Workflow) {
	s := &w.Spec
	if s.Schedule != "" {
		if err := schedule.Check(s.Schedule); err != nil {
			p.add(api.CodeInvalid, ".spec.schedule", schedule.Form, "%v", err)
		}
	}
	if _, err := schedule.Zone(s.TimeZone); err != nil {
		p.add(api.CodeInvalid, ".spec.timeZone", "use a name such as Europe/Berlin or Etc/UTC", "unknown time zone %q", s.TimeZone)
	}
	if s.TimeoutSeconds != nil {
		p.atLeast(".spec.timeoutSeconds", int64(*s.TimeoutSeconds), 1)
	}
	if s.StartTimeoutSeconds != nil {
		p.atLeast(".spec.startTimeoutSeconds", int64(*s.StartTimeoutSeconds), 1)
	}
	if n := s.HistoryLimit; n != nil && (*n < 1 || *n > maxWorkflowHistory) {
		p.invalid(".spec.historyLimit", "must be from 1 to %d", maxWorkflowHistory)
	}
	if n := len(s.Params); n > maxWorkflowParams {
		p.invalid(".spec.params", "has %d parameters, and the limit is %d", n, maxWorkflowParams)
	}
	for _, name := range sortedKeys(s.Params) {
		at := api.FieldPath(".spec.params", name)
		p.check(at, name, limitLength(validation.DNS1123LabelMaxLength, content.IsCIdentifier)(name))
		if name == "JOB_COMPLETION_INDEX" || name == api.BindingRootVariable {
			p.add(api.CodeInvalid, at, "rename the parameter", "%s is reserved: a parameter would replace the value that the cluster gives each pod", name)
		}
		if err := api.ValidateParam(s.Params[name]); err != nil {
			p.invalid(at, "%v", err)
		}
	}
	switch n := len(s.Steps); {
	case n == 0:
		p.required(".spec.steps", "add a step")
	case n > maxWorkflowSteps:
		p.invalid(".spec.steps", "has %d steps, and the limit is %d", n, maxWorkflowSteps)
	default:
		p.validateSteps(w)
	}
}

func warnWorkflow(w *warnings, o object.Object) {
	if decoded, err := api.Decode[api.Workflow](o); err == nil {
		w.warnImpossibleSchedule(decoded.Spec.Schedule)
	}
}

func (p *problems) validateSteps(w *api.Workflow) {
	names := sortedKeys(w.Spec.Steps)
	for _, name := range names {
		step, at := w.Spec.Steps[name], api.FieldPath(".spec.steps", name)
		p.named(at, name, validation.IsDNS1123Label)
		if full := w.Name + "-" + name; len(full) > maxStepName {
			p.add(api.CodeInvalid, at, "shorten the name of the step or of the Workflow", "%s has %d characters, and the limit is %d", full, len(full), maxStepName)
		}
		p.requireName(at+".cronJob", step.CronJob, cronJobStrategy.name)
		for i, before := range step.After {
			if _, exists := w.Spec.Steps[before]; !exists {
				hint := "use one of: " + strings.Join(names, ", ")
				if near := api.Nearest(before, names); near != "" {
					hint = api.DidYouMean(near)
				}
				p.add(api.CodeNotFound, api.IndexPath(at+".after", i), hint, "there is no step %q", before)
			} else if slices.Index(step.After, before) < i {
				p.duplicate(api.IndexPath(at+".after", i), before)
			}
		}
	}
	if _, cycle := w.Spec.SortSteps(); cycle != nil {
		at := api.IndexPath(api.FieldPath(".spec.steps", cycle[0])+".after", slices.Index(w.Spec.Steps[cycle[0]].After, cycle[1]))
		p.add(api.CodeInvalid, at, "each step waits for the next; remove one of these entries of after", "the steps form a cycle: %s", strings.Join(cycle, " → "))
	}
}

// reserveWorkflowStatus protects the record of a run, from which the controller creates Jobs.
func (p *problems) reserveWorkflowStatus(new, old object.Object) {
	if old.IsZero() {
		return
	}
	typedUpdate(func(p *problems, new, old *api.Workflow) {
		if !equality.Semantic.DeepEqual(new.Status, old.Status) {
			p.reserved(".status", "use 'writ run'", "only the control plane may write the status of a Workflow")
		}
	})(p, new, old)
}
