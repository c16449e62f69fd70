package action_test

import (
	"cmp"
	"errors"
	"strings"

	"pveha/internal/ha"
)

const (
	here      = "node1" // the local node
	elsewhere = "node2"
)

var errBroken = errors.New("cfs connection refused")

// world is a node that records log lines and actions, in order.
type world struct {
	services map[ha.SID]ha.ServiceConfig
	guests   agent
	record   []string
}

func newWorld() *world {
	w := &world{services: map[ha.SID]ha.ServiceConfig{}}
	w.guests = agent{w: w, running: map[ha.SID]bool{}, locks: map[ha.SID]string{}}
	return w
}

func (w *world) NodeName() string { return here }
func (w *world) Log(e ha.Entry)   { w.record = append(w.record, string(e.Level)+": "+e.Text) }

// take returns the record and starts a new one.
func (w *world) take() (all []string) {
	all, w.record = w.record, nil
	return all
}

// acts is take without the log lines.
func (w *world) acts() (acts []string) {
	for _, line := range w.take() {
		if strings.HasPrefix(line, "agent ") {
			acts = append(acts, line)
		}
	}
	return acts
}

// agent simulates the guests of the node. They obey unless a test says
// otherwise.
type agent struct {
	w       *world
	running map[ha.SID]bool
	locks   map[ha.SID]string // actions on a locked guest have no effect
	refuse  bool              // actions end without an error and without effect

	life, task string

	runningErr, startErr, shutdownErr, migrateErr error
	checkErr                                      error // of the check of a target
	laterErr                                      error // of the check after an action
	lateErr                                       error // of an action that still has its effect
}

func (a *agent) Handles(serviceType string) bool { return serviceType == "vm" || serviceType == "ct" }

func (a *agent) act(text string, err error, do func()) error {
	sid := ha.SID(strings.Fields(text)[1])
	a.w.record = append(a.w.record, "agent "+text)
	a.runningErr = a.laterErr
	if err == nil && !a.refuse && a.locks[sid] == "" {
		do()
	}
	return cmp.Or(err, a.lateErr)
}

func (a *agent) Start(sid ha.SID, _ bool) error {
	return a.act("start "+string(sid), a.startErr, func() { a.running[sid] = true })
}

func (a *agent) Shutdown(sid ha.SID, timeout string) error {
	return a.act("shutdown "+string(sid)+" "+timeout, a.shutdownErr, func() { delete(a.running, sid) })
}

func (a *agent) Halt(sid ha.SID) error {
	delete(a.locks, sid)
	return a.act("halt "+string(sid), a.shutdownErr, func() { delete(a.running, sid) })
}

func (a *agent) Look(sid ha.SID) (ha.Guest, error) {
	return ha.Guest{Runs: a.running[sid], Here: a.w.services[sid].Node == here, Lock: a.locks[sid]}, a.runningErr
}

func (a *agent) Migrate(sid ha.SID, target string, online bool, options ha.MigrateOptions) (moved bool, err error) {
	how := "relocate"
	if online {
		how = "migrate"
	}
	err = a.act(how+" "+string(sid)+" "+target+string(options), a.migrateErr, func() {
		delete(a.running, sid)
		a.w.services[sid] = ha.ServiceConfig{Node: target}
		moved = true
	})
	return moved, err
}

func (a *agent) CheckTarget(ha.SID, string, bool) error { return a.checkErr }

func (a *agent) Life(ha.SID) (life, task string, err error) { return a.life, a.task, nil }
