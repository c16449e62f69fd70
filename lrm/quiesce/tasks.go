package quiesce

import (
	"regexp"
	"slices"
	"strings"

	"pveha/internal/ha"
)

// Proxmox VE checks for quorum when a task begins, or when it writes a lock into a guest's configuration, and never
// again. A task that is past that point can start the guest or mount its volumes at any later time, even after the
// master has recovered the guest on another node. A reset would have killed the task, so the stop must do the same.
//
// A task is killed unless it is known not to touch the managed guests. That includes any type of task that a later
// release or another package adds.

// taskScope says which guests the tasks of one type can start or write to.
type taskScope int

const (
	anyGuest    taskScope = iota // the title does not show which; also the scope of unknown types
	namedGuests                  // only those in the ID of the task; any, if the ID names none
	volumeOwner                  // the ID is GUEST@STORAGE, or else the volume belongs to no guest
	noGuest
)

// taskTypes has every type that is passed to fork_worker in qemu-server 9.2.6, pve-container 6.1.10, pve-manager
// 9.2.11, pve-storage 9.1.7, pve-cluster 9.1.6, pve-access-control 9.1.1, pve-network 1.3.0 and pve-ha-go-web.
// pve-guest-common 6.0.2, pve-firewall 6.0.4 and pve-ha-manager 5.2.0 have no types of their own.
var taskTypes = []struct {
	scope taskScope
	types []string
}{
	// qemu-server, API2/Qemu.pm. The containers use "resize" too.
	{namedGuests, []string{
		"qmcreate", "qmrestore", "qmconfig", "qmdestroy", "qmtemplate", "qmmove", "resize",
		"qmstart", "qmstop", "qmreset", "qmshutdown", "qmreboot", "qmsuspend", "qmpause", "qmresume",
		"qmigrate", "qmtunnel", "qmsnapshot", "qmrollback", "qmdelsnapshot",
	}},
	// pve-container, API2/LXC.pm, API2/LXC/Status.pm, API2/LXC/Snapshot.pm and CLI/pct.pm.
	{namedGuests, []string{
		"vzcreate", "vzrestore", "vzdestroy", "vztemplate", "move_volume", "pull_file", "push_file",
		"vzstart", "vzstop", "vzshutdown", "vzreboot", "vzsuspend", "vzresume",
		"vzmigrate", "vzmtunnel", "vzsnapshot", "vzrollback", "vzdelsnapshot",
	}},
	// pve-manager, API2/VZDump.pm. A job has an ID only if exactly one of its guests is on this node. It has its
	// title already while it waits for the global lock.
	{namedGuests, []string{"vzdump"}},
	// API2/Qemu.pm and API2/LXC.pm. The ID is the source, and the new guest may have been added to HA already.
	{anyGuest, []string{"qmclone", "vzclone"}},
	// pve-storage, API2/Storage/Content.pm and Status.pm: the copy of any volume, or an upload.
	{anyGuest, []string{"imgcopy"}},
	// pve-storage, API2/Storage/Content.pm. Storage.pm and LVMPlugin.pm use it without an ID, to wipe a deleted volume.
	{volumeOwner, []string{"imgdel"}},

	// API2/Qemu.pm, API2/LXC.pm and API2/LXC/Status.pm. These only call ha-manager.
	{noGuest, []string{"hastart", "hastop", "hamigrate"}},
	// pve-ha-go-web, API/Maintenance.pm, which does the same. The ID is a node.
	{noGuest, []string{"hamaintenance"}},
	// pve-manager, API2/Nodes.pm and API2/Cluster/BulkAction/Guest.pm. These call the API for each guest, which
	// checks for quorum before a start or a migration, and makes a task of its own. A node that shuts down needs
	// "stopall" for its unmanaged guests.
	{noGuest, []string{"startall", "stopall", "suspendall", "migrateall", "bulk-start", "bulk-shutdown", "bulk-suspend", "bulk-migrate"}},
	// Consoles, and shells with the upgrades that run in them: API2/Qemu.pm, API2/LXC.pm, API2/Nodes.pm, API2Tools.pm.
	{noGuest, []string{"vncproxy", "spiceproxy", "vncshell", "spiceshell"}},
	// pve-manager, API2/APT.pm, Services.pm, Network.pm, ACME.pm and ACMEAccount.pm; pve-network, API2/Network/SDN.pm.
	{noGuest, []string{
		"aptupdate", "srvstart", "srvstop", "srvrestart", "srvreload", "reloadnetworkall",
		"acmenewcert", "acmerenew", "acmerevoke", "acmeregister", "acmeupdate", "acmerefresh", "acmedeactivate",
	}},
	// pve-manager, API2/Ceph/*.pm and API2/Cluster/Ceph.pm. The name of a pool may be a number.
	{noGuest, []string{
		"cephcreateosd", "cephdestroyosd", "cephcreatemon", "cephdestroymon", "cephcreatemgr", "cephdestroymgr",
		"cephcreatemds", "cephdestroymds", "cephfscreate", "cephdestroyfs",
		"cephcreatepool", "cephdestroypool", "cephsetpool", "cephsetflags",
	}},
	// pve-storage, API2/Disks.pm and API2/Disks/*.pm: the disks of the node.
	{noGuest, []string{
		"diskinit", "wipedisk", "dircreate", "dirremove", "lvmcreate", "lvmremove",
		"lvmthincreate", "lvmthinremove", "zfscreate", "zfsremove",
	}},
	// pve-storage, API2/Storage/Status.pm, FileRestore.pm and PruneBackups.pm: templates, ISO images and backups.
	{noGuest, []string{"download", "ociregistrypull", "pbs-download", "prunebackups"}},
	// pve-cluster, API2/ClusterConfig.pm and CLI/pvecm.pm. The ID is the name of the cluster, or empty.
	{noGuest, []string{"clustercreate", "clusterjoin"}},
	// pve-access-control, API2/Domains.pm: the users and groups of a realm.
	{noGuest, []string{"auth-realm-sync", "auth-realm-sync-test"}},
}

