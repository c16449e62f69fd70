package fenceagent

import (
	"cmp"
	"strings"
)

// The metadata never declares a password as required, because a script or a key can replace it.
var (
	// refuseWithoutPassword are the agents of fence-agents 4.12 without the option "no_password" (lib/fencing.py.py,
	// _validate_input).
	refuseWithoutPassword = []string{
		"alom", "amt", "apc", "bladecenter", "brocade", "cdu", "cisco_ucs", "cyberpower_ssh", "drac", "drac5", "hds_cb", "hpblade",
		"ibmz", "ilo", "ilo2", "ilo3_ssh", "ilo4_ssh", "ilo5_ssh", "ilo_moonshot", "ilo_mp", "ilo_ssh", "ironic", "ldom", "lpar",
		"netio", "ovh", "pve", "raritan", "raritan_px3", "redfish", "rhevm", "rsa", "rsb", "sanbox2", "skalar", "vbox", "virsh",
		"vmware_rest", "vmware_soap", "vmware_vcloud",
	}
	// vendorBMCs are names of fence_ipmilan for BMCs that are used with named accounts.
	vendorBMCs = []string{"idrac", "ilo3", "ilo4", "ilo5", "imm"}
)

// missingLogin returns the parameters without which the agent cannot log in, apart from those of [Metadata.Missing].
// With "auth=none", the administrator states that a BMC needs no login.
func (m *Metadata) missingLogin(options map[string]string) (names []string) {
	if plain(options["auth"]) == "none" {
		return nil
	}
	isVendorBMC := m.isOneOf(vendorBMCs...)
	if isVendorBMC && options["username"] == "" {
		names = append(names, "username")
	}
	hasIPMIUser := m.isOneOf("ipmilan", "ipmilanplus") && options["username"] != "" // IPMI also has an anonymous login
	needsPassword := isVendorBMC || hasIPMIUser || m.isOneOf(refuseWithoutPassword...)
	if needsPassword && !hasCredential(options) {
		names = append(names, "password")
	}
	return names
}

// hasCredential also counts a token, which a later version of an agent may accept instead of a password.
func hasCredential(options map[string]string) bool {
	for name := range options {
		if strings.Contains(name, "token") {
			return true
		}
	}
	return cmp.Or(options["password"], options["password_script"], options["identity_file"]) != ""
}
