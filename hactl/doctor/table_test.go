package doctor

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fencecheck"
	"pveha/hactl/drain/record"
	"pveha/hactl/whatif"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
	"pveha/node/hang"
	"pveha/node/replication"
	"pveha/testbed/kit/golden"
	"pveha/watchdogmux/drill"
)

// checkCase makes the finding of a check appear, and then vanish by the nearest change that is right.
type checkCase struct {
	check      string
	harm, cure func(*world)
}

func file(name, text string) func(*world) { return func(w *world) { w.files[name] = text } }

func settings(text string) func(*world) { return func(w *world) { w.settings = text } }

func devices(more string) func(*world) { return func(w *world) { w.devices(more) } }

func nodes(n int, quorum string) func(*world) { return func(w *world) { w.nodes(n, quorum) } }

func both(steps ...func(*world)) func(*world) {
	return func(w *world) {
		for _, step := range steps {
			step(w)
		}
	}
}

func offline(nodes ...string) func(*world) {
	return func(w *world) {
		for node := range w.online {
			w.online[node] = !slices.Contains(nodes, node)
		}
	}
}

func lockedFor(seconds ha.Seconds) func(*world) { return func(w *world) { w.locked = now - seconds } }

// clockBehind dates back everything that a node writes.
func clockBehind(node string, seconds ha.Epoch) func(*world) {
	return func(w *world) {
		w.lrms[node].Timestamp = now - seconds
		if w.manager.MasterNode == node {
			w.manager.Timestamp = now - seconds
		}
		w.usage = map[string]store.UsageRow{"pve-node-9.0/" + node: {"3600", "", fmt.Sprint(int64(now - seconds))}}
	}
}

func token(ms int) func(*world) {
	return func(w *world) { w.files[store.CorosyncFile] += fmt.Sprintf("totem {\ntoken: %d\n}\n", ms) }
}

func state(s ha.ServiceState) func(*world) { return func(w *world) { w.service().State = s } }

func problem(kind whatif.Kind, sid ha.SID, text string) func(*world) {
	return func(w *world) { w.problems = []whatif.Problem{{Kind: kind, SID: sid, Text: text}} }
}

func resource(lines string) func(*world) {
	return file(store.ResourcesFile, "vm: 101\n\nvm: 102\n"+lines+"\n\nvm: 103\n")
}

func rule(lines string) func(*world) {
	return file(store.RulesFile, "node-affinity: home\n\tresources vm:101\n"+lines+"\n")
}

func group(lines string) func(*world) { return file(store.GroupsFile, "group: old\n"+lines+"\n") }

func datacenter(text string) func(*world) { return file(store.DatacenterFile, text) }

func options(text string) func(*world) { return file(store.FenceOptionsFile, text) }

func accepted(text string) func(*world) { return file(store.RisksFile, text) }

// firstGuest is the configuration of vm:101, the only one that can be read, and mark is the mark in it.
const firstGuest = "nodes/node1/qemu-server/101.conf"

var mark = guest.ParseTraits([]byte("smbios1: uuid=1")).Mark

func guestFile(text string) func(*world) { return file(firstGuest, text+"\n") }

func policies(text string) func(*world) {
	return both(file(store.PoliciesFile, text+"\n"), guestFile("smbios1: uuid=1"))
}

const threeApart = "resource-affinity: apart\n\taffinity negative\n\tresources vm:101,vm:102,vm:103\n"

func spreadsOut(w *world) { w.guest(102, "node2") }

func noResources(w *world) {
	delete(w.files, store.ResourcesFile)
	clear(w.manager.ServiceStatus)
}

func qdevice(w *world) { w.qdevice(2, "ffsplit") }

// bootedAlone is node1 of two with a QDevice, which has waited for long.
func bootedAlone(w *world) {
	both(qdevice, offline("node2"))(w)
	w.manager.Timestamp, w.lrms["node1"].Timestamp, w.lrms["node1"].Answer.Awaits = now-900, now-600, []string{"node2"}
}

// contestedSurvivor is node1 of two with a QDevice, which has continued after a short loss of quorum.
func contestedSurvivor(w *world) {
	both(qdevice, offline("node2"))(w)
	w.lrms["node1"].Answer = ha.Answer{Current: true, Contested: true, Left: []string{"node2"}}
}

// lists lets a node list vm:102, whose configuration is on node2.
func lists(node string, role ha.Role) func(*world) {
	return func(w *world) {
		w.listOwnGuests(node)
		w.lrms[node].Guests["vm:102"] = ha.Presence{Role: role}
	}
}

// waits lets the guest of vm:102 be down for so many seconds.
func waits(kind ha.WaitKind, what string, seconds ha.Epoch) func(*world) {
	return func(w *world) {
		w.lrms["node2"].Waits = map[ha.SID]ha.Wait{"vm:102": {For: kind, What: what, Since: now - seconds}}
	}
}

func inMaintenance(w *world) { w.event = whatif.Maintenance }

// replicated gives vm:101 a job, with a state as pve-guest-common writes it (ReplicationState.pm).
func replicated(state string) func(*world) {
	return func(w *world) {
		w.files["replication.cfg"] = "local: 101-0\n\ttarget node2\n"
		w.write(replication.StateFile, `{"101":{"local/node2":{`+state+`}}}`)
	}
}

