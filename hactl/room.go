package hactl

import (
	"context"
	"fmt"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// checkRoom refuses a new resource that the master would leave queued, because its status is full.
func (q *Query) checkRoom(ctx context.Context, resources *hacfg.Resources, added ha.SID) error {
	if resources.ByID[added].State == ha.RequestIgnored {
		return nil
	}
	nodes, err := q.Cluster.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the nodes: %w", err)
	}
	room := ha.NewRoom(ha.MaxStatusSize, nodes)
	for sid, resource := range resources.ByID {
		if sid != added && resource.State != ha.RequestIgnored {
			room.Add(sid)
		}
	}
	if room.Fits(added) {
		return nil
	}
	return fmt.Errorf("HA has %d resources, and room for %d", room.Services, room.Limit())
}
