package simulator

import (
	"cmp"
	"fmt"
	"path"
	"strconv"
	"strings"

	"pveha/crm/feasible"
	"pveha/internal/ha"
	"pveha/simulator/internal/needs"
)

// The files of a scenario that say what its nodes have. They have the format of a cluster. What a guest
// needs is in its own lines, see actionConfigure.
const (
	fileStorage     = "storage.cfg"
	fileReplication = "replication.cfg"
)

// inventory reports what the nodes have, and what the guests need.
type inventory struct {
	mount
	ha.Clock
}

// Advisor implements [feasible.Advisors].
func (f inventory) Advisor() feasible.Advisor { return feasible.New(f) }

// Read implements [feasible.Source]. The configuration of a guest is found under any node.
func (f inventory) Read(name string) ([]byte, error) {
	if err := f.mounted(); err != nil {
		return nil, err
	}
	id, isGuest := strings.CutSuffix(path.Base(name), ".conf")
	if !isGuest {
		return f.cfs.facts[name], nil
	}
	kind := "vm:"
	if path.Base(path.Dir(name)) == "lxc" {
		kind = "ct:"
	}
	g := f.cfs.guests[ha.SID(kind+id)]
	if g == nil {
		return nil, nil
	}
	text := append([]byte{}, g.configText()...)
	if g.lock != "" {
		text = fmt.Appendf(text, "lock: %s\n", g.lock)
	}
	return text, nil
}

// Published implements [feasible.Source]. A node publishes the number of its CPUs.
func (f inventory) Published(node, key string) ([]byte, error) {
	if n := f.hw.nodes[node]; key == "static-info" && n != nil && n.maxCPU != nil {
		return fmt.Appendf(nil, `{"cpus":%d}`, int(*n.maxCPU)), nil
	}
	return nil, nil
}

// UsageRows implements [feasible.Source]. Each node that is online has just reported its guests, and
// every storage as active.
func (f inventory) UsageRows() (map[string][]string, error) {
	now, rows := strconv.FormatInt(int64(f.Now()), 10), map[string][]string{}
	storages := f.site().StorageNames()
	online, _ := f.hw.online()
	for _, node := range f.hw.names {
		if !online[node] {
			continue
		}
		rows["pve-node-9.0/"+node] = []string{"", "", now}
		for _, id := range storages {
			rows["pve-storage-9.0/"+node+"/"+id] = []string{now}
		}
	}
	for sid, g := range f.cfs.guests {
		if !online[g.Node] {
			continue
		}
		status := "stopped"
		if f.hw.nodes[g.Node].running[sid] {
			status = "running"
		}
		rows["pve-vm-9.0/"+sid.Name()] = []string{"", "", status, "", now}
	}
	return rows, nil
}

func (f inventory) site() needs.Site {
	return needs.Site{Storages: string(f.cfs.facts[fileStorage]), Jobs: string(f.cfs.facts[fileReplication])}
}

// requirementsAgent is an agent whose guests need what their configuration names.
type requirementsAgent struct{ agent }

// refuses logs why the stand-in of Proxmox VE refuses something on a node, and reports whether it does. A
// recovery has left the local disks of a guest behind.
func (a requirementsAgent) refuses(sid ha.SID, node string, ask func(needs.Guest, needs.Node) error) bool {
	g, on := a.cfs.guests[sid], needs.Node{Name: node}
	if g == nil || len(g.lines) == 0 {
		return false
	}
	if n := a.hw.nodes[node]; n != nil && n.maxCPU != nil {
		on.CPUs = int(*n.maxCPU)
	}
	err := ask(needs.Guest{ID: sid.Name(), VM: sid.Type() == "vm", Lines: g.lines, Disks: cmp.Or(g.disks, g.Node)}, on)
	if err != nil {
		a.logf(ha.LevelErr, "service '%s' on node '%s': %v", sid, node, err)
	}
	return err != nil
}

// Start fails on a node that lacks what the guest needs.
func (a requirementsAgent) Start(sid ha.SID, ended bool) error {
	if a.refuses(sid, a.node.name, a.site().Start) {
		return nil
	}
	if g := a.cfs.guests[sid]; g != nil {
		g.disks = "" // it has them here, or replicas
	}
	return a.agent.Start(sid, ended)
}

// Migrate fails if the guest cannot leave its node, or the target lacks what it needs.
func (a requirementsAgent) Migrate(sid ha.SID, target string, online bool, options ha.MigrateOptions) (bool, error) {
	live := online && sid.Type() == "vm" && a.node.running[sid]
	if a.refuses(sid, target, func(g needs.Guest, to needs.Node) error { return a.site().Move(g, a.node.name, to, live) }) {
		return false, nil
	}
	return a.agent.Migrate(sid, target, online, options)
}
