package crm

import (
	"pveha/crm/decide"
	"pveha/crm/gather"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// clusterReader is the [decide.Reader] of the daemon.
type clusterReader struct {
	*gather.Guests
	manager *Manager
}

func (r clusterReader) NodeLost(node string, status *ha.ManagerStatus) bool {
	r.manager.lock.Progress()
	return r.manager.fencer.checkLost(node, status)
}

func (r clusterReader) NodeReleases() decide.Releases {
	r.manager.lock.Progress()
	return gather.Releases(r.manager.env, r.manager.file.status)
}

func (r clusterReader) TargetLRM(t decide.Target) *ha.LRMStatus {
	r.manager.lock.Progress()
	status, err := r.manager.env.ReadLRMStatus(t.Node)
	if err != nil {
		return nil
	}
	return status
}

func (r clusterReader) Steering() decide.Steering {
	r.manager.lock.Progress()
	steering, err := r.manager.env.Steering()
	if err != nil {
		r.manager.journal.logRepeated(ha.Entry{Level: ha.LevelWarning, Text: "moves wait until the record of a drain can be read - " + err.Error()})
		return decide.Steering{Unknown: true}
	}
	if nodestate.IsDeleted(r.manager.fencer.monitor.Watch.Members(), steering.Node) {
		return decide.Steering{}
	}
	return decide.Steering{Steering: steering}
}
