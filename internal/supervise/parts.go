// Package supervise starts every goroutine of the CRM and the LRM, and decides what a defect in it costs. Each
// goroutine belongs to a [Part], whose [Class] gives the answer.
//
// All of this applies only after [Start], which the two daemons call. In any other process, such as a worker, a
// simulation or ha-manager, the functions of this package merely run their argument, and a panic is not recovered.
package supervise

import (
	"time"

	"pveha/internal/platform"
)

// Class says what happens after a panic in a part.
type Class int

const (
	// Essential parts are those on which safety or failover depends. A panic ends the process.
	Essential Class = iota
	// Optional parts are switched off by a panic, and by [SwitchOffOptional], for the life of the process. A panic may
	// leave their mutexes locked, so other parts enter them through [Call].
	Optional
	// Output parts deliver independent messages, each in a [Step]. A panic there loses only that message. They are
	// never switched off, because they tell the administrator what has happened. A panic outside a step ends the
	// process, because the rounds share the queue.
	Output
)

// Part is a function of a daemon that fails as a whole.
type Part int

// The parts.
const (
	Events      Part = iota // signals, and the watches that wake the rounds
	Store                   // calls to the cluster store, and the timer that updates the watchdog while they hang
	LocalState              // the local files of the sync barrier
	Guests                  // which guests run, and which volumes they hold
	Workers                 // actions on guests
	FenceAgents             // runs of fence agents
	Isolation               // stopping guests in place of a reset

	Changes // the observers that turn changes and rounds into events of the history
	Metrics
	ClusterLog
	Health
	Storage
	Links
	Hangs
	Policies
	Devices

	Log
	History
	ResetRecord
	Notifications
	SelfCheck

	partCount
)

type description struct {
	name  string
	class Class
	loss  string        // see [Part.Loss]
	slow  time.Duration // how long a step may wait for another program, in addition to hangTime
}

var table = [partCount]description{
	Events:      {name: "events"},
	Store:       {name: "store"},
	LocalState:  {name: "local-state"},
	Guests:      {name: "guests"},
	Workers:     {name: "workers"},
	FenceAgents: {name: "fence-agents"},
	Isolation:   {name: "isolation"},

	Changes:    {name: "history-observer", class: Optional, loss: "changes of the cluster are not recorded in its history"},
	Metrics:    {name: "metrics", class: Optional, loss: "its counters are missing from the metrics"},
	ClusterLog: {name: "cluster-log", class: Optional, loss: "it does not write to the cluster log"},
	Health:     {name: "health-probes", class: Optional, loss: "the health of {guests} is not checked"},
	Storage:    {name: "storage-monitor", class: Optional, loss: "storages and replication jobs are not checked"},
	Links:      {name: "link-monitor", class: Optional, loss: "network links are not checked"},
	Hangs:      {name: "pmxcfs-monitor", class: Optional, loss: "it does not report a {pmxcfs} that hangs"},
	Policies:   {name: "policies", class: Optional, loss: "it applies no policies"},
	Devices:    {name: "device-monitor", class: Optional, loss: "it does not check the fence devices"},

	Log:           {name: "log", class: Output, loss: "lines may be missing from its journal"},
	History:       {name: "history", class: Output, loss: "events may be missing from its history"},
	ResetRecord:   {name: "reset-record", class: Output, loss: "the cause of a reset may not be recorded"},
	Notifications: {name: "notifications", class: Output, loss: "its other notifications may be lost", slow: 90 * time.Second},
	SelfCheck:     {name: "self-check", class: Output, loss: "other nodes may not learn the findings of its machine", slow: 60 * time.Second},
}

// Parts returns all parts.
func Parts() []Part {
	var all []Part
	for p := range partCount {
		all = append(all, p)
	}
	return all
}

// String returns the name by which reports refer to the part.
func (p Part) String() string { return table[p].name }

// Class returns the class of the part.
func (p Part) Class() Class { return table[p].class }

// Loss returns a clause that says what a daemon lacks without the part. It is empty for an essential part.
func (p Part) Loss() string { return platform.Text(table[p].loss) }
