package feasible

import (
	"cmp"
	"maps"
	"slices"
)

// MayLiveOnNodes returns the type of a storage whose data may be spread over the nodes by software that nothing here
// examines. For any other storage it returns "". A node can hold such data even if the storage is not enabled on it.
func (c *Cluster) MayLiveOnNodes(id string) (kind string) {
	s := c.storage(id)
	if s == nil || s.Flag("disable") {
		return ""
	}
	isOwnMount := s.Kind == "dir" && s.Flag("shared") && id != "local"
	isDistributed := s.Kind == "drbd" || s.Kind == "glusterfs"
	if s.IsPlugin() || isOwnMount || isDistributed {
		return s.Kind
	}
	return ""
}

// AnyMayLiveOnNodes reports whether [Cluster.MayLiveOnNodes] applies to any storage.
func (c *Cluster) AnyMayLiveOnNodes() bool {
	for id := range c.file(storageFile).byID {
		if c.MayLiveOnNodes(id) != "" {
			return true
		}
	}
	return false
}

// StorageIDs returns the IDs in storage.cfg, sorted.
func (c *Cluster) StorageIDs() []string {
	return slices.Sorted(maps.Keys(c.file(storageFile).byID))
}

// CephUse is the part of Ceph in which a storage keeps its data.
type CephUse struct {
	Pools      []string
	IsCephFS   bool
	FileSystem string // "" is the default one
}

// OwnCeph reports whether a storage is on the Ceph that Proxmox VE manages on this cluster. Such a storage usually names
// no monitors, but it may name those of ceph.conf.
func (c *Cluster) OwnCeph(id string) (use CephUse, isOwn bool) {
	s := c.storage(id)
	switch {
	case s == nil || s.Flag("disable"):
		return use, false
	case s.Kind == "rbd":
		use.Pools = []string{cmp.Or(s.Get("pool"), "rbd")}
		if data := s.Get("data-pool"); data != "" {
			use.Pools = append(use.Pools, data)
		}
	case s.Kind == "cephfs":
		use = CephUse{IsCephFS: true, FileSystem: s.Get("fs-name")}
	default:
		return use, false
	}
	named := hostsOf(s.Get("monhost"))
	if named == nil {
		config, _ := c.read("ceph.conf") // then the cluster has no Ceph
		return use, len(config) > 0
	}
	own := slices.Concat(c.monitors()...)
	return use, slices.ContainsFunc(named, func(host string) bool { return slices.Contains(own, host) })
}
