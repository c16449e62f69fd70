package sim

import (
	"fmt"

	"pveha/crm"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/lrm"
)

// Names of the daemons in the log and in commands.
const (
	daemonCRM = "crm"
	daemonLRM = "lrm"
)

// env is the environment of one daemon on one node. Its clock stands still while the
// daemon works; the time that the work would take is only added up.
type env struct {
	cluster *Cluster
	node    *node
	daemon  string // daemonCRM or daemonLRM
	now     ha.Epoch
	spent   int64 // seconds that the current round would have taken

	woken bool     // see [FileDaemons]
	ran   ha.Epoch // when its last round began

	insides insides // of the LRM

	isWorker bool
	task     *transfer // that this worker has begun
}

var (
	_ crm.Env = (*env)(nil)
	_ lrm.Env = (*env)(nil)
)

// maxRound is the longest allowed round in seconds. After that the simulation is
// aborted.
const maxRound = 300

// round runs one round of the daemon.
func (e *env) round(iterate func() (bool, error)) (alive bool, err error) {
	e.sync()
	e.ran = e.now
	alive, err = iterate()
	for n := e.cluster.extra(); n > 0 && alive && err == nil; n-- {
		alive, err = iterate()
	}
	switch {
	case err != nil && !e.cluster.goesOn:
		return alive, err
	case err != nil:
		// A real daemon also logs the error and tries again.
		e.Log(ha.Entry{Level: ha.LevelErr, Text: err.Error()})
		alive = true
	case e.spent > maxRound && !e.cluster.goesOn:
		return alive, fmt.Errorf("loop took too long (%d seconds)", e.spent)
	}
	e.spent = 0
	if !e.cluster.scenario.byEvents {
		e.now++ // so that the log shows the order of the rounds
	}
	return alive, nil
}

// sync sets the clock of the daemon to that of the cluster.
func (e *env) sync() {
	e.spent = 0
	e.now = max(e.now, e.cluster.now)
}

// Now returns the start time of the round. If there are workers, time advances during a
// round of the LRM, because the workers continue.
func (e *env) Now() ha.Epoch {
	if e.cluster.maxWorkers > 0 && e.daemon == daemonLRM {
		return e.now + ha.Epoch(e.spent)
	}
	return e.now
}

// Monotonic is the same as Now, because the clock of the simulation is never set.
func (e *env) Monotonic() ha.Epoch { return e.Now() }

// Sleep makes the round longer.
func (e *env) Sleep(seconds int64) { e.spent += seconds }

// SleepUntil makes the round last at least until t. There are no events meanwhile. Where
// events wake the daemons, the LRM does not wait: the end of a worker begins its next round.
func (e *env) SleepUntil(t ha.Epoch) (woken bool) {
	if e.cluster.scenario.byEvents && e.daemon == daemonLRM {
		return true
	}
	if now := int64(e.now) + e.spent; now < int64(t) {
		e.spent += int64(t) - now
	}
	return false
}

// Log writes to the log of the simulation.
func (e *env) Log(entry ha.Entry) {
	e.cluster.logDaemon(e, string(entry.Level), entry.Text)
}

func (e *env) info(text string) { e.Log(ha.Entry{Level: ha.LevelInfo, Text: text}) }

// Notify logs the subject of the message.
func (e *env) Notify(n nodestate.FenceNotification) {
	e.cluster.logDaemon(e, "email", n.Prefix+": "+n.Subject)
}

// Announce logs the subject of the notice.
func (e *env) Announce(n crm.Notice) { e.cluster.logDaemon(e, "email", n.Subject) }

// NodeName returns the name of the node.
func (e *env) NodeName() string { return e.node.name }

// Quorate reports whether the node is connected to enough others.
func (e *env) Quorate() bool {
	online, quorate := e.cluster.online()
	return quorate && online[e.node.name]
}

// Refresh fails if the scenario says so.
func (e *env) Refresh() bool { return e.node.cfsUpdate }

// Members returns the nodes, and whether they are online.
func (e *env) Members() (map[string]nodestate.Member, error) {
	online, _ := e.cluster.online()
	members := make(map[string]nodestate.Member, len(e.cluster.names))
	for _, name := range e.cluster.names {
		members[name] = nodestate.Member{Online: online[name]}
	}
	return members, nil
}

// NodeRelease returns the version of a node's pve-manager from the scenario. All nodes
// run our daemons.
func (e *env) NodeRelease(name string) (release.Node, error) {
	packages := release.Node{Manager: defaultVersion, Daemons: release.Equal}
	if n := e.cluster.nodes[name]; n != nil && n.version != "" {
		packages.Manager = n.version
	}
	return packages, nil
}

// Scheduling returns the cluster's scheduling settings.
func (e *env) Scheduling() (crm.Scheduling, error) {
	return e.cluster.scheduling, nil
}

// ShutdownPolicy returns the cluster's shutdown policy.
func (e *env) ShutdownPolicy() (ha.ShutdownPolicy, error) {
	return e.cluster.shutdownPolicy, nil
}

// NodeShutdown reports whether a command is shutting the node down.
func (e *env) NodeShutdown() (shutdown, reboot bool, err error) {
	shutdown = e.node.shutdown == string(VerbShutdown)
	reboot = e.node.shutdown == string(VerbReboot)
	return shutdown || reboot, reboot, nil
}

// GuestAlive knows the guests only where events wake the daemons. Otherwise the LRM checks
// every guest in every round, like the Perl stack.
func (e *env) GuestAlive(sid ha.SID) (alive, known bool) {
	known = e.cluster.scenario.byEvents
	return known && e.node.hasProcess(sid), known
}
