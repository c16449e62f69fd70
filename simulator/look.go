package simulator

import (
	"fmt"

	"pveha/crm"
)

// CRMEnv returns the environment of the CRM on a node, for questions about the cluster
// such as [rationale.Explain]. Changes through it change the cluster.
func (c *Cluster) CRMEnv(node string) (crm.Env, error) {
	n := c.nodes[node]
	if n == nil {
		return nil, fmt.Errorf("no node '%s'", node)
	}
	return n.crmEnv, nil
}
