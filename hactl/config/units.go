package config

import (
	"context"
	"fmt"

	"pveha/hactl/subcmd"
	"pveha/internal/ha"
)

// adopt is called before HA takes a service over: until then people may have started it anywhere.
func adopt(ctx context.Context, e *subcmd.Edit, sid ha.SID) error {
	if e.Units == nil || !sid.Guestless() {
		return nil
	}
	return e.Units.Adopt(ctx, sid.Name(), func(text string) { warnOfUnit(e, text) })
}

// drop is called after a service has left resources.cfg. An owner that stays behind does no harm.
func drop(ctx context.Context, e *subcmd.Edit, sid ha.SID) {
	if e.Units == nil || !sid.Guestless() {
		return
	}
	if err := e.Units.Drop(ctx, sid.Name()); err != nil {
		warnOfUnit(e, err.Error())
	}
}

func warnOfUnit(e *subcmd.Edit, text string) { fmt.Fprintf(e.Stdio.Err, "warning: %s\n", text) }
