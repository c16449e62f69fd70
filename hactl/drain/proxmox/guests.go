package proxmox

import (
	"context"
	"encoding/json"
	"slices"
	"sync"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/inert"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// guestRow is an element of the API's lists of VMs and containers. A paused VM has the status "running" there.
type guestRow struct {
	ID     json.Number `json:"vmid"`
	Name   string      `json:"name"`
	Status string      `json:"status"`
	Lock   string      `json:"lock"`
	// RunState is QEMU's own state, or Status if QEMU has not answered.
	RunState string      `json:"qmpstatus"`
	PID      json.Number `json:"pid"`
	Uptime   json.Number `json:"uptime"`
}

// lacksInit reports whether a container is listed as running only because of its monitor, which outlives a failed start
// for some seconds.
func (r guestRow) lacksInit() bool { return r.Status == "running" && r.PID == "" && r.Uptime == "0" }

// pausedStates are those in which QEMU does not execute a guest that wants to run.
var pausedStates = []string{"paused", "io-error", "internal-error", "guest-panicked", "inmigrate", "postmigrate", "prelaunch"}

// guestList is the list of one type of guests on one node.
type guestList struct {
	kind    store.GuestType
	prefix  string
	options []string
	rows    []guestRow
	err     error
}

// read asks for the list, and once more if a container was just ending. One that still has a monitor counts as running.
func (l *guestList) read(ctx context.Context, n Nodes, node string) {
	for range 2 {
		l.rows, l.err = get[guestRow](ctx, n, node, string(l.kind), l.options...)
		if !slices.ContainsFunc(l.rows, guestRow.lacksInit) {
			return
		}
	}
}

// guests asks a node for both its lists at once, but not for one that would be empty.
func (n Nodes) guests(ctx context.Context, node string, owners store.Guests) (map[ha.SID]drain.Guest, error) {
	used := map[store.GuestType]bool{}
	for _, g := range owners.ByID {
		used[g.Type] = used[g.Type] || g.Node == node
	}
	lists := []*guestList{{kind: store.GuestQemu, prefix: "vm:", options: []string{"--full", "1"}}, {kind: store.GuestLXC, prefix: "ct:"}}
	var all sync.WaitGroup
	for _, list := range lists {
		if used[list.kind] {
			all.Go(func() { list.read(ctx, n, node) })
		}
	}
	all.Wait()
	guests := map[ha.SID]drain.Guest{}
	for _, list := range lists {
		if list.err != nil {
			return nil, platform.Errorf("cannot list the {guests} of %s: %w", node, list.err)
		}
		for _, row := range list.rows {
			g := drain.Guest{Node: node, Name: inert.Line(row.Name), Running: row.Status != "stopped", Lock: row.Lock}
			if slices.Contains(pausedStates, row.RunState) {
				g.Paused = row.RunState
			}
			guests[ha.SID(list.prefix+row.ID.String())] = g
		}
	}
	return guests, nil
}

// PingAgents implements [drain.Nodes].
func (n Nodes) PingAgents(ctx context.Context, vms map[ha.SID]string) map[ha.SID]bool {
	answers := map[ha.SID]bool{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for sid, node := range vms {
		all.Go(func() {
			_, err := n.run(ctx, node, []string{"pvesh", "create", record.APIPath(node, sid) + "/agent/ping"})
			mu.Lock()
			defer mu.Unlock()
			answers[sid] = err == nil
		})
	}
	all.Wait()
	return answers
}
