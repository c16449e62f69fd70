package fenceconfig

// clarify replaces the label and the description of a parameter where the general ones would mislead.
func (p *AgentParameter) clarify(agent string) {
	isSBD := agent == "fence_sbd"
	switch {
	case p.PerNode && p.Name == "ip":
		p.Label = "BMC address"
		p.Description = "IP address or host name of the node's BMC, not of the node itself"
	case isSBD && p.Name == "plug":
		p.Label = "Slot name"
		p.Description = "Name of the node's slot on the shared disks, normally the name of the node"
	case isSBD && p.Name == "devices":
		p.Label = "Shared disks"
		p.Description = "Paths of the sbd disks, separated by commas"
	}
}
