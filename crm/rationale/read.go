package rationale

import (
	"pveha/crm/decide"
	"pveha/crm/fence"
	"pveha/crm/gather"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/internal/ha"
)

// Source provides read-only access to a cluster.
type Source interface {
	gather.StatusReader
	gather.LRMReader
	gather.ConfigReader
	gather.GuestReader
	gather.SteeringSource
	Quorate() bool
	Scheduling() (placement.Scheduling, error)
	Fencing() (fence.Config, error)
}

// Explain reads a cluster, and returns how a master that took over now would place a service.
func Explain(src Source, sid ha.SID) (_ *Explanation, err error) {
	in := &decide.Inputs{Now: src.Now()}
	c := Cluster{Inputs: in, Quorate: src.Quorate(), Advisor: src.Advisor(), Policies: src.Policies, Spread: src, Drain: src}
	if in.Status, err = gather.Status(src); err != nil {
		return nil, err
	}
	if in.Scheduling, err = src.Scheduling(); err != nil {
		return nil, err
	}
	readings, err := gather.LRMs(src, in.Status.NodeStatus, nil, func(problem *ha.Entry) {
		if problem != nil {
			c.Notes = append(c.Notes, problem.Text)
		}
	})
	if err != nil {
		return nil, err
	}
	in.Nodes = nodestate.NewTracker(nil).View(in.Status.NodeStatus, nil, readings, src.Monotonic())
	if err := new(gather.Config).Read(src, in); err != nil {
		return nil, err
	}
	if config, err := src.Fencing(); err == nil {
		c.Fencing = &config
	}
	return New(c).Explain(sid)
}
