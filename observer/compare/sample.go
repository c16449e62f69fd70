// Package compare determines what [decide.Round] would have decided in the place of a Perl master.
//
// The moment at which that master reads the cluster cannot be observed. A [Comparer] therefore samples the
// cluster shortly before each status is due and again when it arrives, and decides with each sample. A difference
// counts as unexplained only if the earlier samples of that round do not explain it either. Locks
// cannot be observed at all, so the time of a fencing is taken from the Perl master. Each comparison
// starts from that master's last status, so one difference does not cause further ones. A difference is attributed
// to a known cause only if [decide.Round] reaches exactly that master's decision once the cause is removed.
package compare

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"pveha/crm/decide"
	"pveha/crm/feasible"
	"pveha/crm/fence"
	"pveha/crm/gather"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// Source is a cluster that can only be read.
type Source interface {
	gather.ConfigReader
	gather.StatusReader
	gather.LRMReader
	feasible.Advisors
	gather.SpreadSource
	// Members fails without quorum.
	Members() (map[string]nodestate.Member, error)
	Scheduling() (placement.Scheduling, error)
	Fencing() (fence.Config, error)
	// Queue returns the commands that wait for the master, and how often their file has been
	// written. It is the first call of each sample.
	Queue() (commands string, writes int64, err error)
}

// Comparer remembers what it has seen since the last status. It is not safe for concurrent use.
type Comparer struct {
	src    Source
	record history.Sink

	newest  *clusterSample   // the most recent sample
	last    *clusterSample   // the sample that found the last status
	samples []*clusterSample // the recent samples that may match what the master read
	earlier []*clusterSample // those before them, which a slow master may have read
	blind   bool             // a status may have been missed since the last one
	queue   queue

	config  gather.Config
	lrms    *nodestate.Tracker
	nodes   absences
	lasting map[history.Difference]bool // the differences found in the last status
}

// New returns a Comparer without any samples. record receives a [history.KindCompared] event for
// each status that contains a decision. For each unexplained difference, it also receives the round
// in the format of package replay.
func New(src Source, record history.Sink) *Comparer {
	return &Comparer{src: src, record: record, lrms: nodestate.NewTracker(nil)}
}

// clusterSample is a sample of the cluster at one moment. Its inputs do not include the commands, the load
// or the results of fencing.
type clusterSample struct {
	at     ha.Instant // by the monotonic clock
	status *ha.ManagerStatus
	in     decide.Inputs
}

// Intervals between samples, in seconds. A round of the Perl master takes ten seconds.
const (
	afterStatus = 8
	meanwhile   = 3
	longestGap  = 9
)

// Look samples the cluster, and compares the manager status if it is new. The caller must call Look
// again when the status or the membership changes, and after next seconds at the latest.
func (c *Comparer) Look() (next ha.Seconds, err error) {
	now, err := c.read()
	if err != nil {
		c.blind = true
		return afterStatus, err
	}
	if n := len(c.samples); n > 0 && now.at.Sub(c.samples[n-1].at) > longestGap {
		c.blind = true
		if now.at.Sub(c.samples[n-1].at) > 2*longestGap { // one missed round is within the slack
			c.nodes = absences{}
		}
	}
	c.newest = now
	if now.status.MasterNode == "" { // this also happens briefly while the file is being replaced
		return afterStatus, nil
	}
	c.addSample(now)
	if c.last != nil && c.last.status.Timestamp == now.status.Timestamp && c.last.status.MasterNode == now.status.MasterNode {
		if age := now.at.Sub(c.last.at); age < afterStatus {
			return afterStatus - age, nil
		}
		return meanwhile, nil
	}
	late := max(now.in.Now.Sub(now.status.Timestamp), now.status.Timestamp.Sub(now.in.Now)) > maxAge
	if c.last != nil && !now.status.TracksProtection() {
		c.compare(now, late)
	}
	c.nodes.noteStatus(now)
	c.last, c.samples, c.blind = now, []*clusterSample{now}, late
	c.earlier = nil
	c.queue = queue{waiting: c.queue.waiting, writes: c.queue.writes, known: true}
	return afterStatus, nil
}

