package whatif

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

// Addresser is a [Source] that knows the address with which each node has joined the cluster.
type Addresser interface {
	Addresses() map[string]string
}

// served is a storage whose servers include nodes or guests of the cluster.
type served struct {
	storage  string
	inside   map[string]server // by the name of the node or guest
	others   int               // the number of servers outside the cluster, which are assumed to stay up
	monitors bool
}

// works reports whether enough servers are up.
func (s served) works(isUp func(server) bool) bool {
	up := s.others
	for _, host := range s.inside {
		if isUp(host) {
			up++
		}
	}
	return up > 0 && (!s.monitors || 2*up > s.others+len(s.inside))
}

// nodeOf returns the node with the given host name or address, or "". It does not use DNS.
func (s *Model) nodeOf(host string, joined map[string]string) string {
	address, err := netip.ParseAddr(host)
	name, _, _ := strings.Cut(host, ".")
	for _, node := range slices.Sorted(maps.Keys(s.members)) {
		own, _ := netip.ParseAddr(joined[node])
		switch {
		case err != nil && strings.EqualFold(name, node):
		case err != nil, host == "127.0.0.1", host == "::1": // a loopback address identifies no particular node
			continue
		case address.Unmap() != own.Unmap() && !slices.Contains(s.fenceConfig.Corosync.Addresses[node], address.Unmap()):
			continue
		}
		return node
	}
	return ""
}

// findServed returns the storages that depend on a node or a guest of the cluster.
func (s *Model) findServed(hosts directory) (all []served) {
	for _, storage := range s.needs.Servers() {
		found := served{storage: storage.Storage, monitors: storage.Monitors, inside: map[string]server{}}
		for _, names := range storage.Servers {
			if host := hosts.find(names...); host.isInside() {
				found.inside[host.String()] = host
			} else {
				found.others++
			}
		}
		if len(found.inside) > 0 {
			all = append(all, found)
		}
	}
	return all
}

// lostStorages returns the storages that work now but would not during an outage, each with the reason.
func (s *Model) lostStorages(down outage) map[string]string {
	lost := map[string]string{}
	isUp := func(host server) bool { return host.node == "" || s.members[host.node].Online }
	for _, storage := range s.served() {
		if !storage.works(isUp) || storage.works(func(host server) bool { return isUp(host) && !down.hits(host) }) {
			continue
		}
		servers := snapshot.SomeOf(slices.Sorted(maps.Keys(storage.inside)))
		if storage.monitors {
			lost[storage.storage] = fmt.Sprintf("Ceph needs more than half of its monitors, and has %d: on %s", storage.others+len(storage.inside), servers)
		} else {
			lost[storage.storage] = "its server is " + servers
		}
	}
	return lost
}

func storageLoss(storage, why string) string {
	return fmt.Sprintf("loses storage '%s': %s", storage, why)
}

// noteStorages reports the services, on any node, whose storage fails together with the report's
// failed nodes. A doubt about a storage is reported once, without the services.
func (w *world) noteStorages(r *Report) {
	problems := storageProblems{}
	maps.Copy(problems, r.storages)
	for id, why := range w.lostStorages(outage{nodes: r.Failed, guests: r.staying}) {
		problems[id] = Problem{Kind: NoStorage, Storage: id, Text: storageLoss(id, why)}
	}
	for _, id := range slices.Sorted(maps.Keys(problems)) {
		if problems[id].Kind != NoStorage {
			r.Problems = append(r.Problems, problems[id])
			delete(problems, id)
		}
	}
	if len(problems) == 0 {
		return
	}
	changes := map[ha.SID]Change{}
	for _, c := range r.Services {
		changes[c.SID] = c
	}
	for _, sid := range slices.Sorted(maps.Keys(w.Model.services)) {
		home := w.Model.services[sid].Node
		c, changed := changes[sid]
		if !w.wanted(sid) || !w.members[home].Online {
			continue
		}
		needed := w.needs.Storages(sid, home, !changed && !slices.Contains(r.Failed, home))
		if i := slices.IndexFunc(needed, func(id string) bool { return problems[id].Kind == NoStorage }); i >= 0 {
			problem := problems[needed[i]]
			problem.SID = sid
			r.Problems = append(r.Problems, problem)
			if !changed {
				c = Change{SID: sid, From: home, To: home, State: ha.Started}
			}
			c.Lost = true
			changes[sid] = c
		}
	}
	r.Services = r.Services[:0]
	for _, sid := range slices.Sorted(maps.Keys(changes)) {
		r.Services = append(r.Services, changes[sid])
	}
}
