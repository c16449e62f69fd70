package node

import (
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lazymap"
	"pveha/internal/store"
)

// A node that its own disk brings down cannot record why. The other nodes can still tell that it stayed a member long
// after the last sign of life of its LRM, which does not happen after a power cut.
//
// That sign is a time by the other node's clock. To be independent of that clock, this node now and then notes how
// old the last sign seems, and later subtracts the smallest such age. The result is a lower bound of the silence.

const (
	// The ages are sampled after a change in the cluster, but not more often than busySampling, and otherwise after
	// idleSampling.
	busySampling = 5 * time.Second
	idleSampling = 10 * time.Minute
	// baselineLife limits for how long a clock that was set back can distort the result.
	baselineLife = 30 * time.Minute

	// The longest time between two signs of life of a healthy LRM, with and without its lock.
	activeInterval ha.Seconds = 12
	idleInterval   ha.Seconds = 22
)

// departures measures the silence of the nodes that leave the cluster.
type departures struct {
	view      history.View // the previous one
	baselines map[string]baseline
	sampled   time.Duration // by Boot
}

// baseline is the smallest age of a node's signs of life.
type baseline struct {
	age ha.Seconds
	at  time.Duration // by Boot
}

// signOfLife is the last status or lock refresh of an LRM.
type signOfLife struct {
	time     ha.Epoch   // by the clock of its node
	interval ha.Seconds // after which the next one is due
}

// age returns the age of the sign, plus the unknown offset between its clock and the local one. Only the difference of
// two ages has a meaning.
func (s signOfLife) age(now ha.Instant) ha.Seconds { return -ha.ClockOffset(s.time, now) }

// lastSign returns false if the sign is unknown, or if the LRM was stopped on purpose.
func (n *Node) lastSign(node string) (sign signOfLife, known bool, err error) {
	name := store.LRMStatusFile(node)
	raw, err := n.Read(name)
	if err != nil {
		return sign, false, err
	}
	status, damage := ha.ParseLRMStatus(name, raw)
	if known = damage == nil && isExpectedToWrite(status); !known {
		return sign, false, nil
	}
	if status.State != ha.LRMActive {
		return signOfLife{status.Timestamp, idleInterval}, true, nil
	}
	if n.unprivileged {
		return sign, false, nil
	}
	refreshed, err := n.Files.NodeLock(store.AgentLock(node)).Stamp(n.ctx)
	return signOfLife{max(status.Timestamp, ha.Epoch(refreshed)), activeInterval}, err == nil, err
}

func isExpectedToWrite(status *ha.LRMStatus) bool {
	return status.Timestamp != 0 && !status.HasEnded() && status.Answer.Awaits == nil
}

// sample updates the baselines if that is due. busy means that something has just changed in the cluster.
func (d *departures) sample(n *Node, busy bool) {
	now := n.clock.Boot()
	pause := idleSampling
	if busy || len(d.baselines) == 0 {
		pause = busySampling
	}
	if !d.view.Quorate || d.baselines != nil && now-d.sampled < pause {
		return
	}
	d.sampled = now
	if d.baselines == nil {
		d.baselines = map[string]baseline{}
	}
	for node, member := range d.view.Nodes {
		if !member.Online {
			continue
		}
		sign, known, err := n.lastSign(node)
		if err != nil {
			return // further calls may hang too
		}
		age := sign.age(wholeSeconds(n.clock.Boot()))
		old, had := d.baselines[node]
		if known && (!had || age <= old.age || now-old.at > baselineLife) {
			d.baselines[node] = baseline{age, now}
		}
	}
}

// annotate returns a view with [history.View.Silent]. behind means that this node may have noticed the change late.
func (d *departures) annotate(n *Node, view history.View, behind bool) history.View {
	before := d.view
	d.view = view
	if !view.Quorate {
		clear(d.baselines)
	}
	for node, member := range view.Nodes {
		if member.Online || !before.Nodes[node].Online {
			continue
		}
		// If the local LRM is silent too, the delay may be that of this node.
		if silent := d.unusualSilence(n, node); silent > 0 && !behind && d.unusualSilence(n, n.cfg.Node) == 0 {
			lazymap.Set(&view.Silent, node, silent)
		}
		delete(d.baselines, node) // it may return with another time
	}
	return view
}

// unusualSilence returns for how long a node's LRM has been silent at least. It returns 0 if that is unknown, or no
// longer than the cluster may need to notice a power cut.
func (d *departures) unusualSilence(n *Node, node string) ha.Seconds {
	now := wholeSeconds(n.clock.Boot())
	base, sampled := d.baselines[node]
	if !sampled {
		return 0
	}
	sign, known, _ := n.lastSign(node) // then it is not known
	if !known {
		return 0
	}
	corosync, err := n.Corosync()
	silent := sign.age(now) - base.age
	if err != nil || silent <= sign.interval+ha.Seconds(corosync.Hang(len(d.view.Nodes))/time.Second) {
		return 0
	}
	return silent
}
