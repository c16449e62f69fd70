package cfsemu

import (
	"errors"
	"fmt"
	"slices"
)

// pvecm adds and deletes a node by writing a corosync.conf with a higher config_version. Each pmxcfs that
// receives the file makes its corosync reload it (dcdb_sync_corosync_conf in dcdb.c). The directory of a deleted
// node and its locks stay (delnode in API2/ClusterConfig.pm). Both were read in pve-cluster 9.1.6.
//
// All nodes share one node list here, so it can change only while no remaining node would miss the change.

// AddNode puts a node into corosync.conf, as "pvecm add" does. The node must be off, and joins at its next start.
func (c *Cluster) AddNode(name string) error { return c.setListed(name, true) }

// DeleteNode takes a node out of corosync.conf, as "pvecm delnode" does. The node must be off, and stay off.
func (c *Cluster) DeleteNode(name string) error { return c.setListed(name, false) }

func (c *Cluster) setListed(name string, listed bool) error {
	var refusal error
	err := c.relink([]string{name}, func(nodes []*Node) {
		n := nodes[0].corosync
		others := slices.DeleteFunc(slices.Clone(c.net.listed), func(m *corosync) bool { return m == n })
		if refusal = c.refuseListChange(n, others); refusal != nil {
			return
		}
		writer := others[0].pmxcfs
		c.net.listed = others
		if listed {
			c.net.listed = append(c.net.listed, n)
			slices.SortFunc(c.net.listed, func(a, b *corosync) int { return a.id - b.id })
		}
		text := c.corosyncText(writer.status.confVersion + 1)
		c.net.send(&message{kind: msgWrite, from: writer, sent: writer.wall(), path: corosyncConf, data: []byte(text), cut: true})
		c.net.countVotes()
	})
	return errors.Join(err, refusal)
}

// refuseListChange returns why n cannot be added or deleted now, or nil.
func (c *Cluster) refuseListChange(n *corosync, others []*corosync) error {
	switch q := c.cfg.Quorum; {
	case q.QDevice || q.TwoNode || q.WaitForAll:
		return errors.New("cfsemu: the node list is fixed with a QDevice, two_node or wait_for_all")
	case n.running:
		return fmt.Errorf("cfsemu: %s must be off", n.name)
	case len(others) == 0:
		return fmt.Errorf("cfsemu: %s is the only node", n.name)
	}
	for _, m := range others {
		if !m.pmxcfs.member() || m.blocked() {
			return fmt.Errorf("cfsemu: %s would miss the change of the node list", m.name)
		}
	}
	return nil
}
