package ceph

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const restoreCopies = "Start or replace the OSDs that are down, and let Ceph finish its recovery; see 'ceph health detail'"

// pool is an entry of the OSD map. A placement group with fewer than MinSize complete copies blocks all reads and writes.
type pool struct {
	ID      int    `json:"pool"`
	Name    string `json:"pool_name"`
	Type    int    `json:"type"`
	Size    int    `json:"size"`
	MinSize int    `json:"min_size"`
}

// erasureCoded is the type of a pool whose size cannot be changed.
const erasureCoded = 3

// owns reports whether a placement group, such as "2.1f", belongs to the pool.
func (p pool) owns(group string) bool {
	return strings.HasPrefix(group, strconv.Itoa(p.ID)+".")
}

// poolsOf returns the pools of a storage, as far as they are in the maps.
func (s *survey) poolsOf(storage Storage) []pool {
	var ids []int
	if storage.IsCephFS {
		for _, fs := range s.fileSystems.named(storage.FileSystem) {
			ids = append(ids, fs.MetadataPool)
			ids = append(ids, fs.DataPools...)
		}
	}
	return filter(s.osds.Pools, func(p pool) bool { return slices.Contains(ids, p.ID) || slices.Contains(storage.Pools, p.Name) })
}

// onPools returns the impact of the loss of OSDs on the pools of a storage. If the maps do not show it, ask returns
// Ceph's own verdict on these OSDs, which is about all pools.
func (s *survey) onPools(pools []pool, lost []int, ask func() (Impact, string)) Impact {
	if len(lost) == 0 {
		return Impact{}
	}
	if !*s.groups.Ready {
		return Impact{Doubt: stillCollecting}
	}
	var impact Impact
	needsVerdict := len(pools) == 0
	for _, p := range pools {
		onPool, isOpen := s.onPool(p, lost)
		impact = worst(impact, onPool)
		needsVerdict = needsVerdict || isOpen
	}
	if impact.Failure != "" || !needsVerdict {
		return impact
	}
	verdict, output := ask()
	if blocksOnlyOthers(output, pools) {
		return impact
	}
	return worst(impact, verdict)
}

// onPool counts the copies that each placement group of a pool would keep. The result is open if one is degraded,
// because an OSD of its acting set may then lack objects. An OSD that has gone down since the report does not count.
func (s *survey) onPool(p pool, lost []int) (impact Impact, isOpen bool) {
	groups := filter(s.groups.Groups, func(g placementGroup) bool { return p.owns(g.ID) })
	for _, g := range groups {
		copies := filter(g.Acting, s.osds.isUp)
		left := filter(copies, func(id int) bool { return !slices.Contains(lost, id) })
		isHit := len(left) < len(copies)
		switch {
		case isHit && len(left) < p.MinSize:
			failure := fmt.Sprintf("Ceph's pool '%s' (size %d, min_size %d) would have too few copies left, and would block", p.Name, p.Size, p.MinSize)
			return Impact{Failure: failure, Advice: p.advice(len(copies))}, false
		case !g.is("active") || len(copies) < p.MinSize:
			impact = Impact{Doubt: fmt.Sprintf("Ceph's pool '%s' has placement groups that are not active", p.Name)}
		case isHit && g.is("degraded"):
			isOpen = true
		}
	}
	return impact, isOpen || len(groups) == 0
}

// advice is for a pool with a placement group that has this number of copies, and cannot spare those of a node.
func (p pool) advice(copies int) string {
	const recommendedSize = 3
	switch {
	case p.Size <= p.MinSize && p.Type == erasureCoded:
		return fmt.Sprintf("Move the disks to a pool with more shards than its min_size; '%s' cannot be enlarged", p.Name)
	case p.Size <= p.MinSize:
		size := max(recommendedSize, p.MinSize+1)
		return fmt.Sprintf("Keep %d copies, which needs OSDs on %[1]d nodes: 'ceph osd pool set %s size %[1]d'", size, p.Name)
	case copies < p.Size:
		return restoreCopies
	}
	return fmt.Sprintf("Give the pool '%s' a CRUSH rule that puts each copy on another host", p.Name)
}

// stopReport is the output of 'ceph osd ok-to-stop'.
type stopReport struct {
	WouldBlock []string `json:"bad_become_inactive"`
	Inactive   []string `json:"bad_already_inactive"`
}

// blocksOnlyOthers reports whether a refusal names placement groups, and the stop would block none of these pools.
func blocksOnlyOthers(output string, pools []pool) bool {
	var report stopReport
	if json.Unmarshal([]byte(output), &report) != nil || len(pools) == 0 {
		return false
	}
	namesGroups := cmp.Or(len(report.WouldBlock), len(report.Inactive)) > 0
	blocksOwn := slices.ContainsFunc(pools, func(p pool) bool { return slices.ContainsFunc(report.WouldBlock, p.owns) })
	return namesGroups && !blocksOwn
}
