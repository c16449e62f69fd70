package cluster

import (
	"time"

	crmpve "pveha/crm/pve"
	"pveha/internal/ha"
	"pveha/internal/store"
	lrmpve "pveha/lrm/pve"
	hanode "pveha/node"
	"pveha/pmxcfsio"
	"pveha/testbed/perlstack/perlcrm"
	"pveha/testbed/perlstack/perllrm"
)

// perlNode implements the ways in which the environment of the Perl daemons differs from that of
// pve-ha-go: they measure all times with the wall clock, events do not wake them, their calls have
// no time limit, and a lock is a few plain system calls (from their environment PVE2).
type perlNode struct {
	*Daemon
	locks map[string]*perlLock // by name
}

// perlLock is what a daemon remembers about a lock.
type perlLock struct{ taken time.Time }

func (p perlNode) Now() ha.Epoch         { return ha.Epoch(p.Host.Clocks.Wall().Unix()) }
func (p perlNode) Monotonic() ha.Instant { return ha.Instant(p.Now()) }

func (p perlNode) Sleep(seconds int64) { p.Pause(time.Duration(seconds) * time.Second) }

func (p perlNode) SleepUntil(t ha.Instant) (woken bool) {
	for p.Monotonic() < t {
		p.Sleep(1)
	}
	return false
}

// take takes a lock or refreshes it.
func (p perlNode) take(name string) bool {
	m, path, now := mount{p.Process}, store.LockPath(name), p.Host.Clocks.Wall()
	_ = m.Mkdir("priv/lock") // it usually exists
	if _, err := m.Lstat("priv/lock"); err != nil {
		return false
	}
	l := p.locks[name]
	if l == nil {
		l = &perlLock{}
		p.locks[name] = l
	}
	if now.Sub(l.taken) < store.LockLifetime {
		if m.Utime(path, now.Unix()) != nil {
			return false
		}
	} else if m.Mkdir(path) != nil {
		_ = m.Utime(path, 0) // requests that an expired lock is removed; always fails
		return false
	}
	l.taken = now
	return true
}

func (p perlNode) release(name string) bool {
	return mount{p.Process}.Rmdir(store.LockPath(name)) == nil
}

// patientEnvironment returns the settings for an environment without time limits.
func (d *Daemon) patientEnvironment() hanode.Config {
	cfg := d.environment()
	files, _ := pmxcfsio.New(pmxcfsio.Config{
		Root: "/etc/pve", Mount: mount{d.Process}, IPC: ipc{d.Process}, Clock: d.Clock(), Journal: "/none",
		ReadTimeout: 24 * time.Hour, WriteTimeout: 24 * time.Hour,
	})
	cfg.Files, d.waker = hanode.Pmxcfs{FS: files}, nil
	return cfg
}

type perlCRM struct {
	crmEnv
	perlNode
}

func (e perlCRM) Now() ha.Epoch                        { return e.perlNode.Now() }
func (e perlCRM) Monotonic() ha.Instant                { return e.perlNode.Monotonic() }
func (e perlCRM) Sleep(seconds int64)                  { e.perlNode.Sleep(seconds) }
func (e perlCRM) SleepUntil(t ha.Instant) (woken bool) { return e.perlNode.SleepUntil(t) }
func (e perlCRM) ManagerLock() bool                    { return e.take(store.ManagerLock) }
func (e perlCRM) ReleaseManagerLock() bool             { return e.release(store.ManagerLock) }
func (e perlCRM) ManagerLockKept() bool                { return false }
func (e perlCRM) AgentLock(node string) bool           { return e.take(store.AgentLock(node)) }

func (d *Daemon) perlCRM() iterator {
	env, err := crmpve.New(crmpve.Config{Config: d.patientEnvironment()})
	if err != nil {
		panic(err) // the configuration is correct
	}
	c := perlcrm.New(perlCRM{crmEnv{env, d}, perlNode{d, map[string]*perlLock{}}}, perlcrm.Config{NewUID: d.uid})
	d.State = func() string { return string(c.State()) }
	return c
}

type perlLRM struct {
	lrmEnv
	perlNode
	workers *Workers
}

func (e perlLRM) Now() ha.Epoch                        { return e.perlNode.Now() }
func (e perlLRM) Monotonic() ha.Instant                { return e.perlNode.Monotonic() }
func (e perlLRM) Sleep(seconds int64)                  { e.perlNode.Sleep(seconds) }
func (e perlLRM) SleepUntil(t ha.Instant) (woken bool) { return e.perlNode.SleepUntil(t) }
func (e perlLRM) TakeAgentLock() bool                  { return e.take(store.AgentLock(e.perlNode.Host.Name)) }

func (e perlLRM) ReleaseAgentLock() bool                { return e.release(store.AgentLock(e.perlNode.Host.Name)) }
func (e perlLRM) GuestAlive(ha.SID) (alive, known bool) { return false, false }

func (d *Daemon) perlLRM() iterator {
	// Workers of an earlier daemon continue, but their results are lost.
	d.Host.Workers = newWorkers(d.Host)
	cfg := lrmpve.Config{Config: d.patientEnvironment(), Workers: d.Host.Workers}
	env, err := lrmpve.New(cfg)
	if err != nil {
		panic(err) // the configuration is correct
	}
	l := perllrm.New(perlLRM{lrmEnv{env, d}, perlNode{d, map[string]*perlLock{}}, d.Host.Workers}, nil, perllrm.Config{})
	d.State = func() string { return string(l.State()) }
	return l
}
