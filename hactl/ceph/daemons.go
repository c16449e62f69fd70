package ceph

import (
	"context"
	"slices"
	"strconv"
	"strings"
)

// Daemons are Ceph daemons by their IDs, in ascending order.
type Daemons struct {
	OSDs            []int    `json:"osds,omitempty"`
	Monitors        []string `json:"monitors,omitempty"`
	MetadataServers []string `json:"metadata_servers,omitempty"`
	Managers        []string `json:"managers,omitempty"`
}

// Empty reports whether there is no daemon.
func (d Daemons) Empty() bool {
	return len(d.Names()) == 0
}

// Names returns the names that Ceph uses for the daemons, such as "osd.2" and "mon.node1".
func (d Daemons) Names() []string {
	return slices.Concat(
		named("osd", osdIDs(d.OSDs)),
		named("mon", d.Monitors),
		named("mds", d.MetadataServers),
		named("mgr", d.Managers),
	)
}

// Missing returns the names of the daemons that are not in now.
func (d Daemons) Missing(now Daemons) []string {
	present := now.Names()
	return filter(d.Names(), func(name string) bool { return !slices.Contains(present, name) })
}

// Running returns the daemons of the node that are up: OSDs that are marked up, monitors in the
// quorum, and the active and standby metadata servers and managers.
func (c Client) Running(ctx context.Context, node string) (Daemons, error) {
	var maps clusterMaps
	if err := askAll(ctx, c.mapQuestions(&maps)...); err != nil {
		return Daemons{}, err
	}
	return maps.running(maps.hosts.daemonsOf(node)), nil
}

func osdIDs(osds []int) []string {
	var ids []string
	for _, osd := range osds {
		ids = append(ids, strconv.Itoa(osd))
	}
	return ids
}

func named(kind string, ids []string) []string {
	var names []string
	for _, id := range ids {
		names = append(names, kind+"."+id)
	}
	return names
}

func filter[T any](all []T, keep func(T) bool) []T {
	var kept []T
	for _, element := range all {
		if keep(element) {
			kept = append(kept, element)
		}
	}
	return kept
}

// hostList is the output of 'ceph node ls': the daemons by the host on which they last started.
// Unlike the CRUSH map and the daemons' IDs, that is not for the administrator to choose.
type hostList struct {
	OSDs            map[string][]int    `json:"osd"`
	Monitors        map[string][]string `json:"mon"`
	MetadataServers map[string][]string `json:"mds"`
	Managers        map[string][]string `json:"mgr"`
}

func (h *hostList) complete() bool {
	return len(h.Monitors) > 0 && h.OSDs != nil
}

func (h *hostList) daemonsOf(nodes ...string) Daemons {
	return Daemons{
		OSDs:            onNodes(h.OSDs, nodes),
		Monitors:        onNodes(h.Monitors, nodes),
		MetadataServers: onNodes(h.MetadataServers, nodes),
		Managers:        onNodes(h.Managers, nodes),
	}
}

// onNodes returns the IDs on the nodes. Ceph has the kernel's host name, which may include a
// domain, whereas the name of a node never does.
func onNodes[ID int | string](byHost map[string][]ID, nodes []string) []ID {
	var found []ID
	for host, ids := range byHost {
		short, _, _ := strings.Cut(host, ".")
		if slices.ContainsFunc(nodes, func(node string) bool { return strings.EqualFold(short, node) }) {
			found = append(found, ids...)
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}
