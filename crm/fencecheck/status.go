package fencecheck

import (
	"context"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fencestate"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// Condition is the state of the connection between a node and a device. The values appear in JSON output.
type Condition string

// The conditions.
const (
	Working   Condition = "working"   // another node has recently had the right answer, and none a wrong one
	Failing   Condition = "failing"   // a node that could become master has had an error or a wrong answer
	Suspended Condition = "suspended" // see [fencestate.Suspension]
	Unusable  Condition = "unusable"  // its settings are refused, see [fenceagent.Review]
	Unchecked Condition = "unchecked" // there is no recent result
)

// Connection is what is known of one device of one node. Scripts read its JSON form.
type Connection struct {
	Device    string     `json:"device"`
	Node      string     `json:"node"`
	Condition Condition  `json:"state"`
	Reason    string     `json:"reason,omitempty"`
	Checked   ha.Epoch   `json:"checked,omitempty"`    // the time of the latest result
	FailingOn []string   `json:"failing_on,omitempty"` // the nodes from which it does not work
	Proven    ha.Epoch   `json:"proven,omitempty"`     // the time of its drill
	Seconds   ha.Seconds `json:"seconds,omitempty"`    // how long a power-off takes, by that drill
	Trusted   ha.Epoch   `json:"trusted,omitempty"`    // when an administrator has vouched for it instead
	TrustedBy string     `json:"trusted_by,omitempty"`
}

// IsUnproven reports whether neither a drill nor an administrator vouches for the connection.
func (c Connection) IsUnproven() bool { return c.Proven == 0 && c.Trusted == 0 }

// FailingFrom returns " from" and the nodes in FailingOn, or "" if there are none.
func (c Connection) FailingFrom() string {
	const named = 3
	if len(c.FailingOn) == 0 {
		return ""
	}
	return " from " + ha.Some(c.FailingOn, named)
}

// Status is what the cluster's files say about its fence devices. The zero value has no devices.
type Status struct {
	State fencestate.State
	// Suspensions includes those that no master has recorded yet.
	Suspensions []fencestate.Suspension

	devices *hacfg.Fence
	nodes   []string           // all of the cluster, sorted
	results map[string]results // by the online node that has asked
	logins  map[string]logins  // by address
	now     ha.Epoch
}

// logins sums up the results of all nodes for one address.
type logins struct {
	failures int    // since the last success
	last     Result // of these
}

// Read returns the status of some devices. members tells for each node of the cluster whether it is online. After an
// error, the status has what could be read.
func Read(ctx context.Context, files Reader, devices *hacfg.Fence, members map[string]bool, now ha.Epoch) (s Status, err error) {
	if devices == nil || len(devices.Devices) == 0 {
		return s, nil
	}
	s = Status{devices: devices, nodes: slices.Sorted(maps.Keys(members)), results: map[string]results{}, now: now}
	if s.State, err = ReadState(ctx, files); err != nil {
		return s, err
	}
	s.Suspensions = s.State.Standing(func(node string) bool { return members[node] })
	s.Suspensions = append(s.Suspensions, s.State.Overdue(now)...)
	s.Suspensions = slices.DeleteFunc(s.Suspensions, func(one fencestate.Suspension) bool { return devices.Devices[one.Device] == nil })
	for _, from := range s.nodes {
		if !members[from] {
			continue
		}
		if s.results[from], err = readResults(ctx, files, from, now); err != nil {
			return s, err
		}
	}
	s.countLogins()
	return s, nil
}

// resultsOf returns the results for a query by the node that has asked. What a node says about its own device is left
// out: it never fences itself, and many servers cannot reach their own BMC.
func (s *Status) resultsOf(q Query) map[string]Result {
	fingerprint := q.fingerprint()
	found := map[string]Result{}
	for from, stored := range s.results {
		if r, known := stored[fingerprint]; known && from != q.Node {
			found[from] = r
		}
	}
	return found
}

func (s *Status) countLogins() {
	byAddress := map[string][]Result{}
	for _, node := range s.nodes {
		for _, level := range s.devices.Levels(node) {
			for _, q := range Queries(node, level) {
				byAddress[q.Address()] = slices.AppendSeq(byAddress[q.Address()], maps.Values(s.resultsOf(q)))
			}
		}
	}
	for address, all := range byAddress {
		lazymap.Set(&s.logins, address, sumUp(all))
	}
}

func sumUp(all []Result) (sum logins) {
	var succeeded ha.Epoch
	for _, r := range all {
		if r.Error == "" {
			succeeded = max(succeeded, r.Time)
		}
	}
	for _, r := range all {
		if !r.MayBeWrongLogin() || r.Time <= succeeded {
			continue
		}
		sum.failures++
		if r.FailedBefore > succeeded {
			sum.failures++
		}
		if r.Time > sum.last.Time {
			sum.last = r
		}
	}
	return sum
}

// isPaused reports whether the address of a query is left alone.
func (s *Status) isPaused(q Query) bool {
	sum := s.logins[q.Address()]
	return sum.failures >= MaxFailures && sum.last.age(s.now) < pause
}

// Connections returns all connections by node, and in the order in which they are tried.
func (s *Status) Connections() (all []Connection) {
	for _, node := range s.nodes {
		for _, level := range s.devices.Levels(node) {
			all = append(all, s.Connection(node, level))
		}
	}
	return all
}

// Connection returns what is known of one device of a node. It is never [Unusable], which only the agents can tell.
func (s *Status) Connection(node string, level hacfg.FenceLevel) Connection {
	proof, word := s.State.Proof(node, level), s.State.Word(node, level)
	c := Connection{
		Device: level.Device, Node: node, Condition: Working,
		Proven: proof.Time, Seconds: proof.Seconds, Trusted: word.Time, TrustedBy: word.By,
	}
	for _, q := range Queries(node, level) {
		s.addResults(&c, q)
	}
	slices.Sort(c.FailingOn)
	c.FailingOn = slices.Compact(c.FailingOn)
	if c.Reason != "" {
		c.Condition = Failing
	}
	if reason := s.suspension(level.Device, node); reason != "" {
		c.Condition = Suspended
		c.Reason = reason
	}
	return c
}

func (s *Status) addResults(c *Connection, q Query) {
	found := s.resultsOf(q)
	if len(found) == 0 {
		c.Condition = Unchecked
	}
	if s.isPaused(q) { // the failures may have been those of another outlet of the same power switch
		c.Reason = s.logins[q.Address()].last.Error
	}
	for _, from := range slices.Sorted(maps.Keys(found)) {
		r := found[from]
		c.Checked = max(c.Checked, r.Time)
		if r.fault() != "" {
			c.FailingOn = append(c.FailingOn, from)
			c.Reason = r.fault()
		}
	}
}

// suspension returns why a connection is suspended, or "".
func (s *Status) suspension(device, node string) string {
	if s.State.Damage != nil {
		return s.State.Damage.Error()
	}
	for _, one := range s.Suspensions {
		if one.Covers(s.devices, device, node) {
			return one.Reason
		}
	}
	return ""
}

// Reliable returns a configuration for predictions, which has the evidence for the wiring, and no connection that is
// known not to work.
func (s *Status) Reliable(config fence.Config) fence.Config {
	if config.Devices == nil {
		return config
	}
	type link struct{ device, node string }
	broken := map[link]bool{}
	config.Wiring = s.State.Wiring
	config.Failing = map[string]bool{}
	config.FailingFirst = map[string]int{}
	hasWorking := map[string]bool{}
	for _, c := range s.Connections() {
		isWithheld := c.Condition == Suspended || s.State.Drill.Holds(c.Node, s.now)
		broken[link{c.Device, c.Node}] = c.Condition == Failing || isWithheld
		if c.Condition == Failing {
			config.Failing[c.Node] = true
		}
		if c.Condition == Failing && !hasWorking[c.Node] {
			config.FailingFirst[c.Node]++
		}
		hasWorking[c.Node] = hasWorking[c.Node] || !broken[link{c.Device, c.Node}]
	}
	config.Devices = config.Devices.Without(func(device, node string) bool { return broken[link{device, node}] })
	return config
}
