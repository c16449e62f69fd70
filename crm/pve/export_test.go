package pve

// UseAgentsIn makes the CRM look for fence agents in a directory.
func (c *CRM) UseAgentsIn(dir string) { c.fenceAgents.Dirs = []string{dir} }

// WaitForAgents waits until all fence agents have ended.
func (c *CRM) WaitForAgents() { c.fenceAgents.Wait() }
