package storm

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
	c    *Cluster
	last map[string]string // by file: its text without the time
}

const (
	newsDelay       = 400 * time.Millisecond
	missedNewsOneIn = 20
)

// tell wakes a daemon of every node.
func (w *notifier) tell(which func(*node) *daemon) {
	w.c.lives++
	dice := w.c.dice("news", w.c.lives)
	for _, n := range w.c.nodes {
		delay := time.Duration(dice.Int64N(int64(newsDelay)))
		if dice.IntN(missedNewsOneIn) == 0 {
			continue
		}
		w.c.loop.After(delay, func() {
			if d := which(n); d != nil {
				d.wake()
				d.observe()
			}
		})
	}
}

func crmOf(n *node) *daemon { return n.crm }
func lrmOf(n *node) *daemon { return n.lrm }

var (
	timeStamp = regexp.MustCompile(`"timestamp":"?[0-9]+"?`)
	lrmStatus = regexp.MustCompile(`^nodes/([^/]+)/lrm_status$`)
	guestFile = regexp.MustCompile(`^nodes/([^/]+)/(qemu-server|lxc)/([0-9]+)\.conf$`)
)

// isNews reports whether the content of a status has changed, apart from its time and the reasons of waits.
func (w *notifier) isNews(name string, data []byte) bool {
	text := timeStamp.ReplaceAllString(string(data), "")
	text = withoutReasons(text)
	if w.last[name] == text {
		return false
	}
	if w.last == nil {
		w.last = map[string]string{}
	}
	w.last[name] = text
	w.c.cue.noteNewStatus()
	return true
}

// renamed is called when a process has renamed a file. Files are also written in this
// way.
func (c *Cluster) renamed(p *process, from, to string) {
	c.cue.noteEffect()
	if strings.HasPrefix(to, "nodes/") {
		if m := guestFile.FindStringSubmatch(to); m != nil {
			if old := guestFile.FindStringSubmatch(from); old != nil {
				c.observer.Moved(p, guestSID(m[2], m[3]), old[1], m[1])
			}
			c.notifier.tell(crmOf)
			c.observeSoon()
			return
		}
	}
	data, err := p.node.emu.IPC().Config(to)
	if err != nil {
		return // it has already been replaced, or pmxcfs has stopped
	}
	c.hasPolicies = c.hasPolicies || to == store.PoliciesFile && !p.node.emu.Muted()
	c.observer.Written(p, to, data)
	switch {
	case to == store.ManagerStatusFile:
		if c.notifier.isNews(to, data) {
			c.observer.StatusChanged(p, c.records.status(p.node))
			c.notifier.tell(lrmOf)
		}
	case to == store.BarrierFile:
		c.notifier.tell(lrmOf)
	case lrmStatus.MatchString(to):
		if c.notifier.isNews(to, data) {
			c.notifier.tell(crmOf)
		}
	default:
		c.notifier.tell(crmOf)
		c.observeSoon()
	}
}

func guestSID(folder, id string) ha.SID {
	if folder == "lxc" {
		return ha.SID("ct:" + id)
	}
	return ha.SID("vm:" + id)
}
