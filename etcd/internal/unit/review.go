package unit

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/ownfile"
)

// afterLRM lists the LRM and the targets that start after it. A unit that is ordered after one of
// them must not also be ordered before the LRM, because systemd would break the cycle by dropping a
// job.
var afterLRM = []string{lrmUnit, "multi-user.target", "graphical.target"}

// lateness records for each unit whether it is ordered after one of afterLRM, directly or indirectly.
type lateness map[string]bool

func (known lateness) of(ctx context.Context, b *bus, name string) (bool, error) {
	if late, seen := known[name]; seen || slices.Contains(afterLRM, name) {
		return late || !seen, nil
	}
	known[name] = false // the order may have a cycle
	p, err := b.properties(ctx, name)
	if err != nil || name == "basic.target" || name == "sysinit.target" { // the LRM starts after these targets, and thus after their dependencies
		return false, err
	}
	for _, other := range p.after {
		if known[name], err = known.of(ctx, b, other); known[name] || err != nil {
			break
		}
	}
	return known[name], err
}

// review inspects the units of all HA services, publishes which of them cannot be started here, and
// updates their ordering relative to the LRM.
func (w *Supervisor) review(ctx context.Context, names []string) error {
	b, isService := w.bus, w.watches
	refusals, order := map[string]string{}, lateness{}
	var early []string
	for _, name := range names {
		s, err := b.state(ctx, name, isService)
		if err != nil {
			return err
		}
		if refusals[name], err = b.refusal(ctx, name, s[0], isService); err != nil {
			return err
		}
		parts, late := []string{}, false
		for _, p := range s {
			is, err := order.of(ctx, b, p.id)
			if err != nil {
				return err
			}
			parts = append(parts, p.id)
			late = late || is
		}
		if !late {
			early = append(early, parts...)
		}
	}
	maps.DeleteFunc(refusals, func(_, text string) bool { return text == "" })
	w.local().LogRefusals(w.Log, ha.UnitType, names, w.refusals, refusals)
	w.refusals = refusals
	return errors.Join(w.order(ctx, early), w.local().Publish(ctx, ha.UnitType, refusals))
}

// order orders the LRM after the given units, using a drop-in that lasts until the next boot.
// systemd stops units in reverse order, so during a shutdown it leaves them running until the LRM
// has exited. The LRM can thus stop or move them according to the shutdown policy.
func (w *Supervisor) order(ctx context.Context, units []string) error {
	slices.Sort(units)
	text := "# Written by pve-ha-lrm: at a shutdown it stops these units itself.\n[Unit]\n"
	if len(units) > 0 {
		text += "After=" + strings.Join(slices.Compact(units), "\nAfter=") + "\n"
	}
	file := filepath.Join(cmp.Or(w.UnitDir, "/run/systemd/system"), lrmUnit+".d", "50-services.conf")
	old, err := os.ReadFile(file)
	loaded := text == w.ordered
	if loaded && text == string(old) || len(units) == 0 && errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	if err := ownfile.Replace(file, file+".new", []byte(text), 0o644); err != nil {
		return err
	}
	if err := w.bus.manage(ctx, "Reload"); err != nil {
		return err
	}
	w.ordered = text
	return nil
}
