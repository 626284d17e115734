package test

import (
	"cmp"
	"slices"
	"time"

	"github.com/prometheus/common/model"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// maxAlertTime bounds the simulated time of a test.
const maxAlertTime = 24 * time.Hour

// alertSpec is what a test says about the alerts of a workload.
type alertSpec struct {
	workload string
	series   []lang.Field
	interval time.Duration
	moments  []moment // in order of time
}

// moment lists all alerts that fire at a time.
type moment struct {
	pos    diag.Position
	at     time.Duration
	firing []wantedAlert
}

type wantedAlert struct {
	pos     diag.Position
	name    string
	summary *string
	labels  map[string]string
}

// readAlerts returns nil for a test without the fields of an alert test.
func (r *reader) readAlerts(s *spec, test lang.Value) *alertSpec {
	const example = `write workload: "api", alerts: [{at: "5m", firing: ["NAME"]}]`
	if !slices.ContainsFunc(alertFields, s.has) {
		return nil
	}
	list := s.fields["alerts"].Value
	if !s.has("workload") || list.Kind != lang.List || len(list.Items) == 0 {
		r.fail(cmp.Or(list.Pos, test.Pos), example, "a test of alerts needs a workload and a list of alerts that is not empty")
		return nil
	}
	a := &alertSpec{workload: r.text(s.fields["workload"]), interval: time.Minute}
	if f, ok := s.fields["interval"]; ok {
		a.interval = r.readDuration(f, time.Second)
	}
	if f, ok := s.fields["series"]; ok {
		r.readStrings(f)
		a.series = f.Value.Fields
	}
	for _, item := range list.Items {
		r.known(item, []string{"at", "firing"}, "an item of alerts")
		at, hasTime := item.Field("at")
		firing, _ := item.Field("firing")
		if !hasTime || firing.Kind != lang.List {
			r.fail(item.Pos, `write {at: "5m", firing: ["NAME"]}, or firing: [] if no alert fires`, "an item of alerts needs at and the list firing")
			continue
		}
		m := moment{pos: item.Pos, at: r.readDuration(lang.Field{Name: "at", Value: at}, 0)}
		for _, v := range firing.Items {
			m.firing = append(m.firing, r.readWantedAlert(v))
		}
		a.moments = append(a.moments, m)
	}
	slices.SortStableFunc(a.moments, func(a, b moment) int { return cmp.Compare(a.at, b.at) })
	return a
}

func (r *reader) readWantedAlert(v lang.Value) wantedAlert {
	w := wantedAlert{pos: v.Pos}
	if v.Kind == lang.String {
		w.name = v.Text
	}
	r.known(v, []string{"name", "summary", "labels"}, "a firing alert")
	for _, f := range v.Fields {
		switch f.Name {
		case "name":
			w.name = r.text(f)
		case "summary":
			w.summary = new(r.text(f))
		case "labels":
			w.labels = r.readStrings(f)
		}
	}
	if w.name == "" {
		r.fail(v.Pos, `write "NAME", or {name: "NAME", summary: ..., labels: {...}}`, "a firing alert needs a name")
	}
	return w
}

func (r *reader) readStrings(f lang.Field) map[string]string {
	if f.Value.Kind != lang.Object {
		r.fail(f.Value.Pos, "", "%s must be an object of strings, not %s", f.Name, describe(f.Value))
	}
	values := map[string]string{}
	for _, member := range f.Value.Fields {
		values[member.Name] = r.text(member)
	}
	return values
}

func (r *reader) readDuration(f lang.Field, least time.Duration) time.Duration {
	d, err := model.ParseDuration(f.Value.Text)
	if f.Value.Kind != lang.String || err != nil || time.Duration(d) < least || time.Duration(d) > maxAlertTime {
		r.fail(f.Value.Pos, `write one such as "90s" or "5m"`, "%s must be a duration from %s to 24h, not %s", f.Name, least, describe(f.Value))
	}
	return time.Duration(d)
}
