// Package downtime finds the guests that should run and have not been seen running for five minutes, whatever the
// reason, and words one notification for all of them. No decision depends on it.
//
// One daemon watches the whole cluster: the first LRM, by the name of its node, that reports and has this package. That
// works under any master, and without one. If there is no such LRM, the master watches. Daemons that disagree about
// this send a notification twice.
package downtime

import (
	"maps"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// Times in seconds.
const (
	// interval is the time between two checks. Every daemon writes its status more often.
	interval = 30
	// silenceLimit is after how long an unchanged status shows that its daemon does not report.
	silenceLimit = 2 * interval
	// batchWindow is how much less than [ha.LongWait] a guest may have been down to be named with one that is due.
	batchWindow = 60
)

// Source reads the cluster.
type Source interface {
	NodeName() string
	Monotonic() ha.Instant
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	ReadManagerStatus() (*ha.ManagerStatus, error)
	ReadLRMStatus(node string) (*ha.LRMStatus, error)
}

// Watcher measures for how long guests have been down. The zero value is ready for use.
type Watcher struct {
	checked ha.Instant
	master  heartbeat
	lrms    map[string]heartbeat
	outages map[ha.SID]outage
}

// outage is a time in which a guest was not seen running.
type outage struct {
	finding
	seconds  ha.Seconds // without the time in which the cluster could not be read
	notified bool
}

// heartbeat follows the timestamp of a status, so that the clocks of the nodes need not agree.
type heartbeat struct {
	stamp   ha.Epoch
	changed ha.Instant
}

// note records a timestamp, and reports whether it has changed lately.
func (h *heartbeat) note(stamp ha.Epoch, now ha.Instant) (alive bool) {
	if stamp != h.stamp {
		*h = heartbeat{stamp, now}
	}
	return stamp != 0 && now.Sub(h.changed) < silenceLimit
}

// Due reports whether it is time for [Watcher.Check].
func (w *Watcher) Due(now ha.Instant) bool { return now.Sub(w.checked) >= interval }

// Check looks at a cluster that has quorum, and returns the notification to send, if any. An LRM passes its current
// status as own, because its file may be older. The master passes nil.
func (w *Watcher) Check(src Source, online map[string]bool, own *ha.LRMStatus) (n Notice, due bool) {
	now := src.Monotonic()
	elapsed := min(now.Sub(w.checked), silenceLimit)
	w.checked = now
	c := &cluster{online: online}
	if err := w.read(src, c, own); err != nil {
		return Notice{}, false
	}
	earlier := w.outages
	w.outages = nil
	for sid, config := range c.services {
		if config.State != ha.RequestStarted {
			continue
		}
		found, runs := c.examine(sid)
		if runs {
			continue
		}
		o, continues := earlier[sid]
		if continues {
			o.seconds += elapsed
		}
		o.finding = found
		lazymap.Set(&w.outages, sid, o)
	}
	return w.takeNotice()
}

// read fills in a cluster. It leaves it without services if another daemon watches them.
func (w *Watcher) read(src Source, c *cluster, own *ha.LRMStatus) error {
	services, _, err := src.Services()
	if err != nil || len(services) == 0 {
		return err
	}
	for _, node := range slices.Sorted(maps.Keys(c.online)) {
		if own != nil && node == src.NodeName() {
			lazymap.Set(&c.lrms, node, report{own, true})
			continue
		}
		r, err := w.readLRM(src, node, c.online[node])
		if err != nil {
			return err
		}
		precedes := own == nil || node < src.NodeName()
		if precedes && r.current && canWatch(r.LRMStatus) {
			return nil
		}
		lazymap.Set(&c.lrms, node, r)
	}
	c.status, err = src.ReadManagerStatus()
	if ha.OfOneFile(err) {
		c.status = &ha.ManagerStatus{}
	} else if err != nil {
		return err
	}
	c.hasMaster = w.master.note(c.status.Timestamp, w.checked)
	c.services = services
	return nil
}

func (w *Watcher) readLRM(src Source, node string, online bool) (report, error) {
	status, err := src.ReadLRMStatus(node)
	if ha.OfOneFile(err) {
		status = &ha.LRMStatus{}
	} else if err != nil {
		return report{}, err
	}
	beat := w.lrms[node]
	alive := beat.note(status.Timestamp, w.checked)
	lazymap.Set(&w.lrms, node, beat)
	return report{status, online && alive}, nil
}

// canWatch reports whether an LRM is of release 0.21 or later. Release 0.20 is the first that publishes its version.
func canWatch(lrm *ha.LRMStatus) bool {
	return lrm.Version != "" && !strings.HasPrefix(lrm.Version, "0.20.")
}

// takeNotice returns the notification for the outages that have become long. Each is named only once.
func (w *Watcher) takeNotice() (n Notice, due bool) {
	news := map[ha.SID]finding{}
	for sid, o := range w.outages {
		if !o.notified && o.seconds >= ha.LongWait-batchWindow {
			news[sid] = o.finding
			due = due || o.seconds >= ha.LongWait
		}
	}
	if !due {
		return Notice{}, false
	}
	for sid := range news {
		w.outages[sid] = outage{notified: true}
	}
	return newNotice(news), true
}
