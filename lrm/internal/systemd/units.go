package systemd

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/godbus/dbus/v5"
)

// unit is the state of a unit as ListUnitsByNames returns it.
type unit struct {
	Name, Description, Load, Active, Sub, Followed string
	Path                                           dbus.ObjectPath
	Job                                            uint32 // 0 for none
	JobType                                        string
	JobPath                                        dbus.ObjectPath
}

// Busy reports whether one of the units is running, starting or stopping, or has a
// queued job. A unit that restarts is busy the whole time. The error is an [*Error].
func (s *Manager) Busy(ctx context.Context, names ...string) (bool, error) {
	var units []unit
	if err := s.call(ctx, &units, "ListUnitsByNames", names); err != nil {
		var err2 error
		units, err2 = s.show(ctx, names)
		if err2 != nil {
			return false, &Error{s.address, errors.Join(err, err2)}
		}
	}
	return slices.ContainsFunc(units, func(u unit) bool {
		return u.Job != 0 || u.Active != "inactive" && u.Active != "failed"
	}), nil
}

// show asks systemctl, which prints a paragraph for each unit.
func (s *Manager) show(ctx context.Context, names []string) ([]unit, error) {
	out, err := s.run(ctx, append([]string{"show", "--property=ActiveState,Job"}, names...)...)
	if err != nil {
		return nil, err
	}
	var units []unit
	for text := range strings.SplitSeq(strings.TrimSpace(out), "\n\n") {
		var u unit
		for line := range strings.SplitSeq(text, "\n") {
			switch key, value, _ := strings.Cut(line, "="); {
			case key == "ActiveState":
				u.Active = value
			case key == "Job" && value != "":
				u.Job = 1
			}
		}
		units = append(units, u)
	}
	return units, nil
}