const overdue = 2 * 3600

// bridgeOf gives vm:101 network devices, and vmbr0 on a node a fault or none.
func bridgeOf(node, fault, devices string) func(*world) {
	return both(guestFile(devices), func(w *world) {
		w.lrms[node].Conditions.Links = map[string]ha.Condition{"vmbr0": {Fault: fault}}
	})
}

// nas gives vm:101 a disk on a storage of 1000 bytes, which pvestatd has reported some seconds ago.
func nas(kind string, ago int, used string) func(*world) {
	return both(guestFile("scsi0: nas:vm-101-disk-0"), func(w *world) {
		w.files["storage.cfg"] = kind + ": nas\n"
		w.usage = map[string]store.UsageRow{
			"pve-node-9.0/node1":          {"", "", strconv.Itoa(now)},
			"pve-storage-9.0/node1/local": {strconv.Itoa(now), "1000", "1000"},
			"pve-storage-9.0/node1/nas":   {strconv.Itoa(now - ago), "1000", used},
		}
	})
}

func probed(fault string) func(*world) { return probedOn("node1", fault) }

func probedOn(node, fault string) func(*world) {
	return func(w *world) { w.lrms[node].Conditions.Storages = map[string]ha.Condition{"nas": {Fault: fault}} }
}

func qemuState(state string) func(*world) {
	return func(w *world) { w.usage = map[string]store.UsageRow{"pve-vm-9.0/101": vmRow(state)} }
}

// following gives vm:101 the option move-after, and a disk on a type of storage.
func following(kind string) func(*world) {
	return both(file(store.PoliciesFile, "health: follow\n\tservices vm:101\n\tmove-after 30\n"), nas(kind, 0, "1"))
}

// replicatedByNode2 lets the LRM of another node publish the state of a job.
func replicatedByNode2(state ha.Replica) func(*world) {
	return both(file("replication.cfg", "local: 102-0\n\ttarget node3\n"), func(w *world) {
		w.lrms["node2"].Conditions.Replicas = map[string]map[string]ha.Replica{"102": {"node3": state}}
	})
}

func synced(ago int) func(*world) {
	return replicated(fmt.Sprintf(`"fail_count":0,"last_sync":%d`, now-ago))
}

// sharedImage gives vm:101 an image that its mounted storage lacks.
func sharedImage(w *world) {
	both(file("storage.cfg", "nfs: nas\n\tpath /mnt/nas\n"), guestFile("ide2: nas:iso/setup.iso,media=cdrom"))(w)
	w.write("/mnt/nas/template/iso/other.iso", "")
}

func restoreImage(w *world) { w.write("/mnt/nas/template/iso/setup.iso", "") }

func rejoins(w *world) { require.NoError(w.t, os.RemoveAll(w.root+ha.IsolationFile)) }

// listsGuests gives all nodes an LRM that does so.
func listsGuests(w *world) {
	for node := range w.lrms {
		w.listOwnGuests(node)
	}
}

func (w *world) listOwnGuests(node string) {
	w.lrms[node].Guests = map[ha.SID]ha.Presence{}
	for sid, service := range w.manager.ServiceStatus {
		if service.Node == node {
			w.lrms[node].Guests[sid] = ha.Presence{}
		}
	}
}

// clientTimeout gives node2 the fast profile with this client timeout.
func clientTimeout(seconds ha.Seconds) func(*world) {
	return func(w *world) {
		lrm := w.lrms["node2"]
		lrm.Watchdog = ha.Timeouts{Client: seconds, Device: ha.FastTimeouts.Device}
		lrm.Promise = ha.LegacyTimeoutKey(lrm.Watchdog)
	}
}

// harmless is a problem of a loss that is no finding.
var harmless = problem(whatif.Outside, "vm:900", "not under HA")

