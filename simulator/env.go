package simulator

import (
	"pveha/crm"
	"pveha/internal/ha"
	"pveha/lrm"
)

// Names of the daemons in the log and in commands.
const (
	daemonCRM = "crm"
	daemonLRM = "lrm"
)

// env is the environment of one daemon on one node, or of a worker.
type env struct {
	*process
	membership
	mount
	locker
	meter
	boardAgent
	inventory
	host
	*guestProbe

	hw      *hardware
	cfs     *cfs
	node    *node
	daemons *supervisor

	isWorker bool
	task     *transfer // that this worker has begun
}

var (
	_ crm.Env = (*env)(nil)
	_ lrm.Env = (*env)(nil)
)

// newEnv returns an environment whose clock shows now.
func (s *supervisor) newEnv(n *node, daemon string, now ha.Epoch) *env {
	p := &process{hw: s.hw, dc: &s.cfs.dc, node: n, daemon: daemon, now: now}
	members, files := membership{s.hw, n}, mount{s.cfs, s.hw, n}
	return &env{
		process: p, membership: members, mount: files, locker: locker{s.cfs.locks, p, members}, meter: meter{s.cfs, s.hw},
		boardAgent: boardAgent{p}, inventory: inventory{files, p}, host: host{n, s.hw.byEvents}, guestProbe: &guestProbe{lrm: p, cfs: s.cfs},
		hw: s.hw, cfs: s.cfs, node: n, daemons: s,
	}
}