// taskPrefix begins the process title of a task (pve-common, RESTEnvironment.pm, fork_worker).
const taskPrefix = "task UPID:"

var (
	// taskTitle matches node, process ID, its start time, the time, type and ID (pve-common, UPID.pm).
	taskTitle = regexp.MustCompile(`^` + taskPrefix + `[^:]+:[0-9A-F]+:[0-9A-F]+:[0-9A-F]+:([^:]+):([^:]*):`)
	guestID   = regexp.MustCompile(`^\d+$`)
	// reassignment is the ID of a task that gives a volume to another guest, such as "100-scsi1>101-scsi2".
	reassignment = regexp.MustCompile(`^(\d+)-\w+>(\d+)-\w+$`)
)

// MustEndTask reports whether the process with this title is a Proxmox VE task that must be killed before the
// managed guests count as quiesced. A title has the form "task
// UPID:node1:0000A1B2:0001C3D4:6950AA00:vzdump::root@pam:".
func MustEndTask(title string, managed []ha.SID) bool {
	_, end := judgeTask(title, managed)
	return end
}

// judgeTask is [MustEndTask]. It also returns the managed guest that the title names, or "".
func judgeTask(title string, managed []ha.SID) (sid ha.SID, end bool) {
	match := taskTitle.FindStringSubmatch(title)
	if match == nil {
		return "", strings.HasPrefix(title, taskPrefix) // Perl truncates a title that is too long
	}
	scope, known := scopeOf(match[1])
	if !known {
		return "", true // a numeric ID of an unknown type need not be a guest
	}
	ids := guestIDs(scope, match[2])
	if sid := firstManaged(ids, managed); sid != "" {
		return sid, true
	}
	return "", scope == anyGuest || scope == namedGuests && len(ids) == 0
}

func scopeOf(taskType string) (scope taskScope, known bool) {
	for _, group := range taskTypes {
		if slices.Contains(group.types, taskType) {
			return group.scope, true
		}
	}
	return anyGuest, false
}

// guestIDs returns the guests that the ID of a task names.
func guestIDs(scope taskScope, id string) []string {
	if scope == noGuest {
		return nil
	}
	if scope == volumeOwner {
		id, _, _ = strings.Cut(id, "@")
	}
	if guestID.MatchString(id) {
		return []string{id}
	}
	if match := reassignment.FindStringSubmatch(id); match != nil {
		return match[1:]
	}
	return nil
}

// firstManaged returns the first managed guest that has one of the IDs, or "". No VM has the ID of a container.
func firstManaged(ids []string, managed []ha.SID) ha.SID {
	for _, id := range ids {
		for _, sid := range []ha.SID{ha.SID("vm:" + id), ha.SID("ct:" + id)} {
			if slices.Contains(managed, sid) {
				return sid
			}
		}
	}
	return ""
}
