package node

import (
	"errors"
	"sync"
	"time"

	"pveha/internal/ha"
	"pveha/internal/lease"
	"pveha/internal/platform"
	"pveha/watchdogmux/succession"
	"pveha/watchdogmux/wdclient"
)

// watchdog is a client of the multiplexer that logs its errors and changes.
type watchdog struct {
	node   *Node
	hang   time.Duration // how long writes can stall according to corosync.conf; 0 if not read yet
	logged ha.Timeouts   // the timeouts that were logged last
	// asked is the longest client timeout that was asked for. The multiplexer never shortens it again.
	asked      ha.Seconds
	isOutdated bool // see [Node.HasOutdatedTimeouts]

	mu     sync.Mutex // for the fields below, which the timer uses too
	client *wdclient.Client
	due    ha.Instant // when the timer updates the watchdog; 0: never
	timing bool       // the timer runs
}

var (
	_ lease.Inheritor = (*Node)(nil)
	_ lease.Abandoner = (*watchdog)(nil)
	_ lease.Timer     = (*watchdog)(nil)
)

// watchdogState is what a node knows of the watchdogs of its daemon.
type watchdogState struct {
	role     succession.Role
	inherits bool // the daemon looks for a predecessor when it starts, so its own place is worth keeping
	open     *watchdog
}

func (n *Node) watchdogConfig() wdclient.Config {
	config := wdclient.Config{
		Path:  n.cfg.WatchdogSocket,
		Clock: n.clock.Boot,
		OnReconnect: func(lost error) {
			n.Logf(ha.LevelWarning, "connection to watchdog-mux was lost (%v), connected again", lost)
		},
	}
	if n.watchdogs.inherits {
		config.Role = n.watchdogs.role
	}
	return config
}

// OpenWatchdog connects to the multiplexer. From then on the node is reset unless the
// watchdog is updated or closed.
func (n *Node) OpenWatchdog() (ha.Watchdog, error) {
	client, err := wdclient.Open(n.watchdogConfig())
	if err != nil {
		return nil, err
	}
	n.Logf(ha.LevelInfo, "watchdog active")
	n.resets.SetArmed(true)
	return n.Watchdog(client), nil
}

// InheritWatchdog implements [lease.Inheritor].
func (n *Node) InheritWatchdog() (ha.Watchdog, ha.Timeouts) {
	n.watchdogs.inherits = true
	client, err := wdclient.Inherit(n.watchdogConfig())
	if err != nil {
		if !errors.Is(err, wdclient.ErrNoPredecessor) {
			n.Logf(ha.LevelErr, "cannot take over the watchdog of the previous process - %v", err)
		}
		return nil, ha.Timeouts{}
	}
	silence := n.clock.Boot() - client.Sent()
	n.Logf(ha.LevelWarning, "the previous process has died: took over its watchdog, which was last updated %.0f s ago", silence.Seconds())
	n.resets.Inherit(silence)
	n.resets.SetTimeout(client.Timeouts().Client)
	return n.Watchdog(client), client.Timeouts()
}

// SurvivesCrash reports whether the node keeps running if this process dies and is restarted. Only the goroutine of
// the rounds may call it.
func (n *Node) SurvivesCrash() bool {
	w := n.watchdogs.open
	if w == nil {
		return true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.client.PlaceIsKept()
}

// HasOutdatedTimeouts reports whether corosync.conf has changed so that a restart would bring other timeouts. Only the
// goroutine of the rounds may call it.
func (n *Node) HasOutdatedTimeouts() bool {
	return n.watchdogs.open != nil && n.watchdogs.open.isOutdated
}

// Watchdog returns the watchdog of this node for a connection to its multiplexer.
func (n *Node) Watchdog(client *wdclient.Client) ha.Watchdog {
	n.watchdogs.open = &watchdog{client: client, node: n}
	return n.watchdogs.open
}

// Update feeds the watchdog.
func (w *watchdog) Update() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	err := w.client.Update()
	w.node.resets.RecordUpdate(err)
	return err
}

// Fed returns when the last update was sent to the multiplexer.
func (w *watchdog) Fed() ha.Instant {
	w.mu.Lock()
	defer w.mu.Unlock()
	return wholeSeconds(w.client.Sent())
}

// Negotiate obtains the node's timeouts from the multiplexer. They are raised if necessary to outlast the stall
// that corosync.conf allows after a membership change, so that the failure of another node does not reset this one.
func (w *watchdog) Negotiate() (ha.Timeouts, bool) {
	if corosync, err := w.node.Corosync(); err == nil {
		w.hang = corosync.Hang(0)
	} else if w.hang == 0 {
		return ha.Timeouts{}, false // the long ones apply until the file can be read
	}
	least := ha.LeastClientTimeout(w.hang)
	w.asked = max(w.asked, least)
	w.mu.Lock()
	t, answered := w.client.Negotiate(least)
	w.mu.Unlock()
	w.node.resets.SetTimeout(t.Client)
	if !answered {
		return t, false
	}
	short := t.Client < ha.DefaultClientTimeout || t.Grace < ha.DefaultGrace
	fittingGrace := t.FitGrace(w.hang).Grace
	t = w.node.fitGrace(t, w.hang)
	isLongerThanNeeded := t.Client == w.asked && w.asked > least
	w.isOutdated = isLongerThanNeeded || t.Grace != fittingGrace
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
	w.mu.Lock()
	defer w.mu.Unlock()
	w.node.watchdogs.open = nil
	if err := w.client.Close(); err != nil {
		return err
	}
	w.node.Logf(ha.LevelInfo, "watchdog closed (disabled)")
	w.node.resets.SetArmed(false)
	return nil
}

// Abandon implements [lease.Abandoner].
func (w *watchdog) Abandon() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.due = 0
	w.client.Abandon()
}
