package storm

import (
	"bytes"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// Measurement is what the users and the administrator of a cluster notice of a history. It is taken from the
// simulated machines once a second, not from the status of any daemon.
type Measurement struct {
	// Wanted is for how long guests were configured as started, summed over all guests.
	Wanted time.Duration
	// Down is for how much of that time each guest ran nowhere.
	Down map[ha.SID]time.Duration
	// Recovered is when each guest was last down, counted from the beginning of the measurement.
	Recovered map[ha.SID]time.Duration
	// LastSwitch is when a node was last switched on or off, counted likewise.
	LastSwitch time.Duration
	// StillDown are the guests that are down at the end.
	StillDown []ha.SID
	// Stopping is for how long each node has waited for daemons that were told to stop.
	Stopping map[string]time.Duration
	// Timeline has the state of the cluster in each second. It begins just before the first event.
	Timeline []Moment
	// AtEvents has its state just before the events, by their time since the beginning.
	AtEvents map[time.Duration]Moment

	DoubleRuns int
	Resets     []NodeSecond
	Calls      []*Call
}

// NodeSecond is a node during one second of a measurement.
type NodeSecond struct {
	Node   string
	Second int // the index of the next moment in the timeline
}

// TotalDown returns the downtime of all guests together.
func (m *Measurement) TotalDown() time.Duration {
	var total time.Duration
	for _, down := range m.Down {
		total += down
	}
	return total
}

// meter takes a measurement. A nil meter does nothing.
type meter struct {
	c             *Cluster
	startedGuests func() []ha.SID
	began         time.Duration
	result        *Measurement

	resources []byte   // the configuration that a node with quorum had last
	wanted    []ha.SID // the guests that it wants started
}

// newMeter begins a measurement. startedGuests returns the guests that are configured as started.
func newMeter(c *Cluster, startedGuests func() []ha.SID) *meter {
	m := &meter{c: c, startedGuests: startedGuests}
	m.restart()
	return m
}

// restart forgets what was measured so far, except for double runs.
func (m *meter) restart() {
	if m == nil {
		return
	}
	fresh := &Measurement{Down: map[ha.SID]time.Duration{}, Recovered: map[ha.SID]time.Duration{}, Stopping: map[string]time.Duration{}}
	if m.result != nil {
		fresh.DoubleRuns = m.result.DoubleRuns
	}
	fresh.Timeline = []Moment{momentOf(m.c)}
	fresh.AtEvents = map[time.Duration]Moment{}
	m.result = fresh
	m.began = m.c.loop.Now()
}

// sample is called every second, with the calls that nobody has answered yet.
func (m *meter) sample(openCalls map[*node]*Call) {
	if m == nil {
		return
	}
	m.readWanted()
	m.result.StillDown = nil
	for _, sid := range m.wanted {
		m.result.Wanted += time.Second
		if m.c.runsOn(sid) != nil {
			continue
		}
		m.result.Down[sid] += time.Second
		m.result.Recovered[sid] = m.c.loop.Now() - m.began
		m.result.StillDown = append(m.result.StillDown, sid)
		for _, call := range openCalls {
			call.Down += time.Second
		}
	}
	for _, n := range m.c.nodes {
		if n.lrm != nil && n.lrm.stopping || n.crm != nil && n.crm.stopping {
			m.result.Stopping[n.name] += time.Second
		}
	}
	m.result.Timeline = append(m.result.Timeline, momentOf(m.c))
}

func (m *meter) readWanted() {
	member := m.c.quorate()
	if member == nil {
		return
	}
	resources := member.emu.Disk().File(store.ResourcesFile)
	if !bytes.Equal(resources, m.resources) {
		m.resources = resources
		m.wanted = m.startedGuests()
	}
}

func (m *meter) noteEvent() { m.result.AtEvents[m.c.loop.Now()-m.began] = momentOf(m.c) }

func (m *meter) noteSwitch() {
	if m != nil {
		m.result.LastSwitch = m.c.loop.Now() - m.began
	}
}

func (m *meter) countReset(n *node) {
	if m != nil {
		m.result.Resets = append(m.result.Resets, NodeSecond{Node: n.name, Second: len(m.result.Timeline)})
	}
}

func (m *meter) countDoubleRun() {
	if m != nil {
		m.result.DoubleRuns++
	}
}

func (m *meter) countCall(call *Call) {
	if m != nil {
		call.Second = len(m.result.Timeline)
		m.result.Calls = append(m.result.Calls, call)
	}
}

// Call is a notification that asks the administrator to confirm that a node is off. Further notifications
// about that node belong to the same call, until the node is back or has been confirmed.
type Call struct {
	At     time.Duration
	Second int // as in [NodeSecond]
	Node   string
	Cause  string
	// Needed means that a guest ran on the node, or that it had a newer manager status than the caller.
	// The caller cannot know either.
	Needed bool
	// Down is the downtime of all guests while the call was open.
	Down time.Duration
}
