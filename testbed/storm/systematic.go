package storm

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/cfsemu"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/scenario"
)

// Random faults rarely hit the moment at which the responsibility for a guest changes hands. The
// systematic simulation therefore runs each operation once for every call that the operation makes,
// and injects a fault at that call.

// operation is something that the administrator does. Its events are lines of a scenario without their
// time. NODE is the node that will be lost, and OTHER one that stays. vm:101 runs on NODE,
// vm:102 on OTHER, and vm:103 is stopped on NODE.
type operation struct {
	name          string
	before, event string
	idle          bool // NODE has no other guest, and so no lock when vm:101 is not there
}

var operations = []operation{
	{name: "add", before: "set vm:101 ignored", event: "set vm:101 started"},
	{name: "add on an idle node", before: "hand-start vm:101", event: "set vm:101 started", idle: true},
	{name: "start", event: "set vm:103 started"},
	{name: "stop", event: "set vm:101 stopped"},
	{name: "migrate away", event: "command migrate vm:101 OTHER"},
	{name: "migrate here", event: "command migrate vm:102 NODE", idle: true},
	{name: "relocate here", event: "command relocate vm:102 NODE", idle: true},
	{name: "restart of the LRM", event: "restart NODE/lrm"},
	{name: "restart of the master", event: "restart MASTER/crm"},
	{name: "maintenance", event: "command enable-node-maintenance NODE"},
	{name: "end of maintenance", before: "command enable-node-maintenance NODE", event: "command disable-node-maintenance NODE"},
	{name: "disarm and freeze", event: "command disarm-ha freeze"},
	{name: "disarm and ignore", event: "command disarm-ha ignore"},
	{name: "arm after freeze", before: "command disarm-ha freeze", event: "command arm-ha"},
	{name: "arm after ignore", before: "command disarm-ha ignore", event: "command arm-ha"},
	{name: "shutdown", event: "shutdown NODE"},
	{name: "reboot", event: "reboot NODE"},
}

// shape is a cluster on which the operations are played.
type shape struct {
	name     string
	nodes    int
	corosync *scenario.Corosync
	master   string
	pairs    [][2]string // NODE and OTHER
}

var shapes = []shape{
	{name: "three nodes", nodes: 3, master: "node3", pairs: [][2]string{{"node2", "node1"}, {"node3", "node1"}}},
	{
		name: "two nodes and a QDevice", nodes: 2, master: "node1", pairs: [][2]string{{"node2", "node1"}, {"node1", "node2"}},
		corosync: &scenario.Corosync{Token: 3 * time.Second, Coefficient: 125 * time.Millisecond, Quorum: cfsemu.Quorum{QDevice: true}},
	},
}

// placedOperation is an operation on a cluster, with the node that will be lost and one that stays.
type placedOperation struct {
	operation
	shape       shape
	node, other string
	seed        uint64
}

func (s placedOperation) String() string { return s.shape.name + ", " + s.name + ", " + s.node }

func placedOperations(seed uint64) (all []placedOperation) {
	for _, shape := range shapes {
		for _, op := range operations {
			for _, pair := range shape.pairs {
				all = append(all, placedOperation{op, shape, pair[0], pair[1], seed})
			}
		}
	}
	return all
}

// The times of a systematic scenario.
const (
	preparedAt  = 100 * time.Second
	operatedAt  = 140 * time.Second
	operateTime = 40 * time.Second             // every operation has ended by then
	checkedAt   = operatedAt + 330*time.Second // a lost master, a lost node and a restart of the next master
	settledAt   = checkedAt + faults.WalkTime + 90*time.Second
)

// Trial is one scenario of the systematic simulation.
type Trial struct {
	Name string
	*scenario.Scenario
}

// Systematic returns every trial: each operation on each shape of a cluster, on the master and on another
// node, with a cut, a one-way cut or a power loss at each distinct call, followed by a restart of the LRM, of
// the CRM, or nothing. The seed determines the timing of the calls.
func Systematic(seed uint64) ([]Trial, error) {
	var trials []Trial
	for _, s := range placedOperations(seed) {
		calls, err := s.calls()
		if err != nil {
			return nil, err
		}
		for _, call := range calls {
			for _, how := range []string{cluster.NetworkLoss, cluster.OneWayLoss, cluster.PowerLoss} {
				for _, then := range []string{faults.ThenNothing, faults.ThenLRM, faults.ThenCRM} {
					name := fmt.Sprintf("%s %s at call %d, then %s", s, how, call, then)
					trials = append(trials, Trial{name, s.scenario(strconv.Itoa(call), how, then)})
				}
			}
		}
	}
	return trials, nil
}

// calls runs the operation without a fault, and returns the numbers of the calls at which a fault is injected.
func (s placedOperation) calls() ([]int, error) {
	h := s.scenario("0", cluster.NetworkLoss, faults.ThenNothing)
	h.End = operatedAt + operateTime
	r, err := Run(h)
	switch {
	case err != nil:
		return nil, err
	case r.Violation != nil:
		return nil, fmt.Errorf("%s: %w", s, r.Violation)
	case len(r.calls) == 0:
		return nil, fmt.Errorf("%s changes no status", s)
	}
	return r.calls, nil
}

// scenario returns the operation with a fault at a call. The node stays away. After the check
// that protected guests have left it, the administrator confirms that it is off, and then all must run. Most
// trials need no administrator, and end before that.
func (s placedOperation) scenario(call, how, then string) *scenario.Scenario {
	node, other, stacks := s.node, s.other, slices.Repeat([]scenario.Stack{scenario.Native}, s.shape.nodes)
	h := &scenario.Scenario{
		Seed: s.seed, End: settledAt + time.Second, Watchdogs: map[string]ha.Timeouts{},
		CRM: stacks, LRM: stacks, Corosync: s.shape.corosync, Master: s.shape.master,
		Guests: []scenario.Guest{{SID: "vm:101", Node: node, State: ha.RequestStarted}, {SID: "vm:102", Node: other, State: ha.RequestStarted}, {SID: "vm:103", Node: node, State: ha.RequestStopped}},
	}
	if s.idle {
		h.Guests = []scenario.Guest{{SID: "vm:101", Node: node, State: ha.RequestIgnored}, h.Guests[1]}
	}
	for _, name := range h.NodeNames() {
		h.Watchdogs[name] = ha.DefaultTimeouts
	}
	add := func(at time.Duration, line string) {
		line = strings.ReplaceAll(line, "NODE", node)
		line = strings.ReplaceAll(line, "OTHER", other)
		if words := strings.Fields(strings.ReplaceAll(line, "MASTER", s.shape.master)); len(words) > 0 {
			h.Events = append(h.Events, scenario.Event{At: at, Verb: words[0], Args: words[1:]})
		}
	}
	add(preparedAt, s.before)
	add(operatedAt, strings.Join([]string{"leave-at NODE", call, how, then}, " "))
	add(operatedAt, s.event)
	add(operatedAt, "end-when-settled")
	add(checkedAt, "recovered")
	add(checkedAt, "command arm-ha")
	if how != cluster.PowerLoss || then != faults.ThenLRM { // else it is back
		add(checkedAt, "confirm NODE")
	}
	add(settledAt, "settled")
	return h
}
