package node

import (
	"pveha/internal/ha"
	"pveha/watchdogmux/wdclient"
)

// watchdog is a client of the multiplexer that logs its errors and changes.
type watchdog struct {
	client *wdclient.Client
	node   *Node
}

// OpenWatchdog connects to the multiplexer. From then on the node is reset unless the
// watchdog is updated or closed.
func (n *Node) OpenWatchdog() (ha.Watchdog, error) {
	client, err := wdclient.Open(wdclient.Config{
		Path:  n.cfg.WatchdogSocket,
		Clock: n.clock.Boot,
		OnReconnect: func(lost error) {
			n.Logf(ha.LevelWarning, "connection to watchdog-mux was lost (%v), connected again", lost)
		},
	})
	if err != nil {
		return nil, err
	}
	n.Logf(ha.LevelInfo, "watchdog active")
	n.resets.Armed(true)
	return &watchdog{client, n}, nil
}

// Update restarts the time after which the node is reset.
func (w *watchdog) Update() error {
	err := w.client.Update()
	w.node.resets.Watchdog(err)
	return err
}

// Negotiate asks for the timeouts of the node.
func (w *watchdog) Negotiate() (ha.Timeouts, bool) {
	t, answered := w.client.Negotiate()
	w.node.resets.Timeout(t.Client)
	return t, answered
}

// Close disables the watchdog.
func (w *watchdog) Close() error {
	if err := w.client.Close(); err != nil {
		return err
	}
	w.node.Logf(ha.LevelInfo, "watchdog closed (disabled)")
	w.node.resets.Armed(false)
	return nil
}
