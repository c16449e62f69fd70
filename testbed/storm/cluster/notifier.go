package cluster

import (
	"regexp"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// notifier wakes daemons when a file that concerns them was written, like the watchers
// on real nodes. It sometimes misses a change, or wakes a daemon for nothing.
type notifier struct {
	c     *Cluster
	wakes int
	last  map[string]string // by file: its text without the time
}

const (
	wakeDelay       = 400 * time.Millisecond
	missedWakeOneIn = 20
)

// wake wakes a daemon of every node.
func (w *notifier) wake(which func(*Node) *Daemon) {
	w.wakes++
	random := w.c.random("news", w.wakes)
	for _, n := range w.c.Nodes {
		delay := time.Duration(random.Int64N(int64(wakeDelay)))
		if random.IntN(missedWakeOneIn) == 0 {
			continue
		}
		w.c.Loop.After(delay, func() {
			if d := which(n); d != nil {
				d.wake()
				d.observe()
			}
		})
	}
}

func crmOf(n *Node) *Daemon { return n.CRM }
func lrmOf(n *Node) *Daemon { return n.LRM }

var (
	timeStamp = regexp.MustCompile(`"timestamp":"?[0-9]+"?`)
	lrmStatus = regexp.MustCompile(`^nodes/([^/]+)/lrm_status$`)
	guestFile = regexp.MustCompile(`^nodes/([^/]+)/(qemu-server|lxc)/([0-9]+)\.conf$`)
)

// hasChanged reports whether the content of a status has changed, apart from its time.
func (w *notifier) hasChanged(name string, data []byte) bool {
	text := timeStamp.ReplaceAllString(string(data), "")
	if w.last[name] == text {
		return false
	}
	if w.last == nil {
		w.last = map[string]string{}
	}
	w.last[name] = text
	w.c.trigger.noteNewStatus()
	return true
}

// renamed is called when a process has renamed a file. Files are also written in this
// way.
func (c *Cluster) renamed(p *Process, from, to string) {
	c.trigger.noteEffect()
	if strings.HasPrefix(to, "nodes/") {
		if m := guestFile.FindStringSubmatch(to); m != nil {
			if old := guestFile.FindStringSubmatch(from); old != nil {
				c.Observer.Moved(p, guestSID(m[2], m[3]), old[1], m[1])
			}
			c.notifier.wake(crmOf)
			c.observeSoon()
			return
		}
	}
	data, err := p.Host.Emu.IPC().Config(to)
	if err != nil {
		return // it has already been replaced, or pmxcfs has stopped
	}
	c.HasPolicies = c.HasPolicies || to == store.PoliciesFile && !p.Host.Emu.Muted()
	c.Observer.Written(p, to, data)
	switch {
	case to == store.ManagerStatusFile:
		if c.notifier.hasChanged(to, data) {
			c.Observer.StatusChanged(p, c.Records.Status(p.Host))
			c.notifier.wake(lrmOf)
		}
	case to == store.BarrierFile:
		c.notifier.wake(lrmOf)
	case lrmStatus.MatchString(to):
		if c.notifier.hasChanged(to, data) {
			c.notifier.wake(crmOf)
		}
	default:
		c.notifier.wake(crmOf)
		c.observeSoon()
	}
}

func guestSID(dir, id string) ha.SID {
	if dir == "lxc" {
		return ha.SID("ct:" + id)
	}
	return ha.SID("vm:" + id)
}
