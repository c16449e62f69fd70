package hactl

import (
	"context"
	"fmt"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// Units gives systemd units their owners. A guest of Proxmox VE has one before it comes under HA.
type Units interface {
	// Adopt makes the node on which a unit runs its owner, or some node if it runs nowhere. It returns an
	// error if HA could not keep it from running twice. warn gets what a person should know.
	Adopt(ctx context.Context, unit string, warn func(text string)) error
	// Drop removes the owner.
	Drop(ctx context.Context, unit string) error
}

// adopt is called before HA takes a service over: until then people may have started it anywhere.
func (e *Edit) adopt(ctx context.Context, sid ha.SID) error {
	if e.Units == nil || sid.Type() != ha.UnitType {
		return nil
	}
	return e.Units.Adopt(ctx, sid.Name(), e.warnOfUnit)
}

// drop is called after a service has left resources.cfg. An owner that stays behind does no harm.
func (e *Edit) drop(ctx context.Context, sid ha.SID) {
	if e.Units == nil || sid.Type() != ha.UnitType {
		return
	}
	if err := e.Units.Drop(ctx, sid.Name()); err != nil {
		e.warnOfUnit(err.Error())
	}
}

func (e *Edit) warnOfUnit(text string) { fmt.Fprintf(e.Stdio.Err, "warning: %s\n", text) }

// AllowUnits makes "unit" a type of resources, in files and options. A program calls it once, before [Run].
func AllowUnits() {
	hacfg.AllowUnits()
	for _, command := range program.Commands {
		for i, option := range command.Options {
			if slices.Equal(option.Enum, resourceTypes) {
				command.Options[i].Enum = append(slices.Clone(resourceTypes), ha.UnitType)
			}
		}
	}
}
