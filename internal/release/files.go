package release

import (
	"slices"
	"strings"
)

// Files are the modules, programs, units and settings that the package pve-ha-manager
// contains in any release from 4.0.7 to [Equal].
var Files = []string{
	"/etc/default/pve-ha-manager",
	"/usr/lib/systemd/system/pve-ha-crm.service",
	"/usr/lib/systemd/system/pve-ha-lrm.service",
	"/usr/lib/systemd/system/watchdog-mux.service",
	"/usr/sbin/ha-manager",
	"/usr/sbin/pve-ha-crm",
	"/usr/sbin/pve-ha-lrm",
	"/usr/sbin/watchdog-mux",
	"/usr/share/perl5/PVE/API2/HA/Groups.pm",
	"/usr/share/perl5/PVE/API2/HA/Resources.pm",
	"/usr/share/perl5/PVE/API2/HA/Rules.pm",
	"/usr/share/perl5/PVE/API2/HA/Status.pm",
	"/usr/share/perl5/PVE/CLI/ha_manager.pm",
	"/usr/share/perl5/PVE/HA/CRM.pm",
	"/usr/share/perl5/PVE/HA/Config.pm",
	"/usr/share/perl5/PVE/HA/Env.pm",
	"/usr/share/perl5/PVE/HA/Env/PVE2.pm",
	"/usr/share/perl5/PVE/HA/Fence.pm",
	"/usr/share/perl5/PVE/HA/FenceConfig.pm",
	"/usr/share/perl5/PVE/HA/Groups.pm",
	"/usr/share/perl5/PVE/HA/HashTools.pm",
	"/usr/share/perl5/PVE/HA/Helpers.pm",
	"/usr/share/perl5/PVE/HA/LRM.pm",
	"/usr/share/perl5/PVE/HA/Manager.pm",
	"/usr/share/perl5/PVE/HA/NodeStatus.pm",
	"/usr/share/perl5/PVE/HA/Resources.pm",
	"/usr/share/perl5/PVE/HA/Resources/PVECT.pm",
	"/usr/share/perl5/PVE/HA/Resources/PVEVM.pm",
	"/usr/share/perl5/PVE/HA/Rules.pm",
	"/usr/share/perl5/PVE/HA/Rules/Helpers.pm",
	"/usr/share/perl5/PVE/HA/Rules/NodeAffinity.pm",
	"/usr/share/perl5/PVE/HA/Rules/ResourceAffinity.pm",
	"/usr/share/perl5/PVE/HA/Tools.pm",
	"/usr/share/perl5/PVE/HA/Usage.pm",
	"/usr/share/perl5/PVE/HA/Usage/Basic.pm",
	"/usr/share/perl5/PVE/HA/Usage/Dynamic.pm",
	"/usr/share/perl5/PVE/HA/Usage/Static.pm",
	"/usr/share/perl5/PVE/Service/pve_ha_crm.pm",
	"/usr/share/perl5/PVE/Service/pve_ha_lrm.pm",
}

// texts are directories with documentation: new files there do not change what a daemon
// does.
var texts = []string{
	"/usr/share/bash-completion/", "/usr/share/doc/", "/usr/share/lintian/", "/usr/share/man/",
	"/usr/share/pve-manager/templates/", "/usr/share/zsh/",
}

// UnknownFiles returns, sorted, the files of a pve-ha-manager package that were added
// after [Equal]. A new module may be a new kind of rule or resource that pve-ha-go daemons
// would ignore. The paths are those that dpkg lists, including directories. Documentation
// does not count.
func UnknownFiles(paths []string) []string {
	var all []string
	for _, path := range paths {
		if !strings.HasPrefix(path, "/") || path == "/." {
			continue // dpkg reports that a file is diverted
		}
		if strings.HasPrefix(path+"/", "/lib/") { // location of units on Debian 12, through a link to /usr/lib
			path = "/usr" + path
		}
		all = append(all, path)
	}
	slices.Sort(all)
	var unknown []string
	for _, path := range slices.Compact(all) {
		if !slices.Contains(Files, path) && !isText(path) && !isDir(path, all) {
			unknown = append(unknown, path)
		}
	}
	return unknown
}

func isText(path string) bool {
	return slices.ContainsFunc(texts, func(dir string) bool { return strings.HasPrefix(path+"/", dir) })
}

// isDir reports whether path contains any of the others; a package lists its directories
// too.
func isDir(path string, all []string) bool {
	return slices.ContainsFunc(all, func(other string) bool { return strings.HasPrefix(other, path+"/") })
}