// The time from the master's reading of the cluster to its status, in seconds.
const (
	usualRound = 1
	slowRound  = 10
)

// addSample keeps the samples that show the cluster as the master may have read it for a status that is written now.
func (c *Comparer) addSample(now *clusterSample) {
	c.samples = append(c.samples, now)
	for len(c.samples) > 1 && c.samples[1].at < now.at-usualRound {
		c.earlier = append(c.earlier, c.samples[0])
		c.samples = c.samples[1:]
	}
	isTooOld := func(next *clusterSample) bool { return next.at < now.at-slowRound }
	for len(c.earlier) > 1 && isTooOld(c.earlier[1]) {
		c.earlier = c.earlier[1:]
	}
	if isTooOld(c.samples[0]) {
		c.earlier = nil
	}
}

// Seen returns the last successful sample, and its time on the monotonic clock. The caller must not
// modify the results.
func (c *Comparer) Seen() (status *ha.ManagerStatus, in *decide.Inputs, at ha.Instant) {
	return c.newest.status, &c.newest.in, c.newest.at
}

// maxAge is the maximum age, in seconds, at which a new status can be compared. After that, the
// LRMs may have dropped the results on which it is based.
const maxAge = 5

func (c *Comparer) read() (*clusterSample, error) {
	if err := c.LookAtQueue(); err != nil {
		return nil, err
	}
	status, err := gather.Status(c.src)
	if err != nil {
		return nil, err
	}
	members, err := c.src.Members()
	if err != nil {
		return nil, err
	}
	last := cmp.Or(c.last, &clusterSample{status: status}).status
	states := last.NodeStatus
	readings, err := gather.LRMs(c.src, states, members, func(*ha.Entry) {})
	if err != nil {
		return nil, err
	}
	l := &clusterSample{at: c.src.Monotonic(), status: status}
	in := &l.in
	in.Now, in.Status, in.Nodes = c.src.Now(), &ha.ManagerStatus{}, c.lrms.View(states, members, readings, l.at)
	in.Status.NodeStatus, _, _ = nodestate.States(states).Next(in.Nodes) // compiling the rules needs the node states
	if last.MasterNode != status.MasterNode || !maps.EqualFunc(states, members, func(ha.NodeState, nodestate.Member) bool { return true }) {
		c.config.Expire() // as a master does
	}
	if err := c.config.Read(withoutLoad{c.src}, in); err != nil {
		return nil, err
	}
	in.Scheduling, err = c.src.Scheduling()
	return l, err
}

// withoutLoad skips the load of the guests, which is expensive to read and matters only when a
// guest moves.
type withoutLoad struct{ gather.ConfigReader }

func (withoutLoad) BasicServices() (map[ha.SID]usage.Service, error) {
	return map[ha.SID]usage.Service{}, nil
}

// queue tracks the CRM commands that were queued and consumed since the last status.
type queue struct {
	waiting, taken string
	writes         int64 // the total number of writes to the queue file
	known          bool  // writes is valid
	unexplained    int   // writes that were not seen to add a command
}

// LookAtQueue samples only the command queue. It must be called whenever the queue has changed.
func (c *Comparer) LookAtQueue() error {
	commands, writes, err := c.src.Queue()
	if err != nil {
		return err
	}
	q := &c.queue
	added, kept := strings.CutPrefix(commands, q.waiting)
	if !kept {
		q.taken += q.waiting
	}
	if q.known {
		q.unexplained += int(max(writes, q.writes)-q.writes) - len(ha.CommandLines(added))
	}
	q.waiting, q.writes, q.known = commands, writes, true
	return nil
}

// missed reports whether a command may have been queued and consumed between two samples. One
// unexplained write is expected, because the master clears the queue.
func (q *queue) missed() bool { return q.unexplained > 1 }

// stops reports whether the master has taken a command to stop a service.
func (q *queue) stops(sid ha.SID) bool {
	return slices.ContainsFunc(ha.CommandLines(q.taken), func(line string) bool {
		cmd, err := ha.ParseCommand(line)
		return err == nil && cmd.Kind == ha.CommandStop && cmd.SID == sid
	})
}
