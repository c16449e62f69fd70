package subcmd

import (
	"context"
	"strconv"

	"pveha/hactl/doctor"
	"pveha/pmxcfsio"
)

// Sources returns where the facts about the files come from.
func (q *Query) Sources() doctor.Sources {
	return doctor.Sources{
		Node: q.Host.Node(), Now: q.Clock.Now, Cluster: examined{q.Cluster},
		Agents: q.Agents, Settings: q.Host.WatchdogSettings, Watchdog: q.Watchdog,
	}
}

// examined is a cluster as package doctor reads it.
type examined struct{ Cluster }

func (c examined) KV(ctx context.Context, node, key string) ([]byte, error) {
	return c.Published(ctx, node, key)
}

func (c examined) Members(ctx context.Context) (pmxcfsio.Members, error) {
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return pmxcfsio.Members{}, err
	}
	members := pmxcfsio.Members{Nodes: map[string]pmxcfsio.Member{}}
	for _, node := range nodes {
		online, err := c.Online(ctx, node)
		if err != nil {
			return pmxcfsio.Members{}, err
		}
		members.Nodes[node] = pmxcfsio.Member{Online: online}
	}
	return members, nil
}

func (c examined) Guests(ctx context.Context) (pmxcfsio.Guests, error) {
	all, err := c.Cluster.Guests(ctx)
	guests := pmxcfsio.Guests{ByID: make(map[uint32]pmxcfsio.Guest, len(all)), Units: map[string]pmxcfsio.Guest{}}
	for name, guest := range all {
		place := pmxcfsio.Guest{Node: guest.Node, Type: pmxcfsio.GuestType(guest.Type)}
		if id, err := strconv.ParseUint(name, 10, 32); err == nil {
			guests.ByID[uint32(id)] = place
		} else {
			guests.Units[name] = place
		}
	}
	return guests, err
}

// Examine returns the facts about the files alone.
func (q *Query) Examine(ctx context.Context) *doctor.Facts {
	return doctor.Gather(ctx, doctor.Sources{Node: q.Host.Node(), Now: q.Clock.Now, Cluster: examined{q.Cluster}})
}
