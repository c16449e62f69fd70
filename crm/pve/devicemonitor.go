package pve

import (
	"context"

	"pveha/crm"
	"pveha/crm/fence"
	"pveha/crm/fencecheck"
	"pveha/crm/fencestate"
	"pveha/internal/clock"
	"pveha/internal/ha"
)

// monitorDevices checks the fence devices until the context ends.
func (c *CRM) monitorDevices(ctx context.Context) {
	monitor := fencecheck.Monitor{
		Node: c.NodeName(), Cluster: c.anyRole, Clock: clock.System{}, Agents: &c.fenceAgents, Log: c.Log,
		Config: func() fence.Config {
			if config := c.fencing.latest.Load(); config != nil {
				return *config
			}
			return fence.Config{}
		},
		Notify: func(s fencestate.Suspension) {
			c.Log(s.LogEntry())
			crm.RecordSuspension(c.Record, c.NodeName(), s)
			c.announce(ctx, crm.SuspensionNotice(c.NodeName(), s))
		},
	}
	failed := false
	for monitor.AwaitTurn(ctx) == nil {
		err := monitor.Check(ctx)
		if err != nil && !failed && ctx.Err() == nil {
			c.Logf(ha.LevelWarning, "cannot check the fence devices - %v", err)
		}
		failed = err != nil
	}
}

// reliableDevices removes the devices that a prediction must not count on.
func (c *CRM) reliableDevices(config fence.Config) (fence.Config, error) {
	members, err := c.Members()
	if err != nil {
		return config, err
	}
	online := map[string]bool{}
	for node, member := range members {
		online[node] = member.Online
	}
	status, err := fencecheck.Read(c.Context(), c.Files, config.Devices, online, c.Now())
	return status.Reliable(config), err
}
