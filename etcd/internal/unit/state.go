package unit

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"

	"github.com/godbus/dbus/v5"
)

// properties is a snapshot of the systemd properties of one unit.
type properties struct {
	id, load, active, sub, fileState string
	job                              uint32 // the ID of the pending job; 0 for none
	since                            uint64 // when it last became active
	byHand                           bool   // neither RefuseManualStart= nor RefuseManualStop= is set
	after, wants, triggers           []string
	parts                            []string // units that are PartOf= it, or that it triggers
	startedBy                        []string // units that start it
	skipped                          bool     // a condition of its last start was not met

	// Only [bus.state] sets these.
	service
	left    bool // it has processes although it has ended, as with KillMode=process
	unclean bool // see [marks]
}

func (p properties) up() bool {
	return p.active == "active" || p.active == "reloading" || p.active == "refreshing"
}

func (p properties) ended() bool { return p.active == "inactive" || p.active == "failed" }

// busy reports whether the unit has not ended, has a pending job, or has leftover processes.
func (p properties) busy() bool { return !p.ended() || p.job != 0 || p.left }

// runs reports whether the unit may still be running or holding resources.
func (p properties) runs() bool { return p.busy() || p.unclean }

func (p properties) enabled() bool {
	return p.fileState == "enabled" || p.fileState == "enabled-runtime"
}

// properties queries a unit by its name or an alias. systemd also answers for a unit that does not
// exist.
func (b *bus) properties(ctx context.Context, name string) (properties, error) {
	body, err := b.call(ctx, b.listen(name), "org.freedesktop.DBus.Properties.GetAll", unitInterface)
	if err != nil {
		return properties{}, fmt.Errorf("cannot tell the state of %s: %w", name, err)
	}
	all := at[map[string]dbus.Variant](body, 0)
	list := func(keys ...string) (names []string) {
		for _, key := range keys {
			names = append(names, property[[]string](all, key)...)
		}
		slices.Sort(names)
		return slices.Compact(names)
	}
	p := properties{
		id: property[string](all, "Id"), load: property[string](all, "LoadState"), active: property[string](all, "ActiveState"),
		fileState: property[string](all, "UnitFileState"), job: at[uint32](property[[]any](all, "Job"), 0),
		since:  property[uint64](all, "ActiveEnterTimestampMonotonic"),
		byHand: !property[bool](all, "RefuseManualStart") && !property[bool](all, "RefuseManualStop"),
		after:  list("After"), wants: list("Wants", "Requires", "BindsTo", "Upholds"), parts: list("ConsistsOf", "Triggers"),
		triggers: list("Triggers"), sub: property[string](all, "SubState"),
		skipped:   property[uint64](all, "ConditionTimestampMonotonic") != 0 && !property[bool](all, "ConditionResult"),
		startedBy: list("WantedBy", "RequiredBy", "BoundBy", "UpheldBy", "TriggeredBy"),
	}
	if p.id == "" {
		return properties{}, fmt.Errorf("cannot tell the state of %s: the answer of systemd has no Id", name)
	}
	b.listen(p.id) // signals use only the canonical name
	return p, nil
}

// state holds the properties of a unit, followed by those of its parts. The parts matter because
// they can outlive the unit: on Debian, postgresql.service is inactive long before the servers that
// are PartOf= it have stopped.
type state []properties

func (s state) up() bool   { return s.lacks() == nil }
func (s state) runs() bool { return slices.ContainsFunc(s, properties.runs) }

// lacks returns the first unit or part that should be up but is not, or nil. A target is up only if
// all parts that it starts are up, except for finished oneshot units and units skipped by a
// condition.
func (s state) lacks() *properties {
	for i, p := range s {
		needed := i == 0 || s.starts(p.id) && (p.active != "inactive" || p.job != 0 || !p.skipped && (!p.oneshot || p.remains))
		if needed && !p.up() {
			return &s[i]
		}
	}
	return nil
}

func (s state) starts(part string) bool {
	return slices.ContainsFunc(s, func(p properties) bool {
		return path.Ext(p.id) == ".target" && p.up() && slices.Contains(p.wants, part)
	})
}

// life identifies one activation of the unit, from its start to its end.
func (s state) life() string { return strconv.FormatUint(s[0].since, 10) }

func (s state) has(name string) bool {
	return slices.ContainsFunc(s, func(p properties) bool { return p.id == name })
}

// state queries a unit and, recursively, its parts. A unit that is an HA service itself does not
// count as a part of another unit.
func (b *bus) state(ctx context.Context, name string, isService func(string) bool) (state, error) {
	if CheckName(name) != nil {
		return state{{id: name, active: "inactive"}}, nil //nolint:nilerr // never started, and so never stopped
	}
	var s state
	for names := []string{name}; len(s) < len(names); {
		p, err := b.properties(ctx, names[len(s)])
		if err == nil && !p.busy() {
			p.left, err = b.hasProcesses(ctx, p.id)
		}
		if err == nil && path.Ext(p.id) == ".service" && (p.active != "inactive" || s.starts(p.id)) {
			p.service, err = b.service(ctx, p.id)
			p.unclean = b.marks.unclean(p)
		}
		if err != nil {
			return nil, err
		}
		s = append(s, p)
		for _, part := range p.parts {
			if !slices.Contains(names, part) && !isService(part) {
				names = append(names, part)
			}
		}
	}
	return s, nil
}

// pulled returns the HA services that systemd would start together with a unit. It does not follow
// the dependencies of running units that are not HA services, because [bus.refusal] rejects a
// service that such a unit wants.
func (b *bus) pulled(ctx context.Context, name string, isService func(string) bool) (services []string, err error) {
	for names, i := []string{name}, 0; i < len(names); i++ {
		p, err := b.properties(ctx, names[i])
		switch {
		case err != nil:
			return nil, err
		case i == 0:
		case isService(p.id):
			services = append(services, p.id)
		case p.up():
			continue
		}
		for _, next := range slices.Concat(p.wants, p.triggers) {
			if !slices.Contains(names, next) {
				names = append(names, next)
			}
		}
	}
	return services, nil
}

func (b *bus) hasProcesses(ctx context.Context, name string) (bool, error) {
	body, err := b.call(ctx, managerPath, managerInterface+".GetUnitProcesses", name)
	switch {
	case isNoSuchUnit(err):
		return false, nil // systemd keeps a unit loaded while it has a process
	case err != nil:
		return false, fmt.Errorf("cannot tell the processes of %s: %w", name, err)
	}
	return len(at[[][]any](body, 0)) > 0, nil
}

func isNoSuchUnit(err error) bool { return errorName(err) == "org.freedesktop.systemd1.NoSuchUnit" }

// lrmEnds reports whether systemd has a job to stop or restart the LRM, as during a shutdown. The
// jobs of the HA services then wait for the LRM to exit; see [Supervisor.order].
func (b *bus) lrmEnds(ctx context.Context) (bool, error) {
	p, err := b.properties(ctx, lrmUnit)
	return p.job != 0 && (p.active == "active" || p.active == "deactivating"), err
}
