// Package schedule tells when a CronJob is due. It is pure.
//
// Schedules mean here what they mean in Kubernetes: five fields, or a word such
// as @daily, read by the library that Kubernetes reads them with. Where no time
// zone is named they are in UTC, so that they do not depend on the machine.
//
//	s, err := schedule.Parse("30 4 * * 1-5", "Europe/Berlin")
//	due := s.Last(lastRun, now)
package schedule

import (
	"errors"
	"fmt"
	"sort"
	"strings"
	"time"
	_ "time/tzdata" // a time zone is known wherever the program runs

	"github.com/robfig/cron/v3"
)

// Form tells people how a time table is written.
const Form = `write five fields, minute hour day month weekday, such as "30 4 * * 1-5"`

// Schedule is a time table.
type Schedule struct {
	table cron.Schedule
	zone  *time.Location
}

// fields are those of a time table, in order.
var fields = []struct {
	name string
	part cron.ParseOption
}{
	{"minute", cron.Minute}, {"hour", cron.Hour}, {"day of the month", cron.Dom}, {"month", cron.Month}, {"day of the week", cron.Dow},
}

// Parse reads a time table in the named zone, as Check and Zone would have it.
func Parse(table, zone string) (*Schedule, error) {
	if err := Check(table); err != nil {
		return nil, err
	}
	t, err := cron.ParseStandard(table)
	if err != nil {
		return nil, err
	}
	z, err := Zone(zone)
	if err != nil {
		return nil, err
	}
	return &Schedule{t, z}, nil
}

// Check says what is wrong with a time table, and in which field.
func Check(table string) error {
	if strings.Contains(table, "TZ") {
		return errors.New("must not contain TZ or CRON_TZ: use the timeZone field")
	}
	if strings.HasPrefix(table, "@") {
		_, err := cron.ParseStandard(table)
		return err
	}
	have := strings.Fields(table)
	if len(have) != len(fields) {
		return fmt.Errorf("%q has %d fields, expected %d", table, len(have), len(fields))
	}
	for i, f := range fields {
		if strings.Trim(have[i], ",") == "" {
			return fmt.Errorf("%s: %q is an empty list", f.name, have[i])
		}
		if _, err := cron.NewParser(f.part).Parse(have[i]); err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
	}
	return nil
}

// Zone finds a time zone by its name in the IANA database; "" is UTC.
func Zone(name string) (*time.Location, error) {
	if strings.EqualFold(name, "local") {
		return nil, fmt.Errorf("time zone %q depends on the machine", name)
	}
	z, err := time.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf("unknown time zone %q", name)
	}
	return z, nil
}

// Next returns the first time after t; zero when there is none for years.
func (s *Schedule) Next(t time.Time) time.Time {
	return s.table.Next(t.In(s.zone))
}

// Last returns the latest time after the first and not after the second; zero
// when there is none. It takes no longer for years than for a minute.
func (s *Schedule) Last(after, until time.Time) time.Time {
	if every, ok := s.table.(cron.ConstantDelaySchedule); ok {
		n := until.Sub(after) / every.Delay
		if n < 1 {
			return time.Time{}
		}
		return after.In(s.zone).Add(n * every.Delay).Truncate(time.Second)
	}
	second := func(i int) time.Time { return s.Next(after.Add(time.Duration(i) * time.Second)) }
	past := sort.Search(int(until.Sub(after)/time.Second)+1, func(i int) bool {
		t := second(i)
		return t.IsZero() || t.After(until)
	})
	if past == 0 {
		return time.Time{}
	}
	return second(past - 1)
}
