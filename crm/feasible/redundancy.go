package feasible

import "slices"

// MayLiveOnNodes returns the type of a storage whose data may be spread over the nodes by software that nothing here
// examines. For any other storage it returns "". A node can hold such data even if the storage is not enabled on it.
func (c *Cluster) MayLiveOnNodes(id string) (kind string) {
	s := c.storage(id)
	if s == nil || s.flag("disable") {
		return ""
	}
	isPlugin := !slices.Contains(slices.Concat(alwaysShared, mayBeShared, neverShared), s.kind)
	isOwnMount := s.kind == "dir" && s.flag("shared") && id != "local"
	isDistributed := s.kind == "drbd" || s.kind == "glusterfs"
	if isPlugin || isOwnMount || isDistributed {
		return s.kind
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
