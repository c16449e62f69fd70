package feasible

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
