package measure

import (
	"bytes"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
)

// Measurement is what the users and the administrator of a cluster notice of a scenario. It is taken from the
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

	DoubleRuns int
	Resets     []string // the nodes
	Calls      []*Call
}

// TotalDown returns the downtime of all guests together.
func (m *Measurement) TotalDown() time.Duration {
	var total time.Duration
	for _, down := range m.Down {
		total += down
	}
	return total
}

// Meter takes a measurement. A nil meter does nothing.
type Meter struct {
	c             *cluster.Cluster
	startedGuests func() []ha.SID
	began         time.Duration
	Result        *Measurement

	resources []byte   // the configuration that a node with quorum had last
	wanted    []ha.SID // the guests that it wants started
}

// NewMeter begins a measurement. startedGuests returns the guests that are configured as started.
func NewMeter(c *cluster.Cluster, startedGuests func() []ha.SID) *Meter {
	m := &Meter{c: c, startedGuests: startedGuests}
	m.Restart()
	return m
}

// Restart forgets what was measured so far, except for double runs.
func (m *Meter) Restart() {
	if m == nil {
		return
	}
	fresh := &Measurement{Down: map[ha.SID]time.Duration{}, Recovered: map[ha.SID]time.Duration{}, Stopping: map[string]time.Duration{}}
	if m.Result != nil {
		fresh.DoubleRuns = m.Result.DoubleRuns
	}
	fresh.Timeline = []Moment{momentOf(m.c)}
	m.Result = fresh
	m.began = m.c.Loop.Now()
}

// Sample is called every second, with the calls that nobody has answered yet.
func (m *Meter) Sample(openCalls map[*cluster.Node]*Call) {
	if m == nil {
		return
	}
	m.readWanted()
	m.Result.StillDown = nil
	for _, sid := range m.wanted {
		m.Result.Wanted += time.Second
		if m.c.RunsOn(sid) != nil {
			continue
		}
		m.Result.Down[sid] += time.Second
		m.Result.Recovered[sid] = m.c.Loop.Now() - m.began
		m.Result.StillDown = append(m.Result.StillDown, sid)
		for _, call := range openCalls {
			call.Down += time.Second
		}
	}
	for _, n := range m.c.Nodes {
		if n.LRM != nil && n.LRM.Stopping || n.CRM != nil && n.CRM.Stopping {
			m.Result.Stopping[n.Name] += time.Second
		}
	}
	m.Result.Timeline = append(m.Result.Timeline, momentOf(m.c))
}

func (m *Meter) readWanted() {
	member := m.c.Quorate()
	if member == nil {
		return
	}
	resources := member.Emu.Disk().File(store.ResourcesFile)
	if !bytes.Equal(resources, m.resources) {
		m.resources = resources
		m.wanted = m.startedGuests()
	}
}

// NoteSwitch is called when a node is switched on or off.
func (m *Meter) NoteSwitch() {
	if m != nil {
		m.Result.LastSwitch = m.c.Loop.Now() - m.began
	}
}

// CountReset is called when a node is reset or fenced.
func (m *Meter) CountReset(n *cluster.Node) {
	if m != nil {
		m.Result.Resets = append(m.Result.Resets, n.Name)
	}
}

// CountDoubleRun is called when a second instance of a guest begins to run.
func (m *Meter) CountDoubleRun() {
	if m != nil {
		m.Result.DoubleRuns++
	}
}

// CountCall is called with each new call for the administrator.
func (m *Meter) CountCall(call *Call) {
	if m != nil {
		m.Result.Calls = append(m.Result.Calls, call)
	}
}

// Call is a notification that asks the administrator to confirm that a node is off. Further notifications
// about that node belong to the same call, until the node is back or has been confirmed.
type Call struct {
	At    time.Duration
	Node  string
	Cause string
	// Needed means that a guest ran on the node, or that it had a newer manager status than the caller.
	// The caller cannot know either.
	Needed bool
	// Down is the downtime of all guests while the call was open.
	Down time.Duration
}