var checkCases = []checkCase{
	{"unreadable", func(w *world) { w.fails[store.RulesFile] = syscall.EIO }, func(w *world) { clear(w.fails) }},
	{"quorum", func(w *world) { w.quorate = false }, func(w *world) { w.quorate = true }},
	{"isolated", func(w *world) {
		w.write(ha.IsolationFile, fmt.Sprintf(`{"since":%d,"stopped":["vm:101"],"reset_at":%d}`, now-40, now+560))
	}, rejoins},
	{"isolation-reset", both(listsGuests, func(w *world) { w.replace(store.CorosyncFile, "ring1", "# ring1") }), options("on-isolation: stop")},
	{"isolation-ignored", both(listsGuests, options("on-isolation: stop"), func(w *world) { w.lrms["node2"].Guests = nil }), listsGuests},
	{"isolation-no-time", both(listsGuests, options("on-isolation: stop"), clientTimeout(29)), clientTimeout(42)},
	{"isolation-limit", both(listsGuests, options("on-isolation: stop"), file("storage.cfg", "rbd: ceph\n\tcontent images\n"), guestFile("scsi0: ceph:vm-101-disk-0")), guestFile("scsi0: local:101/a.raw")},
	{"runs-twice", both(lists("node2", ha.RoleOwn), lists("node3", ha.RoleStray)), lists("node3", ha.RoleIncoming)},
	{"stray-guest", lists("node3", ha.RoleStray), lists("node3", ha.RoleMoving)},
	{"node-awaited", bootedAlone, offline()},
	{"node-awaited-timed", both(bootedAlone, func(w *world) { w.lrms["node1"].Answer.Timed = true }), offline()},
	{"survivor-contested", contestedSurvivor, func(w *world) { w.lrms["node1"].Answer.Contested = false }},
	{"minority", offline("node2", "node3"), offline("node2")},
	{"master", func(w *world) { w.manager.Timestamp -= 31 }, func(w *world) { w.manager.Timestamp++ }},
	{"master", file(store.ManagerStatusFile, ""), noResources},
	{"master", both(lockedFor(600), func(w *world) { w.manager.Timestamp, w.manager.Proofs = now-600, nil }), func(w *world) { w.manager.Timestamp = now }},
	{"pmxcfs", storeFault("node3", hang.Hung), noStoreFault},
	{"pmxcfs", storeFault("node3", hang.Suspected), noStoreFault},
	{"pmxcfs", storeFault("node1", hang.Detached), func(w *world) { w.lrms["node1"].Timestamp = now }},
	{"master", func(w *world) { w.manager.Timestamp -= 60 }, storeFault("node1", hang.Detached)},
	{"stuck-lock", lockedFor(15), lockedFor(14)},
	{"drain-halted", drainRecord(record.Halted, now), drainRecord(record.Running, now)},
	{"drain-halted", drainRecord(record.Running, now-271), drainRecord(record.Running, now-270)},
	{"drain-file", file(store.DrainFile, "{\n\"version\": 1,\n}"), drainRecord(record.Running, now)},
	{"drain", drainRecord(record.Running, now), func(w *world) { delete(w.files, store.DrainFile) }},
	{"master-idle", both(noResources, func(w *world) { w.manager.Timestamp -= 31 }), func(w *world) { w.manager.Timestamp++ }},
	{"node-fenced", func(w *world) { w.manager.NodeStatus["node2"] = ha.NodeFence }, func(w *world) { w.manager.NodeStatus["node2"] = ha.NodeUnknown }},
	{"node-offline", both(nodes(5, ""), offline("node5")), offline()},
	{"lrm", func(w *world) { w.lrms["node2"].Timestamp -= 31 }, func(w *world) { w.lrms["node2"].Timestamp++ }},
	{"lrm", func(w *world) { delete(w.lrms, "node2") }, offline("node2")},
	{"node-unfit", reportsFitness(ha.Fitness{CRM: noWatchdog, Watchdog: noWatchdog}), reportsFitness(ha.Fitness{Watchdog: &ha.Condition{}})},
	{"node-unfit", reportsFitness(ha.Fitness{Rounds: &ha.Condition{Fault: "its LRM keeps crashing"}}), offline("node2")},
	{"cannot-lead", withoutCRM(crmRestartTime), withoutCRM(crmRestartTime - 1)},
	{"lrm-lock", func(w *world) { w.lrms["node2"].State = ha.LRMLostAgentLock }, func(w *world) { w.lrms["node2"].State = ha.LRMWaitForAgentLock }},
	{"lrm-leaving", func(w *world) { w.lrms["node2"].Mode = ha.ModeRestart }, func(w *world) { w.lrms["node2"].Mode = ha.ModeActive }},
	{"maintenance", func(w *world) { w.lrms["node2"].Mode = ha.ModeMaintenance }, func(w *world) { w.lrms["node2"].Mode = ha.ModeActive }},
	{"disarmed", func(w *world) { w.manager.Disarm = &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarmed} }, func(w *world) { w.manager.Disarm = nil }},
	{"clocks", func(w *world) { w.lrms["node2"].Timestamp += 3 }, func(w *world) { w.lrms["node2"].Timestamp-- }},
	{"clocks", func(w *world) { w.manager.MasterNode, w.manager.Timestamp = "node3", now+3600 }, func(w *world) { w.manager.Timestamp = now }},
	{"clocks", clockBehind("node1", 462*24*3600), clockBehind("node1", 0)},
	{"lrm", both(clockBehind("node2", 3600), func(w *world) { w.lrms["node2"].Timestamp -= 31 }), func(w *world) { w.lrms["node2"].Timestamp++ }},
	{"lrm", clockBehind("node2", 310), clockBehind("node2", 311)},
	{"waiting-for-proof", func(w *world) { w.manager.Proofs.Waiting = []ha.SID{"vm:102"} }, func(w *world) { w.manager.Proofs.Waiting = nil }},
	{"guest-down", waits(ha.WaitLock, "backup", ha.LongWait), waits(ha.WaitLock, "backup", ha.LongWait-1)},
	{"guest-down", waits(ha.WaitAPI, "", 900), func(w *world) { w.lrms["node2"].Timestamp -= 31 }},
	{"guest-waits", waits(ha.WaitGuest, "vm:101", 20), state(ha.RequestStop)},
	{"guest-waits", waits(ha.WaitNode, "node3", 20), func(w *world) { w.service().Node = "node1" }},
	{"ailing", func(w *world) {
		w.lrms["node2"].Health = map[ha.SID]ha.GuestHealth{"vm:102": {Verdict: ha.VerdictDead, Reason: "it has panicked"}}
	}, func(w *world) { w.lrms["node2"].Health["vm:102"] = ha.GuestHealth{Verdict: ha.VerdictSilent} }},
	{"guest-waits", waits("newer", "", 20), func(w *world) { w.lrms["node2"].Waits = nil }},
	{"delayed", waits(ha.WaitWorker, "", 900), waits(ha.WaitWorker, "", 1)},
	{"stranded", state(ha.Recovery), state(ha.Started)},
	{"unguarded", func(w *world) { w.service().Guarded = false }, state(ha.Migrate)},
	{"unguarded", func(w *world) { w.service().Guarded = false }, func(w *world) { w.manager.Proofs = nil }},
	{"corosync-file", func(w *world) { w.replace(store.CorosyncFile, "192.0.2.2\n}", "192.0.2.2") }, nodes(3, "")},
	{"corosync-file", file(store.CorosyncFile, ""), nodes(3, "")},
	{"quorum-margin", nodes(2, ""), func(w *world) { w.qdevice(2, "ffsplit") }},
	{"quorum-margin", nodes(1, ""), nodes(3, "")},
	{"quorum-margin", both(nodes(5, ""), offline("node4", "node5")), offline("node5")},
	{"quorum-margin", func(w *world) {
		w.replace(store.CorosyncFile, "nodeid: 2\nquorum_votes: 1", "nodeid: 2\nquorum_votes: 3")
	}, nodes(3, "")},
	{"qdevice-silent", func(w *world) {
		w.qdevice(2, "ffsplit")
		w.output["corosync-quorumtool"] = quorumStatus("Quorate Qdevice ", "0            Qdevice (votes 1)")
	}, func(w *world) { w.qdevice(2, "ffsplit") }},
	{"qdevice-silent", func(w *world) {
		w.qdevice(4, "ffsplit")
		w.output["corosync-quorumtool"] = quorumStatus("Quorate ", "")
	}, func(w *world) { w.qdevice(4, "ffsplit") }},
	{"qdevice-odd", func(w *world) { w.qdevice(3, "lms") }, func(w *world) { w.qdevice(4, "ffsplit") }},
	{"start-alone", qdevice, nodes(3, "")},
	{"start-alone", nodes(2, "two_node: 1\nwait_for_all: 0"), nodes(2, "two_node: 1")},
	{"start-alone", both(qdevice, options("start-alone: 1")), nodes(2, "two_node: 1")},
	{"start-alone-unsafe", both(nodes(2, "two_node: 1\nwait_for_all: 0"), options("start-alone: 1")), qdevice},
	{"even-votes", nodes(4, ""), nodes(4, "auto_tie_breaker: 1")},
	{"one-link", func(w *world) { w.replace(store.CorosyncFile, "ring1", "# ring1") }, func(w *world) { w.replace(store.CorosyncFile, "# ", "") }},
	{"link-down", func(w *world) { w.output["corosync-cfgtool"] = linkStatus("disconnected") }, offline("node2")},
	{"cannot-start", problem(whatif.CannotStart, "vm:102", "cannot start on node1: it lacks storage 'tank'"), harmless},
	{"start-detour", problem(whatif.Detour, "vm:102", "starts on node3 only after it has failed on node1"), harmless},
	{"start-at-risk", problem(whatif.AtRisk, "vm:102", "may not survive on node1: its replication job is disabled"), harmless},
	{"storage-lost", problem(whatif.NoStorage, "vm:102", "loses storage 'nas': its server is node2"), harmless},
	{"cannot-move", both(problem(whatif.CannotMove, "vm:102", "cannot move to node1: it has a local CD image"), inMaintenance), harmless},
	{"bound", func(w *world) {
		w.problems = []whatif.Problem{{Kind: whatif.NoNode, SID: "vm:102", Text: "cannot be recovered", Bound: true}}
	}, harmless},
	{"replication", replicated(`"fail_count":3,"error":"out of space","last_sync":1795290000`), synced(60)},
	{"replication", replicated(""), synced(60)},
	{"replication", synced(overdue + 1), synced(overdue)},
	{"replication", synced(overdue + 1), func(w *world) { w.files["replication.cfg"] += "\tschedule 02:00\n" }},
	{"replication", replicatedByNode2(ha.Replica{Failures: 9, Error: "no space", LastSync: now - 24*86400}), replicatedByNode2(ha.Replica{LastSync: now})},
	{"no-link", bridgeOf("node1", "eno1 has no carrier", "net0: virtio,bridge=vmbr0"), bridgeOf("node1", "", "net0: virtio,bridge=vmbr0")},
	{"some-links-down", bridgeOf("node1", "it is down", "net0: virtio,bridge=vmbr0\nnet1: virtio,bridge=vmbr1"), guestFile("net0: virtio,bridge=vmbr0,link_down=1\nnet1: virtio,bridge=vmbr1")},
	{"standby-no-link", bridgeOf("node3", "it is down", "net0: virtio,bridge=vmbr0"), guestFile("net0: virtio,bridge=vmbr1")},
	{"standby-no-storage", both(nas("nfs", 0, "1"), probedOn("node2", "it does not answer")), probedOn("node2", "")},
	{"guest-halted", qemuState("io-error"), qemuState("running")},
	{"guest-paused", qemuState("paused"), guestFile("lock: snapshot")},
	{"move-after-limited", following("nfs"), following("rbd")},
	{"move-after-unknown", following("cifs"), following("rbd")},
	{"policy-rests", both(following("rbd"), asRelease("node2", release018)), asRelease("node2", release019)},
	{"storage-failed", both(nas("rbd", 240, "1"), probed("it does not answer")), probed("")},
	{"storage-failed", both(nas("nfs", 240, "1"), probed("it does not answer")), probed("")},
	{"storage-inactive", nas("nfs", 240, "1"), nas("nfs", 50, "1")},
	{"storage-inactive", nas("nfs", 240, "1"), probed("")},
	{"storage-full", nas("nfs", 5, "995"), nas("nfs", 5, "980")},
	{"storage-full", nas("lvmthin", 5, "1000"), nas("lvm", 5, "1000")},
	{"file-missing", sharedImage, restoreImage},
	{"guest-files", file("storage.cfg", "rbd: ceph\n\tnodes node1\n\tnodes node2\n"), file("storage.cfg", "rbd: ceph\n\tnodes node1\n")},
	{"guest-files", file("storage.cfg", "dir: local\r\n\r\nrbd: ceph\r\n"), file("storage.cfg", "dir: local\n\nrbd: ceph\n")},
	{"guest-files", file("storage.cfg", "\ufeffrbd: ceph\n"), file("storage.cfg", "rbd: ceph")},
	{"guest-files", file("storage.cfg", "rbd: ceph\n\u00a0pool vms\n"), file("storage.cfg", "rbd: ceph\n pool vms\n")},
	{"guest-files", file("replication.cfg", "local 101-0\n"), file("replication.cfg", "")},
	{"guest-files", file("mapping/pci.cfg", "gpu\n\tmdev yes\n"), file("mapping/pci.cfg", "gpu\n\tmdev 1\n")},
	{"guest-files", guestFile("cores 2"), guestFile("cores: 2")},
	{"unknown-word", guestFile("corse: 2"), guestFile("cores: 2")},
	{"unknown-word", file("storage.cfg", "rbd: ceph\n\tcontent image\n"), file("storage.cfg", "rbd: ceph\n\tcontent images\n")},
	{"unknown-word", both(guestFile("scsi0: san:a"), file("storage.cfg", "acme: san\n")), file("storage.cfg", "acme: san\n\tshared 1\n")},
	{"not-checked", file("replication.cfg", "local: 102-0\n\ttarget node3\n"), file("replication.cfg", "")},
	{"no-memory", problem(whatif.Memory, "", "node1 would need 9 GiB and has 8"), harmless},
	{"not-survived", problem(whatif.NoNode, "vm:102", "cannot be recovered: no other node is allowed"), harmless},
	{"not-survived", problem(whatif.NeedsConfirmation, "vm:102", "frozen"), func(w *world) { w.service().Guarded = false }},
	{"start-unknown", both(problem(whatif.Unsure, "vm:102", "might not start on node1"), func(w *world) { w.problems[0].Node = "node1" }), harmless},
	{"replica", problem(whatif.Replica, "vm:102", "on node1 it starts from a replica"), harmless},
	{"resources-file", resource("\tmax_restarts 2"), resource("\tmax_restart 2")},
	{"no-guest", func(w *world) { delete(w.guests, 102) }, func(w *world) { w.guest(102, "node2") }},
	{"groups-file", group("\tnodes node1\n\trestrict 1"), group("\tnodes node1\n\trestricted 1")},
	{"group-names", group("\tnodes node9"), group("\tnodes node1")},
	{"rules-file", rule("\tnode node1"), rule("\tnodes node1")},
	{"rule-names", rule("\tnodes node9"), rule("\tnodes node1")},
	{"rule-not-understood", rule("\tnodes node1\n\tstrict 1 # note"), rule("\tnodes node1\n\t# note\n\tstrict 1")},
	{"rule-conflict", rule("\tnodes node1\n\nnode-affinity: away\n\tresources vm:101\n\tnodes node2"), func(w *world) { w.files[store.RulesFile] += "\tdisable\n" }},
	{"line-ends", datacenter("keyboard: de\r\n"), datacenter("keyboard: de\n")},
	{"two-quorums", nodes(2, "two_node: 1"), nodes(2, "two_node: 0")},
	{"fence-delay", both(devices(""), options("delay: 14")), options("delay: 15")},
	{"watchdog-timeouts", settings("WATCHDOG_GRACE=21"), settings("WATCHDOG_GRACE=20")},
	{"token-timeout", token(20000), token(3000)},
	{"token-timeout-others", both(token(10000), func(w *world) { w.perl("node2") }), token(3000)},
	{"fence-file", devices("password='secret"), devices("password='secret'")},
	{"fence-coverage", both(devices(""), datacenter("")), datacenter("fencing: both")},
	{"fence-unusable", devices("pasword=secret"), devices("password=secret")},
	{"fence-device", devices("action=reboot"), devices("action=off")},
	{"fence-device", devices("password=secret passwd=secret2"), devices("password=secret")},
	{"fence-suspended", both(devices(""), deviceSuspended), deviceCleared},
	{"fence-suspended", both(devices(""), file(store.FenceStateFile, "{")), both(file(store.FenceStateFile, ""), devicesProven)},
	{"fence-failing", both(devices(""), devicesReply(fencecheck.Reply{Error: "fence_ipmilan: connection timed out"})), devicesWork},
	{"fence-unchecked", both(devices(""), both(addressChanged, devicesProven)), devicesWork},
	{"fence-unproven", both(devices(""), both(addressChanged, devicesWork)), devicesProven},
	{"fence-failed", func(w *world) {
		w.manager.Fencing = map[string]ha.FenceRecord{"node2": {Device: "bmc", Step: ha.FenceFailed, Time: now - 60}}
	}, devices("")},
	{"fence-failed", func(w *world) {
		w.manager.Fencing = map[string]ha.FenceRecord{"node2": {Device: "bmc", Step: ha.FenceFailed, Time: now - 7200}}
	}, func(w *world) { w.manager.Fencing["node2"] = ha.FenceRecord{Step: ha.FenceOff} }},
	{"policies-file", policies("helth: alive\n\tall"), policies("\ufeffretry: again\r\n\tall\r\n\r\nretry: more\r\n\tservices vm:101@" + mark + "\r")},
	{"policies-file", policies("retry: again\n\tall\n\nretry: again\n\tall\n\ttries 2"), policies("retry: again\n\tall")},
	{"policies-file", policies("# mine\rretry: again\r\tall\r"), policies("# mine\nretry: again\n\tall")},
	{"policy-not-applied", policies("retry: again\n\tall\n\tpaus 20"), policies("retry: again\n\tall\n\tpause 20")},
	{"policy-not-applied", policies("retry: again\n\tall\n\tpause 90\n\tmax-pause 89"), policies("retry: again\n\tall\n\tpause 90\n\tmax-pause 90")},
	{"policy-not-applied", policies("retry: again\n\ttag prod"), datacenter("registered-tags: prod")},
	{"policy-not-applied", policies("order: up\n\tall\n\tafter vm:102\n\norder: down\n\tservices vm:102\n\tafter vm:103"), policies("order: up\n\tall\n\tafter vm:102")},
	{"policy-names", policies("retry: again\n\tservices vm:104"), policies("retry: again\n\tservices vm:103")},
	{"policy-names", both(policies("retry: again\n\tservices vm:101@"+mark), guestFile("smbios1: uuid=2")), func(w *world) { delete(w.files, firstGuest) }},
	{"policy-unmarked", policies("retry: again\n\tservices vm:101"), policies("retry: again\n\tservices vm:101@" + mark)},
	{"policy-startup", both(policies("order: up\n\tall"), guestFile("startup: order=1,upp=3")), guestFile("startup: order=1,up=3")},
	{"policy-spelling", policies("health: alive\n\tall\n\tcommand 'test -e /x'"), policies("health: alive\n\tall\n\tcommand test -e /x")},
	{"policy-idle", policies("health: alive\n\tall"), guestFile("agent: 1")},
	{"stranded", both(file(store.RulesFile, threeApart), state(ha.Recovery)), state(ha.Started)},
	{"spread-shared", both(policies("spread: apart\n\tall"), func(w *world) { w.guest(102, "node1") }), spreadsOut},
	{"policy-rests", both(policies("order: up\n\tall\n\nretry: again\n\tall"), func(w *world) { w.perl("node2") }), policies("retry: again\n\tall")},
	{"policy-rests", both(policies("order: up\n\tall"), func(w *world) { w.lrms["node3"].Boot = "" }), nodes(3, "")},
	{"policy-rests", both(policies("retry: again\n\tall"), func(w *world) { w.perl("node1"); w.manager.Proofs = nil }), policies("")},
	{"fence-options-file", options("promise: 0"), options("promises: 0")},
	{"datacenter-file", datacenter("max_worker: 8"), datacenter("max_workers: 8")},
	{"risks-file", accepted("one-link node9 A lab."), accepted("one-link node1 A lab.")},
	{"risks-file", accepted("replica vm:101 Known.\nquorum - Known.\none-lnk node1 A lab.\none-link node1\nno-guest vm:9 Gone."), accepted("")},
	{"old-node-setting", both(resource("\tauto-rebalance 0"), func(w *world) { w.release["node3"] = "9.1.13" }), func(w *world) { w.release["node3"] = "9.1.14" }},
	{"misleading-line", rule("\tnodes node1\n\tdisable 0"), rule("\tnodes node1\n\tdisable 1")},
	{"no-effect", datacenter("crs: ha-auto-rebalance=1"), datacenter("crs: ha-auto-rebalance=1,ha=static")},
	{
		"no-effect", datacenter("crs: ha=static,ha-auto-rebalance=1,ha-auto-rebalance-threshold=0,ha-auto-rebalance-margin=0"),
		datacenter("crs: ha=static,ha-auto-rebalance=1,ha-auto-rebalance-threshold=0"),
	},
	{"no-effect", options("power-on: 0"), devices("")},
	{"manager-damaged", file(store.ManagerStatusFile, "{\n]"), func(w *world) { delete(w.files, store.ManagerStatusFile) }},
	{"newer-stack", state("hibernate"), state(ha.Stopped)},
	{"manager-values", func(w *world) { w.manager.NodeStatus["a/b"] = ha.NodeGone }, func(w *world) { delete(w.manager.NodeStatus, "a/b") }},
	{"service-error", state(ha.Error), state(ha.Stopped)},
	{"commands-file", file(store.CommandsFile, "migrate vm:101\n"), file(store.CommandsFile, "migrate vm:101 node2\n")},
	{"lrm-file", file(store.LRMStatusFile("node2"), "{"), func(w *world) { delete(w.files, store.LRMStatusFile("node2")) }},
	{"watchdog-file", settings("export WATCHDOG_MODULE=iTCO_wdt"), settings("WATCHDOG_MODULE=iTCO_wdt")},
	{"watchdog-promise", func(w *world) { w.armed.NoPromise = "it stops when the multiplexer crashes" }, func(w *world) { w.armed.NoPromise = "" }},
	{"watchdog-drill", func(w *world) { w.drills = []drill.Result{{Driver: "iTCO_wdt", Survived: true}} }, func(w *world) { w.armed.Driver = "IPMI" }},
	{"unplanned-boot", bootedAgo(1), bootedAgo(200)},
	{"near-miss", stalledAgo(23), stalledAgo(200)},
	{"earlier-incident", both(bootedAgo(25), stalledAgo(100)), both(bootedAgo(200), stalledAgo(200))},
	{"watchdog-module", both(settings("WATCHDOG_MODULE=iTCO_wdt"), softdogRuns), settings("WATCHDOG_MODULE='softdog soft_panic=1'")},
	{"watchdog-profile-file", chosenProfile("fsat"), chosenProfile("default")},
	{"watchdog-profile", both(chosenProfile("default"), bootedWith(ha.FastTimeouts, 1)), bootedWith(ha.DefaultTimeouts, 1)},
	{"watchdog-too-long", both(bootedWith(ha.FastTimeouts, 1), token(1000)), bootedWith(ha.FastTimeouts, 1)},
	{"fast-profile", bootedWith(ha.DefaultTimeouts, 8), chosenProfile("default")},
	{"watchdog-pending", settings("WATCHDOG_PROFILE=fast"), func(w *world) { w.lrms["node1"].Watchdog = ha.Timeouts{Client: 29, Device: 10} }},
	{"softdog", softdogRuns, func(w *world) { w.armed.Driver = "IPMI" }},
	{"no-promise", func(w *world) { w.lrms["node2"].Promise = 0 }, options("promises: 0")},
	{"watchdog-unattended", stoppedAfterCrash, func(w *world) { w.units[lrmDaemon] = "active enabled" }},
	{"daemon-down", func(w *world) { w.units[muxDaemon] = "failed static" }, func(w *world) { w.units[muxDaemon] = "active static" }},
	{"daemon-rounds", roundsFailed(60), roundsFailed(601)},
	{"daemon-crashed", crashed(60, "panic: a defect"), crashed(86401, "panic: a defect")},
	{"daemon-crashed", crashed(60, ""), noDefects},
	{"daemon-crash-loop", crashLoop, noDefects},
	{"watchdog-no-reset", both(softdogRuns, modprobe("options softdog soft_noboot=1")), modprobe("")},
	{"not-protected", guestList(), guestList("vm:102")},
	{"not-examined", func(w *world) { w.perl("node2") }, upgrades},
	{"no-report", reports("node2", nil), reports("node2", &ha.NodeReport{})},
	{"newer-finding", reports("node2", &ha.NodeReport{Findings: []ha.NodeFinding{{Check: "future", Text: "this node is dusty"}}}), reports("node2", &ha.NodeReport{})},
	{"daemon-part", runsReduced, noDefects},
	{"daemon-part", partHangs, noDefects},
	{"daemon-disabled", func(w *world) { w.units[crmDaemon] = "active disabled" }, func(w *world) { w.units[crmDaemon] = "active enabled" }},
	{"member-down", etcdMember("name: node3\nstate: down"), nodes(3, "")},
	{"member-down", etcdMember("name: small\nwitness: true\nstate: offline"), nodes(3, "")},
	{"member-disk", etcdMember("name: node3\nstate: up\ndisk: nearly full"), nodes(3, "")},
	{"unit-outdated", upgradedUnit, func(w *world) { w.deleted = nil }},
	{"address-conflict", contestedAddress, func(w *world) { w.claimants = nil }},
	{"unit-refused", enabledUnit, func(w *world) { w.refusal = "" }},
	{"old-daemon", func(w *world) { w.runs(lrmDaemon, Programs+lrmDaemon+" (deleted)") }, func(w *world) { w.runs(lrmDaemon, Programs+lrmDaemon) }},
	{"old-daemon", func(w *world) { w.runs(crmDaemon, "/usr/bin/perl") }, func(w *world) { require.NoError(w.t, os.Remove(w.root+"/usr/sbin/"+crmDaemon)) }},
	{"old-multiplexer", func(w *world) { w.runs(muxDaemon, "/usr/sbin/watchdog-mux (deleted)") }, func(w *world) { w.runs(muxDaemon, Programs+muxDaemon) }},
	{"other-stack", func(w *world) { w.perl("node2") }, nodes(3, "")},
	{"other-stack", func(w *world) { w.lrms["node2"].Release = "" }, nodes(3, "")},
	{"newer-package", func(w *world) { w.output["dpkg-query"] = "installed 5.10.0" }, func(w *world) { w.output["dpkg-query"] = "installed 5.2.5" }},
	{"web-not-loaded", webWith(webRecords+"pvedaemon", "1000 module syntax error at API.pm line 3.   \n"), reloadWeb},
	{"web-not-loaded", webWith(webRecords+"pveproxy", "1000 page pveproxy has no function get_index\n"), reloadWeb},
	{"web-not-loaded", webWith(webRecords+"pvedaemon", "999 ok\n"), reloadWeb},
	{"web-not-loaded", webWith(webShim, "1;"), installWeb},
	{"web-not-loaded", both(webWith(webShim, "1;"), func(w *world) { w.output["dpkg-divert"] = "other-addon\n" }), installWeb},
	{"web-not-loaded", webWithout(webDiverted), webWithout(webInstalled)},
	{"web-not-loaded", webWithout(webAssets[0]), installWeb},
	{"web-not-loaded", webWithout(webRecords + "pveproxy"), installWeb},
	{"old-node", func(w *world) { w.release["node3"] = "7.4-3" }, func(w *world) { w.release["node3"] = "8.4.1" }},
	{"release-unknown", func(w *world) { w.release["node3"] = "" }, offline("node3")},
	{"status-full", share(101), share(100)},
	{"status-crowded", share(81), share(79)},
	{"file-size", resource("#" + strings.Repeat("x", 820<<10)), resource("#" + strings.Repeat("x", 810<<10))},
	{"run-full", func(w *world) { w.runFree = 63 << 20 }, func(w *world) { w.runFree = 64 << 20 }},
	{"disk-full", func(w *world) { w.fillDisk(1023 << 20) }, func(w *world) { w.fillDisk(1 << 30) }},
	{"no-answer", func(w *world) { w.fails["corosync-cfgtool"] = syscall.ECONNREFUSED }, func(w *world) { clear(w.fails) }},
	{"no-answer", func(w *world) { w.fails["lock"] = syscall.EIO }, func(w *world) { clear(w.fails) }},
	{"no-answer", func(w *world) { w.fails["usage"] = syscall.EIO }, func(w *world) { clear(w.fails) }},
	{"no-answer", func(w *world) { w.fails["simulation"] = syscall.EIO }, func(w *world) { clear(w.fails) }},
	{"not-checked", func(w *world) { require.NoError(w.t, os.RemoveAll(w.root+"/run")) }, func(w *world) { w.link("/run/systemd/system", "there") }},
}

