package fenceagent

import (
	"slices"
	"strings"
)

// hypervisorAgents select a virtual machine with "plug", and report whether that machine runs.
var hypervisorAgents = []string{"pve", "virsh", "vmware", "vmware_rest", "vmware_soap", "vbox", "xenapi", "rhevm", "kubevirt"}

// SeesShutdown reports whether the agent says "off" after its machine has powered itself off, as that of a BMC does.
// An outlet stays on.
func (m *Metadata) SeesShutdown() bool {
	if slices.Contains(hypervisorAgents, strings.TrimPrefix(m.Name, "fence_")) {
		return true
	}
	return m.ignoresPlug() && !m.Fabric()
}
