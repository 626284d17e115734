package admission

import (
	"strings"

	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/api"
)

// EventsV1 is the events.k8s.io/v1 Event, stored as api.EventKind.
var EventsV1 = api.Kind{
	Group: eventsv1.GroupName, Version: "v1", Kind: "Event", Resource: "events", Singular: "event", ShortNames: []string{"ev"},
	Namespaced: true, New: func() runtime.Object { return new(eventsv1.Event) },
}

var eventsV1Strategy = strategy{
	kind: EventsV1, plainFinalizers: true, supported: allFields,
	written: func(p *problems, t tree) {
		if t["eventTime"] == nil {
			p.required(".eventTime", "")
		}
	},
}

// eventFieldNames maps fields of a core Event to their names in events.k8s.io.
var eventFieldNames = map[string]string{
	"involvedObject": "regarding", "message": "note", "reportingComponent": "reportingController", "source": "deprecatedSource",
	"firstTimestamp": "deprecatedFirstTimestamp", "lastTimestamp": "deprecatedLastTimestamp", "count": "deprecatedCount",
}

// ConvertEventToCore converts a decoded events.k8s.io/v1 Event, or a part of one, in place.
func ConvertEventToCore(document map[string]any) {
	for stored, name := range eventFieldNames {
		renameField(document, name, stored)
	}
	if document["apiVersion"] == EventsV1.APIVersion() {
		document["apiVersion"] = api.EventKind.APIVersion()
	}
}

// ConvertEventFromCore converts a decoded core Event to events.k8s.io/v1 in place.
func ConvertEventFromCore(document map[string]any) {
	for stored, name := range eventFieldNames {
		renameField(document, stored, name)
	}
	document["apiVersion"] = EventsV1.APIVersion()
}

// ConvertEventSelectorToCore renames the fields in a field selector for
// events.k8s.io/v1. It returns a malformed selector unchanged.
func ConvertEventSelectorToCore(selector string) string {
	converted, err := fields.ParseAndTransformSelector(selector, func(field, value string) (string, string, error) {
		for stored, name := range eventFieldNames {
			if field == name || strings.HasPrefix(field, name+".") {
				return stored + field[len(name):], value, nil
			}
		}
		return field, value, nil
	})
	if err != nil {
		return selector
	}
	return converted.String()
}

func renameField(t tree, from, to string) {
	if v, ok := t[from]; ok {
		delete(t, from)
		t[to] = v
	}
}
