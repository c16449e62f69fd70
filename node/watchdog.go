package node

import (
	"time"

	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/watchdogmux/wdclient"
)

// watchdog is a client of the multiplexer that logs its errors and changes.
type watchdog struct {
	client *wdclient.Client
	node   *Node
	hang   time.Duration // how long writes can stall according to corosync.conf; 0 if not read yet
	logged ha.Timeouts   // the timeouts that were logged last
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
	n.resets.SetArmed(true)
	return n.Watchdog(client), nil
}

// Watchdog returns the watchdog of this node for a connection to its multiplexer.
func (n *Node) Watchdog(client *wdclient.Client) ha.Watchdog {
	return &watchdog{client: client, node: n}
}

// Update feeds the watchdog.
func (w *watchdog) Update() error {
	err := w.client.Update()
	w.node.resets.RecordUpdate(err)
	return err
}

// Fed returns when the last update was sent to the multiplexer.
func (w *watchdog) Fed() ha.Epoch { return wholeSeconds(w.client.Sent()) }

// Negotiate obtains the node's timeouts from the multiplexer. They are raised if necessary to outlast the stall
// that corosync.conf allows after a membership change, so that the failure of another node does not reset this one.
func (w *watchdog) Negotiate() (ha.Timeouts, bool) {
	if corosync, err := w.node.Corosync(); err == nil {
		w.hang = corosync.Hang(0)
	} else if w.hang == 0 {
		return ha.Timeouts{}, false // the long ones apply until the file can be read
	}
	least := ha.LeastClientTimeout(w.hang)
	t, answered := w.client.Negotiate(least)
	w.node.resets.SetTimeout(t.Client)
	if !answered {
		return t, false
	}
	short := t.Client < ha.DefaultClientTimeout || t.Grace < ha.DefaultGrace
	t = w.node.fitGrace(t, w.hang)
	if short && t != w.logged {
		w.node.Logf(ha.LevelInfo, platform.Text("watchdog timeouts: %s - {by corosync.conf,|on etcd,} writes can hang for %.0f s, which needs a client timeout of %d s"),
			t, w.hang.Seconds(), least)
		w.logged = t
	}
	return t, true
}

// fitGrace applies [ha.Timeouts.FitGrace] with the stall time from this daemon's first negotiation. It keeps that
// value even if the watchdog is reopened, because other nodes may rely on the published grace period.
func (n *Node) fitGrace(t ha.Timeouts, hang time.Duration) ha.Timeouts {
	if n.firstHang == 0 {
		n.firstHang = hang
	}
	return t.FitGrace(n.firstHang)
}

// Close disables the watchdog.
func (w *watchdog) Close() error {
	if err := w.client.Close(); err != nil {
		return err
	}
	w.node.Logf(ha.LevelInfo, "watchdog closed (disabled)")
	w.node.resets.SetArmed(false)
	return nil
}
