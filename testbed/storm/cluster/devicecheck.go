package cluster

import (
	"context"

	"pveha/crm/fence"
	"pveha/crm/fencecheck"
	"pveha/internal/ha"
	hanode "pveha/node"
)

// CheckDevices stands in for the check that a CRM makes once an hour, which simulated CRMs do not run. It asks the devices of
// all other running nodes for their state, and stores the replies.
func (n *Node) CheckDevices() {
	c := n.Cluster
	if !n.Emu.Member() || c.Fencing.Devices == nil {
		return
	}
	n.Start("device-check", func(p *Process) {
		var answers []fencecheck.Answered
		for _, other := range c.Nodes {
			if other != n && other.Power {
				answers = append(answers, other.queryDevices(p)...)
			}
		}
		now := ha.Epoch(n.Clocks.Wall().Unix())
		if err := fencecheck.Record(context.Background(), hanode.Pmxcfs{FS: p.Client()}, n.Name, now, answers...); err != nil {
			p.Printf("%v", err)
		}
	})
}

func (n *Node) queryDevices(by *Process) (answers []fencecheck.Answered) {
	for _, level := range n.Cluster.Fencing.Devices.Levels(n.Name) {
		for _, query := range fencecheck.Queries(n.Name, level) {
			answer := n.Devices.useDevice(by, fence.Call{Node: n.Name, FenceCommand: query.Command, Action: fence.Status})
			reply := fencecheck.Reply{Off: answer.Off}
			if answer.Err != nil {
				reply.Error = answer.Err.Error()
			}
			answers = append(answers, fencecheck.Answered{Query: query, Reply: reply})
		}
	}
	return answers
}