// share configures so many percent of the resources that the manager status holds.
func share(percent int) func(*world) {
	return func(w *world) {
		var text strings.Builder
		for i := range uint32(ha.NewCapacity(ha.MaxStatusSize, sorted(w.online)).Limit() * percent / 100) {
			w.guests[10000+i] = store.Guest{Node: "node1", Type: store.GuestQemu}
			fmt.Fprintf(&text, "vm: %d\n\n", 10000+i)
		}
		w.files[store.ResourcesFile] = text.String()
	}
}

// drainRecord is a reboot of the cluster that node1 drives, and that has reached node2.
func drainRecord(state record.State, seen ha.Epoch) func(*world) {
	r := record.Record{
		Version: 1, Kind: record.Reboot, State: state, Driver: record.Driver{Node: "node1", Seen: seen},
		Turn: record.Turn{Node: "node2", Phase: record.Draining}, Left: []string{"node3", "node1"}, Waiting: []string{"vm:100: is locked (backup)"},
	}
	return file(store.DrainFile, string(r.Encode()))
}

func softdogRuns(w *world) { w.armed.Driver = SoftdogIdentity }

// The golden file has all that each harm brings, so it also shows that nothing else is blamed.
func TestFindingsAppearAndVanish(t *testing.T) {
	require.Empty(t, healthy(t).found())
	var all strings.Builder
	reported := map[string]bool{}
	for _, s := range checkCases {
		w := healthy(t)
		s.harm(w)
		require.Contains(t, w.found(), s.check)
		fmt.Fprintf(&all, "# %s\n", s.check)
		for _, line := range w.report().Lines(true) {
			fmt.Fprintln(&all, line)
		}
		s.cure(w)
		require.NotContains(t, w.found(), s.check)
		reported[s.check] = true
	}
	for _, s := range monitoredCases {
		reported[s.check] = true
	}
	for _, c := range Checks {
		require.True(t, reported[c.Name], "check %s has no story, or its name stands twice", c.Name)
		delete(reported, c.Name)
	}
	require.NotContains(t, all.String(), "secret")
	golden.Golden(t, "testdata/findings.txt", []byte(all.String()))
}

func TestManualHasTheTable(t *testing.T) {
	const page, begin, end = "../../docs/reference/doctor.md", "<!-- checks:begin -->\n", "<!-- checks:end -->"
	table := "| check | severity | also in | `status --check` | alert | finds that |\n|---|---|---|---|---|---|\n"
	for _, c := range Checks {
		by := map[Command]string{Doctor: "", files: "lint", shared: "switch", files | Switch: "lint, switch", Switch: "only switch"}[c.By]
		marks := map[Need]string{Quorum: " q", Resources: " r", Quorum | Resources: " q r"}[c.Needs&^Local]
		if c.Needs&Local != 0 {
			marks += " l"
		}
		table += fmt.Sprintf("| %#q | %s%s | %s | %s | %s |\n", c.Name, c.Severity, marks, by, monitoringCells(c), platform.Text(c.Finds))
	}
	table += exceptionsTable()
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	before, rest, _ := strings.Cut(string(text), begin)
	_, after, found := strings.Cut(rest, end)
	require.True(t, found)
	golden.Golden(t, page, []byte(before+begin+table+end+after))
}
