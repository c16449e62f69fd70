package sim

import (
	"cmp"
	"fmt"
	"path"
	"strconv"
	"strings"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

// The files of a scenario that say what its nodes have. They have the format of a cluster. What a guest
// needs is in its own lines, see actionConfigure.
const (
	fileStorage     = "storage.cfg"
	fileReplication = "replication.cfg"
)

// inventory tells what the nodes have, and what the guests need.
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
	storages := []string{"local"}
	for line := range strings.Lines(string(f.cfs.facts[fileStorage])) {
		if words := strings.Fields(line); len(words) == 2 && strings.HasSuffix(words[0], ":") {
			storages = append(storages, words[1])
		}
	}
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

// needyAgent is an agent whose guests need what their configuration names.
type needyAgent struct{ agent }

// ask returns whether a guest would start on a node. A recovery has left its local disks behind.
func (a needyAgent) ask(sid ha.SID, node string, way feasible.Way) feasible.Answer {
	g := a.cfs.guests[sid]
	if g == nil || len(g.lines) == 0 {
		return feasible.Answer{Verdict: feasible.Yes}
	}
	if g.disks != "" {
		way = feasible.Recovery
	}
	return feasible.New(a.inventory).Ask(feasible.Question{SID: sid, From: cmp.Or(g.disks, g.Node), To: node, Way: way})
}

func (a needyAgent) refuse(sid ha.SID, node string, answer feasible.Answer) {
	a.logf(ha.LevelErr, "service '%s' on node '%s': %s", sid, node, strings.Join(answer.Why(), ", and "))
}

// Start fails on a node that lacks what the guest needs.
func (a needyAgent) Start(sid ha.SID, ended bool) error {
	if answer := a.ask(sid, a.node.name, feasible.Recovery); answer.Verdict == feasible.No {
		a.refuse(sid, a.node.name, answer)
		return nil
	}
	if g := a.cfs.guests[sid]; g != nil {
		g.disks = "" // it has them here, or replicas
	}
	return a.agent.Start(sid, ended)
}

// Migrate fails if a storage is missing at either end, or a mapping at the target. A VM that runs is
// started at the target first.
func (a needyAgent) Migrate(sid ha.SID, target string, online bool, options ha.MigrateOptions) (bool, error) {
	way := feasible.Relocation
	if online && sid.Type() == "vm" && a.node.running[sid] {
		way = feasible.Migration
	}
	if here := a.ask(sid, a.node.name, way); here.Lacks(feasible.Storage) {
		a.refuse(sid, a.node.name, here)
		return false, nil
	}
	there := a.ask(sid, target, way)
	if there.Lacks(feasible.Storage) || there.Lacks(feasible.Device) || way == feasible.Migration && there.Verdict == feasible.No {
		a.refuse(sid, target, there)
		return false, nil
	}
	return a.agent.Migrate(sid, target, online, options)
}
