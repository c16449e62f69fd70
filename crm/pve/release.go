package pve

import (
	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/internal/store"
)

// NodeRelease returns what is known of the packages of a node.
func (c *CRM) NodeRelease(node string) (release.Node, error) {
	lrm, err := c.ReadLRMStatus(node)
	if err != nil {
		return release.Node{}, err
	}
	packages, err := c.Packages(node, lrm.Daemons())
	if err == nil && packages.Daemons == "" && lrm.Timestamp != 0 {
		raw, unread := c.Read(store.LRMStatusFile(node))
		packages.MayBeNative = unread != nil || ha.InOurForm(raw)
	}
	return packages, err
}

// releases returns the releases of the nodes that may write a configuration file: those
// online, and those offline that have published their release, since they will be back.
// A release that cannot be read is unknown.
func (c *CRM) releases() (release.Cluster, error) {
	members, err := c.ClusterMembers()
	if err != nil {
		return nil, err
	}
	nodes := release.Cluster{}
	for name, m := range members.Nodes {
		packages, _ := c.Packages(name, "")
		if m.Online || packages.Manager != "" {
			nodes[name] = packages
		}
	}
	return nodes, nil
}
