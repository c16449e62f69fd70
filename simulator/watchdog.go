package simulator

import (
	"errors"
	"slices"

	"pveha/internal/ha"
)

// watchdogTimeout is how long a client may be silent, in seconds. It is the client
// timeout of watchdog-mux.
const watchdogTimeout = 60

var errWatchdogExpired = errors.New("watchdog expired")

// watchdog is a daemon's connection to the multiplexer of its node.
type watchdog struct {
	hw      *hardware
	node    *node
	updated ha.Epoch
}

func (w *watchdog) expired() bool { return w.hw.now.Sub(w.updated) > watchdogTimeout }

func (w *watchdog) check() error {
	switch {
	case !slices.Contains(w.node.watchdogs, w):
		return errors.New("no such watchdog handle")
	case w.expired():
		return errWatchdogExpired
	}
	return nil
}

// Update restarts the timeout.
func (w *watchdog) Update() error {
	if err := w.check(); err != nil {
		return err
	}
	w.updated = w.hw.now
	return nil
}

// Fed returns the time of the last update.
func (w *watchdog) Fed() ha.Instant { return ha.Instant(w.updated) }

// Negotiate returns the default timeouts. The rounds of the simulation are too long for
// shorter ones.
func (w *watchdog) Negotiate() (ha.Timeouts, bool) { return ha.DefaultTimeouts, true }

// Close signs off.
func (w *watchdog) Close() error {
	if err := w.check(); err != nil {
		return err
	}
	w.node.watchdogs = slices.DeleteFunc(w.node.watchdogs, func(o *watchdog) bool { return o == w })
	return nil
}

// OpenWatchdog connects to the multiplexer of the node.
func (p *process) OpenWatchdog() (ha.Watchdog, error) {
	w := &watchdog{hw: p.hw, node: p.node, updated: p.hw.now}
	p.node.watchdogs = append(p.node.watchdogs, w)
	return w, nil
}

// checkWatchdogs resets every node with a client that has been silent for more than limit
// seconds.
func (h *hardware) checkWatchdogs(limit ha.Seconds) {
	for _, name := range h.names {
		n := h.nodes[name]
		if !slices.ContainsFunc(n.watchdogs, func(w *watchdog) bool { return h.now.Sub(w.updated) > limit }) {
			continue
		}
		h.logf(ha.LevelInfo, logWatchdog, "execute power %s off", name)
		h.powerOff(n)
		h.logf(ha.LevelInfo, logHardware, "server '%s' stopped by poweroff (watchdog)", name)
	}
}
