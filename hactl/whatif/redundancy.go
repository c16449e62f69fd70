package whatif

import (
	"fmt"
	"maps"
	"slices"

	"pveha/hactl/ceph"
	"pveha/internal/inert"
	"pveha/internal/remedy"
)

// CephJudge is [ceph.Client.Losses] with its context.
type CephJudge func(storages map[string]ceph.Storage, losses [][]string) []map[string]ceph.Impact

// WithRedundancy returns a model whose [Model.Each] and [Model.Fail] also consider the storages that keep their data on
// the nodes. Each such call asks the cluster's own Ceph once, and names the others as not examined.
func (s *Model) WithRedundancy(judge CephJudge) *Model {
	examining := *s
	examining.judgeCeph = judge
	return &examining
}

// storageProblems has the problem that a loss would cause for each storage.
type storageProblems map[string]Problem

// examineStorages returns the problems for each set of nodes.
func (s *Model) examineStorages(losses [][]string) []storageProblems {
	all := make([]storageProblems, len(losses))
	if s.judgeCeph == nil || s.needs == nil {
		return all
	}
	onCeph := map[string]ceph.Storage{}
	unchecked := storageProblems{}
	for _, id := range s.neededOf(s.storagesOnNodes()) {
		if use, isOwn := s.needs.OwnCeph(id); isOwn {
			onCeph[id] = ceph.Storage(use)
			continue
		}
		text := fmt.Sprintf("storage '%s' may keep data on the nodes, and its redundancy is not examined", id)
		unchecked[id] = Problem{Kind: UncheckedStorage, Storage: id, Text: inert.Line(text)}
	}
	for i := range all {
		all[i] = maps.Clone(unchecked)
	}
	if len(onCeph) == 0 {
		return all
	}
	for i, impacts := range s.judgeCeph(onCeph, losses) {
		for id, impact := range impacts {
			all[i].addImpact(id, impact)
		}
	}
	return all
}

func (problems storageProblems) addImpact(id string, impact ceph.Impact) {
	switch {
	case impact.Failure != "":
		text := storageLoss(id, impact.Failure)
		problems[id] = Problem{Kind: NoStorage, Storage: id, Text: inert.Line(text), Remedy: remedy.Plain(inert.Line(impact.Advice))}
	case impact.Doubt != "":
		text := fmt.Sprintf("storage '%s' might block: %s", id, impact.Doubt)
		problems[id] = Problem{Kind: Unsure, Storage: id, Text: inert.Line(text), Remedy: remedy.Plain("Repair what 'ceph status' reports")}
	}
}

// storagesOnNodes returns the storages that may keep data on the nodes. Apart from the cluster's own Ceph, one that names
// its servers counts only if one of them is inside the cluster.
func (s *Model) storagesOnNodes() (ids []string) {
	namesServers := map[string]bool{}
	for _, storage := range s.needs.Servers() {
		namesServers[storage.Storage] = true
	}
	for _, id := range s.needs.StorageIDs() {
		_, isOwnCeph := s.needs.OwnCeph(id)
		isUnexamined := s.needs.MayLiveOnNodes(id) != ""
		i := slices.IndexFunc(s.served(), func(storage served) bool { return storage.storage == id })
		isServedInside := i >= 0
		isOtherCephInside := isServedInside && s.served()[i].monitors
		mayBeInside := isServedInside || !namesServers[id]
		if isOwnCeph || isOtherCephInside || isUnexamined && mayBeInside {
			ids = append(ids, id)
		}
	}
	return ids
}

// neededOf returns those of the storages that a service needs which should run.
func (s *Model) neededOf(ids []string) (needed []string) {
	for sid, service := range s.services {
		if len(needed) == len(ids) {
			break
		}
		if !s.wanted(sid) {
			continue
		}
		for _, id := range s.needs.Storages(sid, service.Node, false) {
			if slices.Contains(ids, id) && !slices.Contains(needed, id) {
				needed = append(needed, id)
			}
		}
	}
	return needed
}
