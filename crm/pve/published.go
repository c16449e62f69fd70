package pve

import (
	"pveha/crm/feasible"
)

var _ feasible.Source = (*CRM)(nil)

// Advisor implements [feasible.Advisors].
func (c *CRM) Advisor() feasible.Advisor { return feasible.NewTimeLimited(c) }

// Published returns what a node has published under a key.
func (c *CRM) Published(node, key string) ([]byte, error) { return c.Files.KV(c.Context(), node, key) }

// GuestProperties returns some settings of all guests, by ID and key.
func (c *CRM) GuestProperties(keys []string) (map[uint32]map[string]string, error) {
	return c.Files.GuestProperties(c.Context(), keys)
}

// Addresses returns the address with which each node has joined the cluster, as far as that is known.
func (c *loadReader) Addresses() map[string]string {
	members, _ := c.node.Files.Members(c.node.Context())
	addresses := map[string]string{}
	for name, m := range members.Nodes {
		addresses[name] = m.IP
	}
	return addresses
}

// UsageRows returns the usage data by key.
func (c *loadReader) UsageRows() (map[string][]string, error) {
	rows, err := c.usageRows()
	plain := make(map[string][]string, len(rows))
	for key, row := range rows {
		plain[key] = row
	}
	return plain, err
}
