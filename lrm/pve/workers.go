package pve

import (
	"errors"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/worker"
)

// NodeShutdown reports whether the node shuts down, and whether it reboots. The error is a
// [*systemd.Error].
func (l *LRM) NodeShutdown() (shutdown, reboot bool, err error) {
	return l.systemd.Shutdown(l.Context())
}

// StartWorker starts a worker for a command. It outlives the daemon.
func (l *LRM) StartWorker(o action.Command) error {
	if l.workers == nil {
		return errors.New("there are no workers")
	}
	services, _, err := l.Services()
	if err != nil {
		// A node that goes down may be cut off from its cluster. The last known
		// configuration is enough to stop a service.
		services = l.LastServices()
		if services == nil {
			return err
		}
	}
	return l.workers.Start(o, services)
}

// ReapWorkers returns the commands that ended since the last call.
func (l *LRM) ReapWorkers() []action.Finished {
	if l.workers == nil {
		return nil
	}
	finished := l.workers.TakeFinished()
	l.unacknowledged = l.unacknowledged || len(finished) > 0
	return finished
}

// PoolWorkers implements [Workers] with a pool.
type PoolWorkers struct{ *worker.Pool }

var _ Workers = PoolWorkers{}

// Start starts a command and passes the configuration of the service to its child.
func (p PoolWorkers) Start(o action.Command, services map[ha.SID]ha.ServiceConfig) error {
	service, configured := services[o.SID]
	return p.Pool.Start(worker.Job{Command: o, Service: service, Configured: configured})
}
