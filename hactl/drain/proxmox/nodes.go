// Package proxmox lets a drain act on the nodes of Proxmox VE, with pvesh, ssh and systemctl.
//
// Each program runs on the node that it is about. pvesh could forward a call by itself, but would then load its modules
// twice, which takes most of its time.
package proxmox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"pveha/hactl/drain"
	"pveha/hactl/historyquery"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// Nodes implements [drain.Nodes].
type Nodes struct {
	Local string // the name of this node
	// Peers returns the nodes of the cluster, for ssh.
	Peers  func(ctx context.Context) ([]historyquery.Peer, error)
	Owners store.Owners
}

// guestRow is an element of the API's lists of VMs and containers. A paused VM has the status "running" there.
type guestRow struct {
	ID     json.Number `json:"vmid"`
	Status string      `json:"status"`
	Lock   string      `json:"lock"`
}

// guestList is the list of one type of guests on one node.
type guestList struct {
	node string
	kind store.GuestType
	rows []guestRow
	err  error
}

var sidPrefixes = map[store.GuestType]string{store.GuestQemu: "vm:", store.GuestLXC: "ct:"}

// Guests implements [drain.Nodes]. It asks for all lists at once, and not for those that would be empty.
func (n Nodes) Guests(ctx context.Context, nodes ...string) (map[ha.SID]drain.Guest, error) {
	lists, err := n.listsWithGuests(ctx, nodes)
	if err != nil {
		return nil, err
	}
	var all sync.WaitGroup
	for _, list := range lists {
		all.Go(func() { list.rows, list.err = get[guestRow](ctx, n, list.node, string(list.kind)) })
	}
	all.Wait()
	guests := map[ha.SID]drain.Guest{}
	for _, list := range lists {
		if list.err != nil {
			return nil, platform.Errorf("cannot list the {guests} of %s: %w", list.node, list.err)
		}
		for _, row := range list.rows {
			sid := ha.SID(sidPrefixes[list.kind] + row.ID.String())
			guests[sid] = drain.Guest{Node: list.node, Running: row.Status != "stopped", Lock: row.Lock}
		}
	}
	return guests, nil
}

func (n Nodes) listsWithGuests(ctx context.Context, nodes []string) (lists []*guestList, err error) {
	owners, err := n.Owners.Guests(ctx)
	if err != nil {
		return nil, platform.Errorf("cannot list the {guests}: %w", err)
	}
	used := map[store.Guest]bool{}
	for _, g := range owners.ByID {
		used[store.Guest{Node: g.Node, Type: g.Type}] = true
	}
	for _, node := range nodes {
		for _, kind := range []store.GuestType{store.GuestQemu, store.GuestLXC} {
			if used[store.Guest{Node: node, Type: kind}] {
				lists = append(lists, &guestList{node: node, kind: kind})
			}
		}
	}
	return lists, nil
}

// storageRow is an element of the API's list of storages. Even with the option enabled, the list has the storages that are
// restricted to other nodes.
type storageRow struct {
	ID      string      `json:"storage"`
	Enabled json.Number `json:"enabled"`
	Active  json.Number `json:"active"`
}

// Storages implements [drain.Nodes].
func (n Nodes) Storages(ctx context.Context, node string) (map[string]bool, error) {
	rows, err := get[storageRow](ctx, n, node, "storage", "--enabled", "1")
	if err != nil {
		return nil, fmt.Errorf("cannot list the storages of %s: %w", node, err)
	}
	active := map[string]bool{}
	for _, row := range rows {
		if row.Enabled != "0" {
			active[row.ID] = row.Active == "1"
		}
	}
	return active, nil
}

// get returns a list of a node's API. The list is the last line of the output, because a login script may print others.
func get[Row guestRow | storageRow](ctx context.Context, n Nodes, node, path string, options ...string) ([]Row, error) {
	out, err := n.run(ctx, node, slices.Concat([]string{"pvesh", "get", "/nodes/" + node + "/" + path}, options, []string{"--output-format", "json"}))
	if err != nil {
		return nil, err
	}
	var rows []Row
	if err := json.Unmarshal([]byte(lastLine(out)), &rows); err != nil || rows == nil {
		return nil, fmt.Errorf("pvesh has answered with %.80q, which is no list", lastLine(out))
	}
	return rows, nil
}

const bootIDFile = "/proc/sys/kernel/random/boot_id"

var (
	bootIDPattern = regexp.MustCompile(`^[0-9a-f-]{36}$`)
	errNoBootID   = errors.New("that is no boot ID")
)

// Boot implements [drain.Nodes].
func (n Nodes) Boot(ctx context.Context, node string) (drain.Boot, error) {
	// is-system-running fails in every state but "running".
	out, err := n.run(ctx, node, []string{"sh", "-c", `echo "$(cat ` + bootIDFile + `) $(systemctl is-system-running)"`})
	id, state, _ := strings.Cut(lastLine(out), " ")
	if err == nil && !bootIDPattern.MatchString(id) {
		err = fmt.Errorf("%.80q: %w", id, errNoBootID)
	}
	if err != nil {
		return drain.Boot{}, fmt.Errorf("cannot ask %s for its boot: %w", node, err)
	}
	return drain.Boot{ID: id, Stopping: state == "stopping"}, nil
}

// Reboot implements [drain.Nodes].
func (n Nodes) Reboot(ctx context.Context, node, bootID string) error {
	if !bootIDPattern.MatchString(bootID) {
		return fmt.Errorf("%.80q: %w", bootID, errNoBootID)
	}
	_, err := n.run(ctx, node, []string{"sh", "-c", `if [ "$(cat ` + bootIDFile + `)" = ` + bootID + ` ]; then systemctl reboot; fi`})
	return err
}
