// Package perllrm is the LRM of the Perl reference (see package perlstack). [LRM] is the daemon with its states,
// its lock and its watchdog. A queue has its orders and their results, and [Execute] carries out one order.
package perllrm

import (
	"fmt"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// The values that the environments of the product take and return.
type (
	order    = action.Command
	outcome  = action.Outcome
	finished = action.Finished
)

// Env is the environment of the LRM, except for the guests. Its methods are those of the product's environment.
type Env interface {
	ha.Clock
	ExecEnv
	Quorate() bool
	Refresh() bool
	NodeShutdown() (shutdown, reboot bool, err error)
	ShutdownPolicy() (ha.ShutdownPolicy, error)

	TakeAgentLock() bool
	ReleaseAgentLock() bool
	OpenWatchdog() (ha.Watchdog, error)

	ReadManagerStatus() (*ha.ManagerStatus, error)
	WriteLRMStatus(s *ha.LRMStatus) error
	Services() (map[ha.SID]ha.ServiceConfig, string, error)

	MaxWorkers() (int, error)
	StartWorker(o order) error
	ReapWorkers() []finished
}

// ExecEnv is the environment of [Execute].
type ExecEnv interface {
	ha.Journal
	NodeName() string
}

// Agent handles the guests of the local node.
type Agent interface {
	Handles(serviceType string) bool
	Running(sid ha.SID) (bool, error)
	Start(sid ha.SID, ended bool) error
	Shutdown(sid ha.SID, timeout string) error
	CheckTarget(sid ha.SID, target string, online bool) error
	Migrate(sid ha.SID, target string, online bool, options ha.MigrateOptions) (moved bool, err error)
}

// rounds tells full rounds from the extra one that ends the pause after a failure, and writes their log.
type rounds struct {
	journal ha.Journal
	pace    ha.Pace
	full    bool
	logged  map[string]bool // errors since the last full round began
}

func (r *rounds) begin(now ha.Instant, period ha.Seconds) {
	r.full = r.pace.Full(now, period)
	if r.full {
		clear(r.logged)
	}
}

func (r *rounds) log(level ha.Level, format string, args ...any) {
	r.journal.Log(ha.Entry{Level: level, Text: fmt.Sprintf(format, args...)})
}

// complain logs an error of the environment. An extra round logs it only if it is new.
func (r *rounds) complain(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if r.full || !r.logged[text] {
		r.log(ha.LevelErr, "%s", text)
	}
	r.logged[text] = true
}
