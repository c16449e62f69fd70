package storm

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/internal/ha"
)

// Chance rarely hits the moment in which a guest is handed from one party to another. So the
// systematic storm plays each operation once for every call that it makes, with a fault there.

// operation is something that a person does. Its events are lines of a history without their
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
	{name: "restart of the master", event: "restart " + firstMaster + "/crm"},
	{name: "maintenance", event: "command enable-node-maintenance NODE"},
	{name: "end of maintenance", before: "command enable-node-maintenance NODE", event: "command disable-node-maintenance NODE"},
	{name: "disarm and freeze", event: "command disarm-ha freeze"},
	{name: "disarm and ignore", event: "command disarm-ha ignore"},
	{name: "arm after freeze", before: "command disarm-ha freeze", event: "command arm-ha"},
	{name: "arm after ignore", before: "command disarm-ha ignore", event: "command arm-ha"},
	{name: "shutdown", event: "shutdown NODE"},
	{name: "reboot", event: "reboot NODE"},
}

// firstMaster is the node that becomes master with systematicSeed.
const (
	systematicSeed = 1
	firstMaster    = "node3"
)

// The times of a systematic history.
const (
	preparedAt  = 100 * time.Second
	operatedAt  = 140 * time.Second
	operateTime = 40 * time.Second             // every operation has ended by then
	checkedAt   = operatedAt + 330*time.Second // a lost master, a lost node and a restart of the next master
	settledAt   = checkedAt + walkTime + 90*time.Second
)

// Trial is one history of the systematic storm.
type Trial struct {
	Name string
	*History
}

// Systematic returns every trial: each operation, on the master and on another node, with a cut
// or a power loss at each call, followed by a restart of the LRM, of the CRM, or nothing.
func Systematic() ([]Trial, error) {
	var trials []Trial
	for _, op := range operations {
		for _, node := range []string{"node2", firstMaster} {
			calls, err := op.calls(node)
			if err != nil {
				return nil, err
			}
			for call := 1; call <= calls; call++ {
				for _, how := range []string{networkLoss, powerLoss} {
					for _, then := range []string{thenNothing, thenLRM, thenCRM} {
						name := fmt.Sprintf("%s, %s %s at call %d, then %s", op.name, node, how, call, then)
						trials = append(trials, Trial{name, op.history(node, strconv.Itoa(call), how, then)})
					}
				}
			}
		}
	}
	return trials, nil
}

// calls plays the operation without a fault, and returns how many calls it takes until the
// last change of a status.
func (op operation) calls(node string) (int, error) {
	h := op.history(node, "0", networkLoss, thenNothing)
	h.End = operatedAt + operateTime
	r, err := Run(h)
	switch {
	case err != nil:
		return 0, err
	case r.Violation != nil:
		return 0, fmt.Errorf("%s: %w", op.name, r.Violation)
	case r.calls == 0:
		return 0, fmt.Errorf("%s on %s changes no status", op.name, node)
	}
	return r.calls, nil
}

// history returns the operation with a fault at a call. The node stays away. After the check
// that guarded guests have left it, a person confirms that it is off, and then all must run.
func (op operation) history(node, call, how, then string) *History {
	const other = "node1"
	h := &History{
		Seed: systematicSeed, End: settledAt + time.Second, Watchdogs: map[string]ha.Timeouts{},
		CRM: slices.Repeat([]Stack{Native}, 3), LRM: slices.Repeat([]Stack{Native}, 3),
		Guests: []Guest{{"vm:101", node, ha.RequestStarted}, {"vm:102", other, ha.RequestStarted}, {"vm:103", node, ha.RequestStopped}},
	}
	if op.idle {
		h.Guests = []Guest{{"vm:101", node, ha.RequestIgnored}, h.Guests[1]}
	}
	for _, name := range h.NodeNames() {
		h.Watchdogs[name] = ha.DefaultTimeouts
	}
	add := func(at time.Duration, line string) {
		if words := strings.Fields(strings.NewReplacer("NODE", node, "OTHER", other).Replace(line)); len(words) > 0 {
			h.Events = append(h.Events, Event{At: at, Verb: words[0], Args: words[1:]})
		}
	}
	add(preparedAt, op.before)
	add(operatedAt, strings.Join([]string{"leave-at NODE", call, how, then}, " "))
	add(operatedAt, op.event)
	add(checkedAt, "recovered")
	add(checkedAt, "command arm-ha")
	if how != powerLoss || then != thenLRM { // else it is back
		add(checkedAt, "confirm NODE")
	}
	add(settledAt, "settled")
	return h
}
